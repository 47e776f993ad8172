//go:build unix

package karpenter

import (
	"context"
	"slices"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
)

// TestPlanAfterScaleIn asks for a plan every minute while the timers of a scale-in run out. Its final cost has to stay within one node,
// and Karpenter has to reach it.
func TestPlanAfterScaleIn(t *testing.T) {
	const consolidateAfter = 5 * time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), limit+3*consolidateAfter)
	defer cancel()
	c := start(ctx, t)
	c.spreadThin(ctx, t, []situation{{name: "web", policy: "WhenEmpty", after: consolidateAfter.String()}})

	var plan *noderes.Plan
	var finalCosts []float64
	for minute := range int(consolidateAfter/time.Minute) + 1 {
		plan = c.reports(ctx, t, "plan-after-scale-in", "plan")[0].Plan
		if len(plan.Steps) == 0 || plan.Now.HourlyCost == nil {
			t.Fatalf("minute %d: want steps and prices, got %+v", minute, plan)
		}
		final := plan.Steps[len(plan.Steps)-1].After
		t.Logf("minute %d: %d nodes now, %d after all steps", minute, plan.Now.Nodes, final.Nodes)
		finalCosts = append(finalCosts, ptr.Deref(final.HourlyCost, 0))
		time.Sleep(time.Minute)
	}
	const rounding = 1e-3
	oneNode := *plan.Now.HourlyCost/float64(plan.Now.Nodes) + rounding
	if slices.Max(finalCosts)-slices.Min(finalCosts) > oneNode {
		t.Errorf("the final costs %v differ by more than one node", finalCosts)
	}

	for _, step := range plan.Steps {
		for _, planned := range step.Edits {
			c.apply(ctx, t, edit{planned.Kind, planned.Namespace, planned.Name, string(planned.Type), planned.Patch})
		}
	}
	want := plan.Steps[len(plan.Steps)-1].After.Nodes
	c.until(ctx, t, "the pool has the size of the plan", 2*consolidateAfter, func() bool { return len(c.nodesOf(ctx, t, "web")) <= want })
	time.Sleep(stays)
	reached := c.reports(ctx, t, "plan-at-rest", "plan")[0].Plan.Now
	if reached.Nodes != want || ptr.Deref(reached.HourlyCost, 0) > slices.Max(finalCosts)+rounding {
		t.Errorf("Karpenter reached %d nodes for $%.3f an hour, and the plans promised %d for %v", reached.Nodes, ptr.Deref(reached.HourlyCost, 0), want, finalCosts)
	}
}
