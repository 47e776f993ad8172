package questions

import (
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// caseWithout opens the bundle of a case without the files of one name.
func caseWithout(t *testing.T, name, file string) *snapshot.Snapshot {
	t.Helper()
	files, err := bundletest.ArchiveFiles(name + "/bundle")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range files {
		if path.Base(name) == file {
			continue
		}
		to := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(to, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return bundletest.OpenTestBundle(t, dir)
}

func TestNodeIsNotHealthyWithoutItsPodsOrClaims(t *testing.T) {
	for _, file := range []string{"pods.json", "resourceclaims.json"} {
		r, err := diagnose.Node(caseWithout(t, "placement/static-policy-overwrites-a-dra-cpuset", file), "worker-1", diagnose.Options{})
		if err != nil || r.Answer.Role != report.RoleUnknown {
			t.Errorf("without %s: %+v, %v", file, r.Answer, err)
		}
	}
}

func TestStallIsCurrentWithoutMemoryHigh(t *testing.T) {
	r, err := diagnose.Pod(caseWithout(t, "memory/memory-high-livelock", "memory.high"), "shop", "edge", diagnose.Options{})
	if err != nil || r.Answer.Code != report.MemoryHighThrottled || r.Answer.Confidence == report.Proven {
		t.Errorf("%+v, %v", r.Answer, err)
	}
}
