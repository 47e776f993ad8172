package scaledowntest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const scaleInTimer = 5 * time.Minute

// afterScaleIn returns a wasteful pool in which most nodes have had a pod event within the last three minutes.
func afterScaleIn(r *rand.Rand) *world {
	w := wasteful(r, true, 3+r.IntN(4))
	w.Pools[0].Spec.Disruption.ConsolidateAfter = karpenter.NillableDuration{Duration: scaleInTimer, Set: true, Text: "5m"}
	for i := range w.Claims {
		if r.IntN(3) > 0 {
			w.Claims[i].Status.LastPodEventTime = metav1.NewTime(now.Add(-time.Duration(r.IntN(180)) * time.Second))
		}
	}
	return w
}

// A plan promises the same at every minute of its timers. They decide only when the saving is due.
func TestPlanDoesNotDependOnTheMinute(t *testing.T) {
	delayed := 0
	for seed := range uint64(40) {
		s := afterScaleIn(rand.New(rand.NewPCG(seed, 5))).open(t)
		planAt := func(at time.Time) *report.Plan {
			return must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{At: at})).Plan
		}
		last := planAt(now.Add(scaleInTimer))
		if slices.ContainsFunc(last.Steps, func(step report.PlanStep) bool { return cmp.Or(step.From, step.Due) != nil }) {
			t.Errorf("seed %d: a step waits after all timers", seed)
		}
		for at := now; at.Before(now.Add(scaleInTimer)); at = at.Add(time.Minute) {
			plan := planAt(at)
			wantNodes := finalNodes(last)
			if got := finalNodes(plan); got != wantNodes {
				t.Errorf("seed %d at %s: %d nodes after all steps, and %d after the timers", seed, at, got, wantNodes)
			}
			want := savingsOf(last)
			if got := savingsOf(plan); len(want) > 0 && !slices.Equal(got, want) {
				t.Errorf("seed %d at %s: %q, and after the timers %q", seed, at, got, want)
			}
			for _, step := range plan.Steps {
				if step.Due == nil {
					continue
				}
				delayed++
				if !step.Due.After(at) || step.Due.After(now.Add(scaleInTimer)) {
					t.Errorf("seed %d at %s: due at %s, when no timer ends", seed, at, step.Due)
				}
			}
		}
	}
	if delayed < 40 {
		t.Errorf("only %d steps wait for a timer", delayed)
	}
}

func finalNodes(plan *report.Plan) int {
	if len(plan.Steps) == 0 {
		return plan.Baseline.Nodes
	}
	return plan.Steps[len(plan.Steps)-1].After.Nodes
}

func savingsOf(plan *report.Plan) (savings []string) {
	for _, step := range plan.Steps {
		savings = append(savings, fmt.Sprint(step.Command, " frees ", step.Saves.Nodes))
	}
	return savings
}
