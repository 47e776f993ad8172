package scaledowntest

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A pool whose budgets leave nothing for some reasons shrinks by the others.
func TestWhatAPoolDoesUnderItsBudgets(t *testing.T) {
	for _, c := range []struct {
		name       string
		budgets    []karpenter.Budget
		state, now string
	}{
		{"all", []karpenter.Budget{window("0", "", 0)}, "does not shrink", ""},
		{"drift alone", []karpenter.Budget{window("0", "", 0, karpenter.Drifted), window("50%", "", 0)}, "keeps drifted nodes", "2 of 3 nodes can be disrupted for Empty and Underutilized, none for Drifted"},
		{"underutilized in a window", []karpenter.Budget{window("0", "0 8 * * *", 2*time.Hour, karpenter.Underutilized), window("1", "", 0)}, "loses only empty nodes", "1 of 3 nodes can be disrupted for Empty and Drifted, none for Underutilized until 10:00 UTC"},
		{"empty alone", []karpenter.Budget{window("0", "", 0, karpenter.Empty)}, "keeps empty nodes", "all 3 nodes can be disrupted for Drifted and Underutilized, none for Empty"},
		{"empty and underutilized apart", []karpenter.Budget{window("0", "", 0, karpenter.Empty), window("0", "0 8 * * *", 2*time.Hour, karpenter.Underutilized)}, "does not shrink", "all 3 nodes can be disrupted for Drifted, none for Empty, none for Underutilized until 10:00 UTC"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := budgeted(3, c.budgets...)
			poolResult, _ := w.read(t).Budgets("a")
			if got := poolResult.Findings[0].Happened(); got != c.state {
				t.Errorf("%s, want %s", got, c.state)
			}
			if poolResult.Now.Text != c.now {
				t.Errorf("now %q, want %q", poolResult.Now.Text, c.now)
			}
		})
	}
}

// The least counts, whether the nodes are known or not.
func TestWindowThatChangesNothing(t *testing.T) {
	w := budgeted(0, window("20%", "0 8 * * *", 4*time.Hour), window("10%", "", 0))
	w.Claims = nil
	w.Nodes = nil
	poolResult, _ := w.read(t).Budgets("a")
	if poolResult.Now.Text != "10% of nodes can be disrupted at a time" {
		t.Errorf("now %q", poolResult.Now.Text)
	}
	i := slices.IndexFunc(poolResult.Findings, func(f report.Finding) bool { return f.Code == report.BudgetInert })
	if i < 0 || poolResult.Findings[i].Reason != "Undercut" || !hasValues(poolResult.Findings[i].Headline, "20% 10%") {
		t.Fatalf("%+v", poolResult.Findings)
	}
	const rest = `"path":"/spec/disruption/budgets/1/schedule","value":"0 12 * * *"},{"op":"add","path":"/spec/disruption/budgets/1/duration","value":"20h"`
	if command := poolResult.Findings[i].Remedies[0].Command; !strings.Contains(command, rest) {
		t.Errorf("%s lacks %s", command, rest)
	}
}

// Budgets that leave nothing for drifted nodes do not keep one that is empty.
func TestDriftBudgetKeepsNoEmptyNode(t *testing.T) {
	w := budgeted(2, window("0", "", 0, karpenter.Drifted))
	drifted := func(_ *corev1.Node, c *karpenter.NodeClaim) {
		c.Status.Conditions = append(c.Status.Conditions, metav1.Condition{Type: karpenter.ConditionDrifted, Status: metav1.ConditionTrue, Reason: "AMIDrift", LastTransitionTime: metav1.NewTime(now.Add(-time.Minute))})
	}
	w.node("a", "old", drifted).node("a", "used", drifted).pod("used", "p", func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "used"} })
	for node, want := range map[string][]string{
		"old":  {"drift-queued@old proven", "probably-removable@old possible"},
		"used": {"budget-zero-always@a proven", "drift-queued@used proven", "pods-fit-nowhere@used likely", "price-unknown@used proven"},
	} {
		if got := spelled(w.read(t).Node(node)); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", node, got, want)
		}
	}
}
