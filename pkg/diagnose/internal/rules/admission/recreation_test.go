package admission

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Recreated pods are compared by what they would get, not by what they have.
func TestRecreationChanges(t *testing.T) {
	options := map[string]any{"cpuManagerPolicyOptions": map[string]string{"distribute-cpus-across-cores": "true"}, "featureGates": map[string]bool{"CPUManagerPolicyAlphaOptions": true}}
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), options, "0,3-4,7", bundletest.CPUAssignments("a app 1-2,5", "b app 6"),
		bundletest.GuaranteedPod("a", 1, "3"), bundletest.GuaranteedPod("b", 2, "1"))(t)
	n := read(b.Open(), "n1", time.Time{})
	changes := func(set string) []string {
		t.Helper()
		settings, err := kubelet.ParseSettings([]string{set})
		if err != nil {
			t.Fatal(err)
		}
		supposed, err := n.withSettings(settings)
		if err != nil {
			t.Fatal(err)
		}
		found, all := n.recreationChanges(supposed, nil)
		if !all {
			t.Errorf("%s: not all pods were asked about", set)
		}
		var out []string
		for _, c := range found {
			out = append(out, c.name()+": "+c.before.text()+"; "+c.after.text())
		}
		return out
	}
	if got := changes("kubeletVersion=1.37"); got != nil {
		t.Errorf("the same version: %q", got)
	}
	// Free for a are 1-5 and 7: by number, or one of each core in turn, those with one free first.
	got := changes("kubeletVersion=1.38")
	want := []string{"ns/a: app CPUs 1-3; app CPUs 1-2,7"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestRecreatedOtherwise(t *testing.T) {
	n := read(bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "frac")(t).Open(), "smt2", time.Time{})
	change := func(name string, before, after recreation) recreationChange {
		p := &corev1.Pod{}
		p.Namespace = "ns"
		p.Name = name
		return recreationChange{p, before, after}
	}
	moved := change("moved", recreation{true, []string{"app CPUs 1-2"}}, recreation{true, []string{"app CPUs 1,3"}})
	refused := change("refused", recreation{true, []string{"app CPUs 1-2"}}, recreation{details: []string{"OutOfcpu"}})
	admitted := change("admitted", recreation{details: []string{"OutOfcpu"}}, recreation{true, []string{"app CPUs 1-2"}})
	for _, c := range []struct {
		changes  []recreationChange
		severity report.Severity
		headline string
	}{
		{[]recreationChange{moved}, report.Info, "1 pod would get different CPUs or memory when recreated with these settings"},
		{[]recreationChange{moved, refused}, report.Warning, "1 pod would be rejected when recreated with these settings"},
	} {
		f := n.changedOnRecreation(c.changes, "kubeletVersion=1.38")[0]
		if f.Severity != c.severity || f.Headline != c.headline || len(f.Figures) != len(c.changes) || (len(f.Remedies) > 0) != (c.severity == report.Warning) {
			t.Errorf("%+v", f)
		}
		for _, wrong := range bundletest.Malformed([]report.Finding{f.Output()}) {
			t.Error(wrong)
		}
	}
	if f := n.changedOnRecreation([]recreationChange{admitted}, "kubeletVersion=1.38"); f != nil {
		t.Errorf("a pod that only gains is told of: %+v", f)
	}
}
