package scaledowntest

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

func forecastOf(t *testing.T, w *world) *report.Plan {
	t.Helper()
	return must[report.Report](t)(diagnose.Plan(w.open(t), diagnose.PlanOptions{}, diagnose.Options{})).Plan
}

// thinPool has nodes with 2, 1 and 0 pods, which all fit on one.
func thinPool(budgets ...karpenter.Budget) *world {
	w := newWorld().pool("a", func(p *karpenter.NodePool) { p.Spec.Disruption.Budgets = append(budgets, karpenter.Budget{Nodes: "1"}) })
	for _, name := range []string{"x", "y", "z"} {
		w.node("a", name, func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Labels[scaledown.OwnPriceLabel] = "0.2" })
	}
	return w.pod("x", "p").pod("x", "q").pod("y", "r")
}

func TestForecastNamesItsSteps(t *testing.T) {
	plan := forecastOf(t, thinPool())
	if len(plan.Forecast) != 2 || len(plan.Prices) != 1 || plan.Prices[0].Nodes != 3 {
		t.Fatalf("steps %+v, prices %+v", plan.Forecast, plan.Prices)
	}
	if first := plan.Forecast[0]; first.Method != "Emptiness" || first.Nodes[0].Name != "z" || !first.From.IsZero() {
		t.Errorf("first step: %+v", first)
	}
	second := plan.Forecast[1]
	if node := second.Nodes[0]; second.Method != "SingleNode" || node.Name != "y" || node.Moves[0].To.Name != "x" || *second.HourlySaving != 0.2 || len(second.TiedWith) > 0 {
		t.Errorf("second step: %+v", second)
	}
	if v := thinPool().explain(t, "x").Consolidation; !v.StaysInForecast || v.Step != nil {
		t.Errorf("x is promised the room of y: %+v", v)
	}
	if tied := forecastOf(t, thinPool().pod("y", "s")).Forecast[1].TiedWith; len(tied) != 1 || tied[0].Name != "y" {
		t.Errorf("equal nodes are tied with %+v", tied)
	}
}

func TestForecastHasTheEarliestTime(t *testing.T) {
	frozen := thinPool(window("0", "0 8 * * *", 4*time.Hour))
	timers := newWorld().pool("a", consolidateAfter(time.Hour)).node("a", "y", quietFor(50*time.Minute)).node("a", "z", quietFor(time.Minute))
	grouped := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler").status(group("a", 1, 0)).node("", "y", inGroup("a"))
	for name, c := range map[string]struct {
		world *world
		wait  time.Duration
	}{"budget window": {frozen, 3 * time.Hour}, "consolidateAfter": {timers, 10 * time.Minute}, "unneeded time": {grouped, 10 * time.Minute}} {
		step := c.world.explain(t, "y").Consolidation.Step
		if step == nil || step.From.Sub(now) != c.wait {
			t.Fatalf("%s: want a step in %s: %+v", name, c.wait, step)
		}
		pool := must[report.Report](t)(diagnose.NodePool(c.world.open(t), "a", diagnose.Options{})).Pool
		if steps := forecastOf(t, c.world).Forecast; !reflect.DeepEqual(steps, pool.Forecast) || !reflect.DeepEqual(steps[step.Order-1], *step) {
			t.Errorf("%s: plan has %+v, the pool %+v, and the node %+v", name, steps, pool.Forecast, step)
		}
	}
}

func TestKarpentersEventPutsAStepInDoubt(t *testing.T) {
	steps := forecastOf(t, thinPool().event("Node", "y", "Unconsolidatable", noCheaper, time.Minute)).Forecast
	if steps[0].Doubt != "" || steps[1].Doubt == "" {
		t.Errorf("%+v", steps)
	}
}

// The steps add up to the forecast, move no pod to a node that has gone, and are the same in the answer of each node.
func TestStepsAddUpToTheForecast(t *testing.T) {
	removed := 0
	for seed := range uint64(12) {
		w, _ := mixed(rand.New(rand.NewPCG(*mixedSeed, seed)), seed%2 == 0, 6)
		plan := forecastOf(t, w)
		stepOf := map[string]*report.ForecastStep{}
		for _, step := range plan.Forecast {
			for _, node := range step.Nodes {
				stepOf[node.Name] = &step
				if slices.ContainsFunc(node.Moves, func(move report.ForecastMove) bool { return stepOf[move.To.Name] != nil }) {
					t.Errorf("seed %d: a pod of %s moves to a node that has gone", seed, node.Name)
				}
			}
		}
		removed += len(stepOf)
		if len(stepOf) != plan.Now.Nodes-plan.Settled.Nodes {
			t.Errorf("seed %d: %d nodes are named, and %d of %d remain", seed, len(stepOf), plan.Settled.Nodes, plan.Now.Nodes)
		}
		for _, node := range w.Nodes {
			v := w.explain(t, node.Name).Consolidation
			promised := v.Verdict == report.FateDeleted && v.StaysAfter == "" && !v.StaysInForecast
			if !reflect.DeepEqual(v.Step, stepOf[node.Name]) || (promised && v.Step == nil) {
				t.Errorf("seed %d: %+v, but plan has %+v", seed, v, stepOf[node.Name])
			}
		}
	}
	if removed == 0 {
		t.Error("no cluster shrinks")
	}
}

