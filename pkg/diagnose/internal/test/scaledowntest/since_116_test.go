package scaledowntest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The same manifest has the same mistakes and the same fix, whether or not the CRD fills in its reasons.
func TestDefaultReasonsChangeNoAnswer(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 16))
	for i := range 150 {
		written := randomBudgetList(random)
		stored := slices.Clone(written)
		for j := range stored {
			if stored[j].Reasons == nil {
				stored[j].Reasons = karpenter.DefaultReasons()
			}
		}
		gates := fmt.Sprint("NodeRepair=", i%2 == 0)
		want := budgetOutcome(t, budgeted(12, written...).controlled("FEATURE_GATES", gates), "1.14.3")
		if got := budgetOutcome(t, budgeted(12, stored...).controlled("FEATURE_GATES", gates), "1.16.0"); got != want {
			list, _ := json.Marshal(written)
			t.Errorf("%s with %s:\ngot  %s\nwant %s", list, gates, got, want)
		}
	}
}

func randomBudgetList(random *rand.Rand) (budgets []karpenter.Budget) {
	nodes := []string{"0", "0", "1", "10%", "50%"}
	schedules := []string{"", "", "0 6 * * *", "0 22 * * mon-fri", "0 9-17 * * *"}
	reasons := [][]karpenter.Reason{nil, nil, nil, {karpenter.Drifted}, {karpenter.Empty}, {karpenter.Drifted, karpenter.Underutilized}}
	for range 1 + random.IntN(3) {
		length := time.Duration(2+random.IntN(14)) * time.Hour
		budgets = append(budgets, window(nodes[random.IntN(len(nodes))], schedules[random.IntN(len(schedules))], length, reasons[random.IntN(len(reasons))]...))
	}
	return budgets
}

// budgetOutcome returns the findings about the budgets of pool "a", with the list that the answer's fix leads to.
func budgetOutcome(t *testing.T, w *world, version string) string {
	t.Helper()
	r, err := diagnose.Budgets(w.open(t), "a", diagnose.Options{At: now, Shrink: diagnose.RemovalOptions{KarpenterVersion: version}})
	if err != nil {
		t.Fatal(err)
	}
	outcome := []any{r.Answer.Code}
	for _, f := range r.Findings {
		outcome = append(outcome, f.Code, f.Reason, f.Severity)
	}
	if r.Answer.Fix != nil {
		outcome = append(outcome, r.Answer.Fix.Budgets)
	}
	return fmt.Sprint(outcome)
}

// rebooted is an old node that came back from a reboot two minutes ago, and is not initialized yet.
func rebooted(n *corev1.Node, c *karpenter.NodeClaim) {
	n.CreationTimestamp = metav1.NewTime(now.Add(-72 * time.Hour))
	uninitialized(n, c)
	with(karpenter.ConditionRebooting, "False", "RebootSucceeded", "", 2*time.Minute)(n, c)
}

func TestRebootedNodeUsesTheBudgetUntilItIsInitialized(t *testing.T) {
	pool := func() *world {
		return budgeted(3, window("1", "", 0, karpenter.DefaultReasons()...)).node("a", "x", rebooted)
	}
	for version, usedUp := range map[string]bool{"1.15.0": false, "1.16.0": true} {
		if found, _ := (ruleCase{world: pool(), pool: "a", version: version}).answer(t, report.BudgetUsedUp); (len(found) > 0) != usedUp {
			t.Errorf("%s: got %v", version, spelled(found))
		}
	}
}

func TestRebootedNodeIsNotDeleted(t *testing.T) {
	r, err := diagnose.Node(edited(rebooted).open(t), "x", diagnose.Options{At: now, Shrink: diagnose.RemovalOptions{KarpenterVersion: "1.16.0"}})
	if err != nil {
		t.Fatal(err)
	}
	if r.Answer.Action != report.ActionWait || len(r.Answer.Fix.Edits) > 0 {
		t.Errorf("got %s with %+v", r.Answer.Action, r.Answer.Fix)
	}
}

func TestUnreplayedGatesAreGaps(t *testing.T) {
	for _, c := range []struct {
		version, gates string
		isGap          bool
	}{
		{"1.16.0", "InPlaceDrift=true", true},
		{"1.16.0", "InPlaceDrift=false", false},
		{"1.15.0", "InPlaceDrift=true", false},
	} {
		_, gaps := ruleCase{world: edited().controlled("FEATURE_GATES", c.gates), version: c.version}.answer(t)
		isGate := func(gap report.Gap) bool { return gap.Wanted == "simulation: feature gate InPlaceDrift" }
		if slices.ContainsFunc(gaps.List(), isGate) != c.isGap {
			t.Errorf("%s with %s: got %v", c.version, c.gates, gaps.List())
		}
	}
}
