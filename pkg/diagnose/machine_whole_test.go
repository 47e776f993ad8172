package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A machine that was read in part, or whose files contradict each other, is no
// basis for what the kubelet does at its start.
func TestMachineReadInPart(t *testing.T) {
	one := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")
	sys := func(b *bundletest.Bundle, file string) string { return b.Root("sys/devices/system/" + file) }
	for _, file := range []string{
		"node/node3",
		"node/node0/hugepages/hugepages-2048kB/nr_hugepages",
		"node/node0/distance",
		"cpu/cpu0/topology/core_id",
		"cpu/cpu0/topology/physical_package_id",
		"cpu/cpu5",
	} {
		for _, absent := range []struct {
			name, says string
			edit       func(b *bundletest.Bundle)
		}{
			{"not collected", "not collected", func(b *bundletest.Bundle) { b.Forget(sys(b, file)) }},
			{"absent, but", "contradictory", func(b *bundletest.Bundle) { b.Files["gaps.json"] = "[]"; b.ForgetKnown(sys(b, file)) }},
			{"a named gap", "Timeout", func(b *bundletest.Bundle) {
				b.Forget(sys(b, file))
				b.Files["gaps.json"] = `[{"path":"` + sys(b, file) + `","reason":"Timeout"}]`
			}},
		} {
			t.Run(file+", "+absent.name, func(t *testing.T) {
				b := one(t)
				absent.edit(b)
				n := kubelet.Of(facts.NewNode(b.Open(), b.Node, time.Time{}))
				if faults := n.StartFaults(); len(faults) > 0 {
					t.Errorf("finds that the start fails: %+v", faults)
				}
				if _, err := n.ReplayInput(); err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), absent.says) {
					t.Errorf("the replay says %v, want %s of %s", err, absent.says, file)
				}
				for _, f := range explainNode(b, Options{}).Findings {
					if f.Severity == report.Critical {
						t.Errorf("%s %s: %s", f.Code, f.Confidence, f.Summary)
					}
					if f.Code == report.NodeHealthy && (strings.Contains(f.Summary, "well: the CPU Manager's checkpoint") || strings.Contains(f.Summary, "the kubelet's configuration")) {
						t.Errorf("names what could not be checked: %s", f.Summary)
					}
				}
			})
		}
	}
}

// lscpu and sysfs contradict each other; a CPU that both leave out is offline.
func TestMachineContradicted(t *testing.T) {
	b := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")(t)
	b.Files["gaps.json"] = "[]"
	offline := func(b *bundletest.Bundle) {
		b.Files[b.Root("sys/devices/system/cpu/online")] = "0-6\n"
		b.Files[b.Root("sys/devices/system/node/node3/cpulist")] = "6\n"
		b.ForgetKnown(b.Root("sys/devices/system/cpu/cpu7/topology"))
	}
	offline(b)
	b.Files["nodes/"+b.Node+"/lscpu.txt"] = "# CPU,Core,Socket,Node\n0,0,0,0\n1,1,0,0\n2,2,0,1\n3,3,0,1\n4,4,1,2\n5,5,1,2\n6,6,1,3\n7,7,1,3\n"
	n := kubelet.Of(facts.NewNode(b.Open(), b.Node, time.Time{}))
	if _, err := n.ReplayInput(); err == nil || !strings.Contains(err.Error(), "contradictory: it lists the CPUs 0-7, sysfs has 0-6") || len(n.StartFaults()) > 0 {
		t.Errorf("with lscpu of another machine: %v, faults %+v", err, n.StartFaults())
	}
	b.ForgetKnown("nodes/" + b.Node + "/lscpu.txt")
	n = kubelet.Of(facts.NewNode(b.Open(), b.Node, time.Time{}))
	if !slices.ContainsFunc(n.StartFaults(), func(f kubelet.StartFault) bool { return f.Kind == kubelet.InvalidCheckpoint }) {
		t.Error("a CPU that went offline is in the checkpoint, and no fault is found")
	}
}

// Nothing says where CPUs lie that the machine does not have.
func TestEntryBeyondMachine(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 4, 8), nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3,900"), bundletest.GuaranteedPod("a", 1, "2"))(t)
	r := explain(b, Options{})
	for _, f := range r.Findings {
		switch f.Code {
		case report.NUMAAligned, report.NUMASplit, report.SMTSiblingShared, report.UncoreCacheSplit:
			t.Errorf("%s: %s", f.Code, f.Summary)
		case report.ExclusiveCPUs:
			if !strings.Contains(f.Summary, "the machine does not have 900") || strings.Contains(f.Summary, "NUMA node") || strings.Contains(f.Summary, "granted") {
				t.Errorf("says %s", f.Summary)
			}
		}
	}
	if !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.KubeletCheckpointInvalid }) {
		t.Error("the contradiction is not shown")
	}
}