func TestOnlyANodeThatTheForecastRemovesIsOverdue(t *testing.T) {
	for node, want := range map[string]report.Action{"x": report.ActionWait, "y": report.ActionNext} {
		if got := thinPool().explain(t, node).Answer; got.Action != want {
			t.Errorf("%s: got %s, want %s", node, got.Action, want)
		}
	}
}

func TestFrozenPoolShowsItsStepsAndBothSizes(t *testing.T) {
	freeze := window("0", "0 8 * * *", 4*time.Hour)
	freeze.Reasons = []karpenter.Reason{karpenter.Underutilized}
	answer := answerAboutPool(t, thinPool(freeze))
	if answer.Table == nil || len(answer.Table.Rows) != 2 {
		t.Errorf("got the table %+v, want 2 removals", answer.Table)
	}
	for _, size := range []string{answer.Figures[0].Text, forecastOf(t, thinPool(freeze)).Screen.Facts[0].Text} {
		if !strings.Contains(size, " 2 ") || !strings.Contains(size, " 1 ") || !strings.Contains(size, "12:00") {
			t.Errorf("got %q, want 2 nodes now and 1 from 12:00", size)
		}
	}
}

func TestDriftedPoolLeadsWithItsDrift(t *testing.T) {
	w := thinPool()
	for i := range w.Nodes {
		with(karpenter.ConditionDrifted, "True", "NodeClassDrift", "", time.Minute)(&w.Nodes[i], &w.Claims[i])
	}
	answer := answerAboutPool(t, w)
	if !slices.ContainsFunc(answer.Figures, func(f report.Figure) bool { return f.Essential() && strings.Contains(f.Text, "NodeClassDrift") }) {
		t.Errorf("no cause names the drift: %+v", answer.Figures)
	}
}

func TestPlanPointsToAPoolThatDrainsAtOnce(t *testing.T) {
	for allowed, want := range map[string]report.Action{"100%": report.ActionNext, "1": report.ActionWait} {
		w := budgeted(0, window(allowed, "", 0))
		for i, name := range []string{"x", "y", "z"} {
			w.node("a", name)
			with(karpenter.ConditionDisruptionReason, "True", "Drifted", "", time.Minute)(&w.Nodes[i], &w.Claims[i])
			w.Claims[i].DeletionTimestamp = new(metav1.NewTime(now.Add(-10 * time.Second)))
		}
		if plan := forecastOf(t, w); plan.Action != want || !strings.Contains(plan.Screen.Facts[1].Text, "Drifted") {
			t.Errorf("budget %s: got %s with %+v, want %s and the reason", allowed, plan.Action, plan.Screen.Facts, want)
		}
	}
}

func TestOnlyTheLastRankOfAStepIsTied(t *testing.T) {
	step := report.ForecastStep{Nodes: []report.ForecastRemoval{{SavingsRatio: 0.4}, {SavingsRatio: 0.3}, {SavingsRatio: 0.3}}, TiedWith: []report.ForecastNode{{Name: "x"}}}
	for i, want := range []int{0, 1, 1} {
		if got := compose.TiedWith(step, step.Nodes[i]); len(got) != want {
			t.Errorf("node %d is tied with %v, want %d", i, got, want)
		}
	}
}

func TestVerdictHasTheSourceOfItsPrice(t *testing.T) {
	if got := compose.NodePriceSources(thinPool().explain(t, "x")); !strings.Contains(got, scaledown.OwnPriceLabel) {
		t.Errorf("got %q, want the label", got)
	}
}

func TestWindowsThatCoverTheDayAreAllEvidence(t *testing.T) {
	r := thinPool(window("0", "0 6 * * *", 14*time.Hour), window("0", "0 20 * * *", 10*time.Hour)).explainPool(t)
	i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.BudgetZeroAlways })
	if i < 0 || len(r.Findings[i].Because) != 2 {
		t.Errorf("want a finding with both windows: %+v", r.Findings)
	}
}

// The room of an empty node goes first. Whether the node then stays must not depend on the minute of the question.
func TestNodeFollowsOnceOtherTimersEnd(t *testing.T) {
	const justElapsed = 61 * time.Minute
	for name, quiet := range map[string]time.Duration{"the timer runs": 50 * time.Minute, "it has elapsed": justElapsed} {
		t.Run(name, func(t *testing.T) {
			w := newWorld().pool("a", consolidateAfter(time.Hour)).node("a", "e", quietFor(justElapsed))
			w.node("a", "x", quietFor(justElapsed)).pod("x", "p").node("a", "y", quietFor(quiet)).pod("y", "q").pod("y", "r")
			r := w.explain(t, "x")
			v := r.Consolidation
			if v.StaysInForecast || v.Step == nil {
				t.Fatalf("want a step that removes x, got %+v", v)
			}
			isRunning := quiet < time.Hour
			if v.Step.From.IsZero() == isRunning || (r.Answer.Action == report.ActionWait) != isRunning {
				t.Errorf("the action is %s, and the step starts at %v", r.Answer.Action, v.Step.From)
			}
		})
	}
}
