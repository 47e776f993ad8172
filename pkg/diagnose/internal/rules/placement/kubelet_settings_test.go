package placement

import (
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func found(t *testing.T, b *bundletest.Bundle, code report.Code) check.Finding {
	t.Helper()
	pod := facts.NewPod(facts.NewNode(b.Open(), b.Node, time.Time{}), b.Pod())
	all := check.Apply(PodRules, pod)
	CheckSettings(pod, all)
	i := slices.IndexFunc(all, func(f check.Finding) bool { return f.Code == code })
	if i < 0 {
		t.Fatalf("no %s in %+v", code, all)
	}
	return all[i]
}

// The pod has CPUs 3 and 4, on two NUMA nodes. What helps depends on the policy, and on what else is free.
func TestSplitNeverGetsAPolicyThatRejects(t *testing.T) {
	for name, c := range map[string]struct {
		policy, pool, other, cpus, patch string
		clears                           bool
	}{
		"none, with room":           {"none", "0-2,6-7", "5", "1", `{"topologyManagerPolicy":"best-effort"}`, true},
		"none, without room":        {"none", "0", "1-2,5-7", "5", "", false},
		"best-effort, with room":    {"best-effort", "0-2,6-7", "5", "1", "", true},
		"best-effort, without room": {"best-effort", "0", "1-2,5-7", "5", "", false},
	} {
		b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), map[string]any{"topologyManagerPolicy": c.policy}, c.pool,
			bundletest.CPUAssignments("a app 3-4", "b app "+c.other), bundletest.GuaranteedPod("a", 2, "2"), bundletest.GuaranteedPod("b", 1, c.cpus))(t)
		b.Object().Status.Allocatable["pods"] = resource.MustParse("110")
		for _, r := range found(t, b, report.NUMASplit).Remedies {
			edit, _ := nodefix.ConfigEdit(r.Steps)
			clears := r.Check != nil && r.Check.Outcome == report.Clears
			if string(edit.Patch) != c.patch || clears != c.clears || (len(r.Steps) > 0) != c.clears {
				t.Errorf("%s: got %+v with the check %+v", name, r, r.Check)
			}
		}
	}
}

func TestSplitBeyondOneNUMANode(t *testing.T) {
	b := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "wide")(t)
	f := found(t, b, report.NUMASplit)
	if first := f.Remedies[0].Steps; f.Reason != exceedsNUMANode || f.Confidence != report.Proven || !first.Runnable() || first.Effect() != change.Reads {
		t.Errorf("the first fix must change nothing: %+v", f)
	}
	b.Forget(b.Root("var"))
	f = found(t, b, report.NUMASplit)
	if f.Reason != exceedsNUMANode || f.Confidence != report.Likely {
		t.Errorf("without checkpoints: %+v", f)
	}
}
