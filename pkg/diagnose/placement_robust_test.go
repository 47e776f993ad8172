package diagnose

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Whatever one file of a node says, its placement is told without a panic, and
// a replay is not claimed from a checkpoint that was spoilt.
func TestPlacementOfDamage(t *testing.T) {
	wide := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "wide")
	whole := wide(t)
	kinds := slices.Sorted(maps.Keys(damages))
	for i, file := range slices.Sorted(maps.Keys(whole.Files)) {
		_, inNode, _ := strings.Cut(file, "/root/")
		tried := kinds
		switch {
		case strings.HasPrefix(inNode, "var/"), strings.HasSuffix(file, "configz.json"):
		case *exhaustive && (strings.HasPrefix(inNode, "sys/devices/system/") || strings.HasSuffix(file, "memory.numa_stat")):
		case strings.HasPrefix(inNode, "sys/devices/system/") && i%8 == 0:
			tried = kinds[i/8%len(kinds):][:1]
		default:
			continue
		}
		for _, kind := range tried {
			text := damages[kind]
			b := wide(t)
			b.Files[file] = text
			if kind == "lost" {
				delete(b.Files, file)
			}
			r, err := Placement(b.Open(), b.Node, Options{})
			if err != nil {
				t.Errorf("%s of %s: %v", kind, file, err)
				continue
			}
			for _, w := range bundletest.Malformed(r.Findings) {
				t.Errorf("%s of %s: %s", kind, file, w)
			}
			for _, f := range r.Findings {
				if f.Code == report.PlacementReplayed && strings.HasSuffix(file, "cpu_manager_state") {
					t.Errorf("%s of %s: %s", kind, file, f.Summary)
				}
			}
		}
	}
}

// Where only PodResources names a set, the facts say so.
func TestPlacementByPodResources(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-1,4-7", nil, bundletest.GuaranteedPod("a", 1, "2"))(t)
	b.Forget(b.Root("var"))
	b.Files["nodes/n1/podresources.json"] = `{"list":{"pod_resources":[{"name":"a","namespace":"ns","containers":[{"name":"app","cpu_ids":["3","2"]}]}]}}`
	r, err := Placement(b.Open(), "n1", Options{})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Placement.Containers) != 1 || *r.Placement.Containers[0].CPUs != "2-3" || r.Placement.Containers[0].Source != kubelet.PodResourcesSource {
		data, _ := json.Marshal(r.Placement)
		t.Error(string(data))
	}
	// With the checkpoint both are shown.
	b = bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2"))(t)
	b.Files["nodes/n1/podresources.json"] = `{"list":{"pod_resources":[{"name":"a","namespace":"ns","containers":[{"name":"app","cpu_ids":[4]}]}]}}`
	data, _ := json.Marshal(explain(b, Options{}).Findings)
	if !strings.Contains(string(data), "differs from the checkpoint") {
		t.Error(string(data))
	}
}

// A kubelet with another root directory keeps its state there; where that was not read, the gap says so, and the containers' cgroups
// tell whose CPUs are whose.
func TestKubeletWithAnotherRootDirectory(t *testing.T) {
	const state = "var/lib/kubelet/cpu_manager_state"
	b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "excl-a")(t)
	text := b.Files[b.Root(state)]
	delete(b.Files, b.Root(state))
	b.Files["gaps.json"] = `[{"path":"` + b.Root(state) + `","reason":"NotFound"}]`
	ask := func() report.Report {
		r, err := Placement(b.Open(), b.Node, Options{})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	r := ask()
	if !slices.ContainsFunc(r.Gaps, func(g report.Gap) bool { return g.Wanted == b.Root(state) && strings.Contains(g.Reason, "--root-dir") }) {
		t.Errorf("gaps %+v", r.Gaps)
	}
	if c := r.Placement.Containers[0]; !c.Exclusive || !strings.Contains(c.Source, "cpuset.cpus") {
		t.Errorf("%+v", c)
	}
	if strings.Contains(r.Answer.Headline, "free") || strings.Contains(r.Answer.Headline, "available") {
		t.Error(r.Answer.Headline)
	}
	b.Files[b.Root("var/lib/k0s/kubelet/cpu_manager_state")] = text
	r = ask()
	if c := r.Placement.Containers[0]; !c.Exclusive || c.Source != "node:/var/lib/k0s/kubelet/cpu_manager_state" {
		t.Errorf("%+v", c)
	}
}
