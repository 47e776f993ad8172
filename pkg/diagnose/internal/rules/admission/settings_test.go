package admission

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A supposed value that no kubelet takes is not blamed on the node.
func TestSupposedIsNotTheNodes(t *testing.T) {
	s := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "frac")(t).Open()
	pod := newPod(cpuAndMemory("100m", "64Mi"))
	for _, set := range []string{"topologyManagerPolicy=restrictd", "cpuManagerPolicy=statik", "cpuManagerPolicyOptions.full-pcpus=true", "reservedSystemCPUs=64"} {
		found := false
		for _, f := range ask(t, s, pod, "smt2", set).Findings {
			if f.Code != report.KubeletConfigInvalid {
				continue
			}
			found = true
			if e, m := f.Because[0], f.Remedies[0]; e.Source != "kubelet:--set" || !strings.Contains(m.Summary+m.Effect, "--set") || strings.Contains(m.Effect, "restart the kubelet") {
				t.Errorf("%s: %+v %+v", set, e, m)
			}
		}
		if !found {
			t.Errorf("%s is taken", set)
		}
	}
	for _, e := range ask(t, s, pod, "smt2", "topologyManagerPolicy=restricted").Findings[0].Because {
		if e.Field == "topologyManagerPolicy" && e.Source != "kubelet:--set" || e.Field == "cpuManagerPolicyOptions" && e.Source != "kubelet:/configz" {
			t.Errorf("%+v", e)
		}
	}
}

// What is supposed is named as it was asked for, also where it has no effect or
// is not known here.
func TestSupposedIsNamed(t *testing.T) {
	s := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "frac")(t).Open()
	pod := newPod(cpuAndMemory("100m", "64Mi"))
	r := ask(t, s, pod, "smt2", "kubeletVersion=1.20")
	if got := r.Versions.Replay; got != "kubelet 1.30 rules (the nearest to 1.20)" {
		t.Error(got)
	}
	gap := func(set string) bool {
		for _, g := range ask(t, s, pod, "smt2", set).Gaps {
			if strings.HasPrefix(g.Wanted, "featureGates.") {
				return g.Wanted == "featureGates.Nope"
			}
		}
		return false
	}
	if !gap("featureGates.Nope=true") {
		t.Error("no gap for a gate that is not known")
	}
	if gap("featureGates.MemoryQoS=true") || gap("featureGates.AllAlpha=true") {
		t.Error("a gap for a gate that is known")
	}
	replaced := func(set ...string) bool {
		r := ask(t, s, pod, "smt2", set...)
		for _, f := range r.Findings {
			for _, e := range f.Because {
				if strings.Contains(e.Means, "no effect, because reservedSystemCPUs") {
					return true
				}
			}
		}
		return false
	}
	if !replaced("systemReserved.cpu=1e30", "reservedSystemCPUs=0-1") {
		t.Error("not told that reservedSystemCPUs replaces systemReserved.cpu")
	}
	if replaced("systemReserved.memory=1Gi", "reservedSystemCPUs=0-1") || replaced("systemReserved.cpu=1", "reservedSystemCPUs=") {
		t.Error("told of a reservation that stands")
	}
}

// Nothing of the settings that the kubelet has shows through, whatever was asked of
// the node before.
func TestSupposedNodeIsMadeAnew(t *testing.T) {
	n := read(bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "frac")(t).Open(), "smt2", time.Time{})
	if was, _ := n.managers.ReservedCPUs(); was.String() != "0-1" {
		t.Fatalf("the recorded node reserves %s", was)
	}
	set, err := kubelet.ParseSettings([]string{"reservedSystemCPUs=,systemReserved.cpu=3"})
	if err != nil {
		t.Fatal(err)
	}
	preview, err := simulator.Restart(n.Node, set, nil)
	if err != nil || len(preview.Findings) == 0 {
		t.Fatalf("%v, %v", preview, err)
	}
	findings, supposed := preview.Findings, preview.Node
	if f := findings[0]; !strings.Contains(f.Summary, `not all reserved cpus: "0-2" are present in defaultCpuSet: "0-1,6-7"`) {
		t.Error(f.Summary)
	}
	var named []string
	for _, e := range findings[0].Because {
		if e.Field == "reservedSystemCPUs" && e.Means == "the reserved CPUs" {
			named = append(named, e.Value+" "+e.Source)
		}
	}
	if !slices.Equal(named, []string{"0-2 kubelet:--set"}) {
		t.Errorf("reserved: %q", named)
	}
	if picked, _ := kubelet.Of(supposed).PickedCPUs(); picked.String() != "0-2" {
		t.Errorf("picked: %s", picked)
	}
}

// What is doubted of a machine hangs on the settings: only the Memory Manager needs the
// number of huge pages, and only prefer-closest-numa-nodes the distances.
func TestSupposedNodeDoubtsItsMachineAnew(t *testing.T) {
	for _, c := range []struct{ forgotten, needs, needsNot string }{
		{"hugepages/hugepages-2048kB/nr_hugepages", "memoryManagerPolicy=Static", "memoryManagerPolicy=None"},
		{"distance", "topologyManagerPolicyOptions.prefer-closest-numa-nodes=true", "topologyManagerPolicyOptions.prefer-closest-numa-nodes="},
	} {
		for _, ask := range []struct {
			has, supposed string
			known         bool
		}{{c.needs, c.needsNot, true}, {c.needsNot, c.needs, false}} {
			b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "frac")(t)
			b.Forget(b.Root("sys/devices/system/node/node1/" + c.forgotten))
			n := read(b.Open(), "smt2", time.Time{})
			for _, text := range []string{ask.has, ask.supposed} {
				set, err := kubelet.ParseSettings([]string{text})
				if err != nil {
					t.Fatal(err)
				}
				if n, err = n.withSettings(set); err != nil {
					t.Fatal(err)
				}
				if _, err := n.managers.ReplayInput(); text == ask.supposed && (err == nil) != ask.known {
					t.Errorf("%s, then %s: %v", ask.has, text, err)
				}
			}
		}
	}
}
