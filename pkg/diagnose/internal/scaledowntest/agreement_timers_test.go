package scaledowntest

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// inBlockingWindow puts the pool into a daily window that allows no disruption.
func inBlockingWindow(w *world) {
	w.Pools[0].Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "100%"}, {Nodes: "0", Schedule: new("0 6 * * *"), Duration: &metav1.Duration{Duration: 8 * time.Hour}}}
}

// withWaitingDestinations restarts consolidateAfter on all nodes but the first. No plan may evict their pods.
func withWaitingDestinations(w *world) {
	w.Pools[0].Spec.Disruption.ConsolidateAfter = karpenter.NillableDuration{Duration: 15 * time.Minute, Set: true, Text: "15m"}
	for i := 1; i < len(w.Claims); i++ {
		status := &w.Claims[i].Status
		status.LastPodEventTime = metav1.NewTime(now.Add(-11 * time.Minute))
		status.Conditions = slices.DeleteFunc(status.Conditions, func(c metav1.Condition) bool { return c.Type == karpenter.ConditionConsolidatable })
	}
	for i := range w.Pods {
		if pod := &w.Pods[i]; pod.Spec.NodeName != "n0" {
			protected("true")(pod)
			pod.OwnerReferences = nil
		}
	}
}

// A fix of explain that frees a node is never lost, whatever waits for a time: the plan has a step or a forecast for later.
// Only for a budget window may it say instead that it left the fix out.
func TestPlanAccountsForNodesThatWait(t *testing.T) {
	for name, c := range map[string]struct {
		edit        func(*world)
		mayLeaveOut bool
	}{"window": {inBlockingWindow, true}, "destinations": {withWaitingDestinations, false}} {
		t.Run(name, func(t *testing.T) {
			freed := 0
			for seed := range uint64(30) {
				w := wasteful(rand.New(rand.NewPCG(seed, 3)), true, 3)
				c.edit(w)
				s := w.open(t)
				if len(fixCheck(must[report.Report](t)(diagnose.Node(s, "n0", diagnose.Options{}))).Frees) == 0 {
					continue
				}
				freed++
				r := must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{}))
				shrinks := len(r.Plan.Steps) > 0 || len(r.Plan.Later) > 0 || r.Plan.Settled.Nodes < r.Plan.Now.Nodes
				leftOut := c.mayLeaveOut && slices.ContainsFunc(r.Gaps, func(g report.Gap) bool { return g.Reason == "left out" })
				if !shrinks && !leftOut {
					t.Errorf("seed %d: explain frees n0, and the plan has only the gaps %+v", seed, r.Gaps)
				}
			}
			if freed < 10 {
				t.Errorf("explain frees n0 in only %d clusters", freed)
			}
		})
	}
}
