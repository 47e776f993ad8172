package cli

import (
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/checkpoint"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
)

var freeField = regexp.MustCompile(`^machineState\[(\d+)\]\.memoryMap\[(.+)\]\.free$`)

// Evidence that names a field of a state file has that field's own value, also
// where the replay went on from another state.
func TestStateFilesAreQuoted(t *testing.T) {
	for _, dir := range []string{"placement/smt-odd-and-half-reserved-core", "placement/reserved-cpus-leave-no-preferred-hint", "placement/restricted-policy-with-fragmented-cpus", "placement/numa-group-blocks-second-pod",
		"placement/topology-error-runaway-replicaset", "recordings/numa4-k61", "recordings/smt2-k612"} {
		cpu, mem := checkpointsOf(t, dir+"/bundle")
		c := cases.Get(t, dir)
		t.Chdir(c.TempDir(t))
		quoted := 0
		for _, run := range c.Runs {
			if bundle, _ := run.Bundle(); bundle != dir+"/bundle" {
				continue
			}
			out, _ := asJSON(t, run.Args)
			var r report.Report
			if err := json.Unmarshal([]byte(out), &r); err != nil {
				t.Fatalf("%s: %v", run.Name(), err)
			}
			for _, f := range r.Findings {
				for _, e := range f.Because {
					at := fmt.Sprintf("%s %v %s: %s = %s", dir, run.Args, f.Code, e.Field, e.Value)
					switch m := freeField.FindStringSubmatch(e.Field); {
					case strings.HasPrefix(e.Field, "free on") || strings.HasPrefix(e.Field, "defaultCpuSet "):
						t.Errorf("%s: no file has this field", at)
					case e.Field == "defaultCpuSet":
						quoted++
						if e.Value != cpu.Default.String() {
							t.Errorf("%s: the file has %s", at, cpu.Default)
						}
					case m != nil:
						quoted++
						var id int
						_, _ = fmt.Sscan(m[1], &id)
						if free := fmt.Sprint(mem.MachineState[id].MemoryMap[corev1.ResourceName(m[2])].Free); e.Value != free {
							t.Errorf("%s: the file has %s", at, free)
						}
					}
				}
			}
		}
		if quoted == 0 {
			t.Errorf("%s: no evidence of the state files", dir)
		}
	}
}

func checkpointsOf(t *testing.T, bundle string) (cpu checkpoint.CPUState, memory checkpoint.MemoryState) {
	t.Helper()
	for name, data := range (asked{bundle: bundle}).files(t) {
		switch path.Base(name) {
		case "cpu_manager_state":
			cpu, _ = checkpoint.ReadCPU(data)
		case "memory_manager_state":
			memory, _ = checkpoint.ReadMemory(data)
		}
	}
	return cpu, memory
}
