package scaledowntest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// reporting adds to the status whether the autoscaler has candidates, and for how long that has been so.
func (w *world) reporting(scaleDown string, age time.Duration) *world {
	line := fmt.Sprintf("clusterWide:\n  scaleDown: {status: %s, lastTransitionTime: %q}\n", scaleDown, now.Add(-age).Format(time.RFC3339))
	w.files[scaledown.StatusFile] = strings.Replace(w.files[scaledown.StatusFile], "clusterWide:\n", line, 1)
	return w
}

// The autoscaler's taints and status outrank assumed settings, and so do the arguments that the user passes.
func TestHiddenSettings(t *testing.T) {
	hosted := func(edit ...func(*corev1.Node, *karpenter.NodeClaim)) *world {
		return newWorld().node("", "other", inGroup("workers"), onAKS).node("", "n", append(edit, inGroup("workers"), onAKS)...).status(group("workers", 2, 0))
	}
	candidate := marked(autoscaler.DeletionCandidateTaint, now.Add(-time.Minute))
	old := func(p *corev1.Pod) { p.CreationTimestamp = metav1.NewTime(now.Add(-time.Hour)) }
	young := func(p *corev1.Pod) { p.CreationTimestamp = metav1.NewTime(now.Add(-time.Minute)) }
	for _, c := range []struct {
		name    string
		world   *world
		args    []string
		code    report.Code
		state   string
		settles int
	}{
		{"busy by the default threshold", hosted().pod("n", "p", cpus("2500m")), nil, report.CANotUnderutilized, "stays", 1},
		{"busy, but marked", hosted(candidate).pod("n", "p", cpus("2500m")).pod("other", "q", bare).reporting(autoscaler.CandidatesPresent, time.Minute), nil, report.CACooldown, "can go", 1},
		{"a taint that the status does not confirm", hosted(candidate).pod("n", "p", cpus("2500m")).pod("other", "q", bare).reporting(autoscaler.NoCandidates, time.Minute), nil, report.CANotUnderutilized, "stays", 2},
		{"a threshold that the user passes", hosted().pod("n", "p", cpus("2500m")).pod("other", "q", bare), []string{"--scale-down-utilization-threshold=0.7"}, report.ProbablyRemovable, "can go", 1},
		{"a flag against the provider's default", hosted().pod("n", "p", volume(emptyDir)).pod("other", "q", bare), []string{"--skip-nodes-with-local-storage=true"}, report.CALocalStorage, "stays", 2},
		{"no candidates for an hour", hosted().pod("n", "p", volume(emptyDir), old).pod("other", "q", bare).reporting(autoscaler.NoCandidates, time.Hour), nil, report.ShrinkBlockerUnknown, "stays", 2},
		{"a pod that has just arrived", hosted().pod("n", "p", small, young).pod("other", "q", bare).reporting(autoscaler.NoCandidates, time.Hour), nil, report.ProbablyRemovable, "can go", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := c.world.open(t)
			o := diagnose.Options{Shrink: diagnose.RemovalOptions{AutoscalerArgs: c.args}}
			node, err := diagnose.Node(s, "n", o)
			if err != nil {
				t.Fatal(err)
			}
			if a := node.Answer; a.Code != c.code || a.State != c.state {
				t.Errorf("%s %q, want %s %q", a.Code, a.State, c.code, c.state)
			}
			pool, err := diagnose.NodePool(s, "workers", o)
			if err != nil || pool.Pool == nil || pool.Pool.Settled == nil || pool.Pool.Settled.Nodes != c.settles {
				t.Errorf("the group: %+v, %v; want it to settle at %d", pool.Pool, err, c.settles)
			}
		})
	}
}
