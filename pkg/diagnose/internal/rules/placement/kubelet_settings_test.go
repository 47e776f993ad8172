package placement

import (
	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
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

// The pod has CPUs 3 and 4, on two NUMA nodes. Whether a policy helps depends on what else is free.
func TestSettingsAreCheckedByReplay(t *testing.T) {
	for name, c := range map[string]struct {
		pool, other, cpus string
		want              report.Check
	}{
		"a NUMA node has two free CPUs": {"0-2,6-7", "5", "1", report.Check{Outcome: report.Clears}},
		"none has":                      {"0", "1-2,5-7", "5", report.Check{Outcome: report.Fails, Reason: "PodWouldBeRejected"}},
	} {
		b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), map[string]any{"reservedSystemCPUs": "0"}, c.pool,
			map[string]map[string]string{"a": {"app": "3-4"}, "b": {"app": c.other}}, bundletest.GuaranteedPod("a", 2, "2"), bundletest.GuaranteedPod("b", 1, c.cpus))(t)
		remedies := found(t, b, report.NUMASplit).Remedies
		if check.Failed(remedies[0]) || (c.want.Outcome == report.Fails && len(remedies[0].Steps) > 0) {
			t.Errorf("%s: the first remedy is %+v", name, remedies[0])
		}
		r := remedies[len(remedies)-1]
		if !r.Steps.Equal(change.KubeletConfig("n1", change.Field("restricted", "topologyManagerPolicy"))) || r.Check == nil || r.Check.Outcome != c.want.Outcome || r.Check.Reason != c.want.Reason {
			t.Errorf("%s: %+v, check %+v", name, r, r.Check)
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
