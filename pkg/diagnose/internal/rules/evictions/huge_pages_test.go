package evictions

import (
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

func TestHugePagesLowerAvailableMemory(t *testing.T) {
	for name, c := range map[string]struct {
		version string
		gates   map[string]bool
		want    int64
	}{
		"before the gate": {"v1.36.0", nil, 9 * gi},
		"by default":      {"v1.37.0", nil, 6 * gi},
		"switched off":    {"v1.37.0", map[string]bool{"HugepageAwareEviction": false}, 9 * gi},
	} {
		b := bundletest.OOMPod(t)
		bundletest.WithVersion(c.version)(b)
		b.SetKubeletConfig(map[string]any{"featureGates": c.gates})
		b.Object().Status.Capacity = bundletest.Amounts("memory", "16Gi", "hugepages-1Gi", "2Gi", "hugepages-2Mi", "1Gi")
		b.Files[b.Root("proc/meminfo")] = "MemTotal: 16777216 kB\n"
		for file := range b.Files {
			if strings.HasSuffix(file, "sys/fs/cgroup/memory.stat") {
				b.Files[file] = "anon " + bundletest.DecimalText(7*gi) + "\nfile 0\ninactive_file 0\n"
			}
		}
		s, ok := nodepressure.MemorySignal(facts.NewNode(b.Open(), b.Node, time.Time{}))
		if !ok || s.Available != c.want || s.Capacity != c.want+7*gi {
			t.Errorf("%s: %d of %d, want %d", name, s.Available, s.Capacity, c.want)
		}
	}
}
