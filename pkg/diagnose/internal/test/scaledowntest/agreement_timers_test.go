package scaledowntest

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// inBlockingWindow puts the pool into a daily window that allows no disruption.
func inBlockingWindow(w *world) {
	w.Pools[0].Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "100%"}, {Nodes: "0", Schedule: new("0 6 * * *"), Duration: &metav1.Duration{Duration: 8 * time.Hour}}}
}

// withWaitingDestinations restarts consolidateAfter on all nodes but the first. Every pod is protected, and only those of the
// first node have a fix.
func withWaitingDestinations(w *world) {
	w.Pools[0].Spec.Disruption.ConsolidateAfter = karpenter.NillableDuration{Duration: 15 * time.Minute, Set: true, Text: "15m"}
	for i := 1; i < len(w.Claims); i++ {
		status := &w.Claims[i].Status
		status.LastPodEventTime = metav1.NewTime(now.Add(-11 * time.Minute))
		status.Conditions = slices.DeleteFunc(status.Conditions, func(c metav1.Condition) bool { return c.Type == karpenter.ConditionConsolidatable })
	}
	for i := range w.Pods {
		pod := &w.Pods[i]
		protected("true")(pod)
		if pod.Spec.NodeName != "n0" {
			pod.OwnerReferences = nil
		}
	}
}

// withTimedAnnotations protects every pod for three more hours, in a pool that consolidates only empty nodes.
func withTimedAnnotations(w *world) {
	w.Pools[0].Spec.Disruption.ConsolidationPolicy = karpenter.WhenEmpty
	for i := range w.Pods {
		protected("4h")(&w.Pods[i])
	}
}

// A fix of explain that frees a node is never lost, whatever waits for a time: the plan has a step or a forecast for later.
func TestPlanAccountsForNodesThatWait(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*world)
		// from is when the steps take effect.
		from time.Time
	}{
		"window":       {inBlockingWindow, now.Add(5 * time.Hour)},
		"annotation":   {withTimedAnnotations, now.Add(3 * time.Hour)},
		"destinations": {withWaitingDestinations, now.Add(4 * time.Minute)},
	} {
		t.Run(name, func(t *testing.T) {
			planned := 0
			for seed := range uint64(30) {
				w := wasteful(rand.New(rand.NewPCG(seed, 3)), true, 3)
				c.edit(w)
				s := w.open(t)
				if len(fixCheck(must[report.Report](t)(diagnose.Node(s, "n0", diagnose.Options{}))).Frees) == 0 {
					continue
				}
				plan := must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})).Plan
				if len(plan.Steps) == 0 && len(plan.Later) == 0 && plan.Settled.Nodes == plan.Now.Nodes {
					t.Errorf("seed %d: explain frees n0, and the plan is empty", seed)
				}
				if len(plan.Steps) > 0 {
					planned++
					checkStepsWait(t, s, plan, c.from)
				}
			}
			if planned < 10 {
				t.Errorf("only %d plans have a step", planned)
			}
		})
	}
}

// checkStepsWait applies the steps. They must free nothing before from, and then as much as the plan says.
func checkStepsWait(t *testing.T, s *snapshot.Snapshot, plan *report.Plan, from time.Time) {
	t.Helper()
	var edits []change.Edit
	for _, step := range plan.Steps {
		edits = append(edits, step.Edits...)
		if !cmp.Or(step.From, &metav1.Time{}).Time.Equal(from) {
			t.Errorf("a step takes effect at %v, want %v", step.From, from)
		}
	}
	for at, want := range map[time.Time]int{from.Add(-time.Minute): plan.Now.Nodes, from: plan.Steps[len(plan.Steps)-1].After.Nodes} {
		after, err := diagnose.ReadRemoval(s, diagnose.Options{At: at}).After(edits)
		if err != nil {
			t.Fatal(err)
		}
		if got := after.Settlement().Pools[0].Settled.Nodes; got != want {
			t.Errorf("%d nodes are left at %v, want %d", got, at, want)
		}
	}
}

// A node that has been unreachable for minutes may be back by the end of the window.
func TestPlanForLaterDeletesNoUnreachableNode(t *testing.T) {
	w := newWorld().pool("a").node("a", "n0").pod("n0", "web-0", cpus("3")).node("a", "n1", func(n *corev1.Node, _ *karpenter.NodeClaim) {
		n.Status.Conditions[0].Status = corev1.ConditionUnknown
		n.Status.Conditions[0].LastTransitionTime = metav1.NewTime(now.Add(-5 * time.Minute))
	})
	inBlockingWindow(w)
	w.Pools[0].Spec.Disruption.Budgets[0].Nodes = "1" // the unreachable node uses it up
	for _, step := range must[report.Report](t)(diagnose.Plan(w.open(t), diagnose.PlanOptions{}, diagnose.Options{})).Plan.Steps {
		if slices.ContainsFunc(step.Edits, func(e change.Edit) bool { return e.Type == change.TypeDelete }) {
			t.Errorf("the plan deletes the node: %s", step.Command)
		}
	}
}
