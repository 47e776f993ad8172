package scaledowntest

import (
	"fmt"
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
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

func launchedAgo(age time.Duration, taints ...corev1.Taint) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(node *corev1.Node, claim *karpenter.NodeClaim) {
		node.CreationTimestamp = metav1.NewTime(now.Add(-age))
		claim.CreationTimestamp = node.CreationTimestamp
		for i, condition := range claim.Status.Conditions {
			if condition.Type == karpenter.ConditionInitialized {
				claim.Status.Conditions[i].LastTransitionTime = node.CreationTimestamp
			}
		}
		node.Spec.Taints = taints
	}
}

func answerAboutPool(t *testing.T, w *world) *report.Answer {
	t.Helper()
	r, err := diagnose.NodePool(w.open(t), "a", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r.Answer
}

func TestManyLeavingNodesLeadOverABlocker(t *testing.T) {
	const size = 10
	for _, allowed := range []int{3, size} {
		for leaving := range allowed + 1 {
			w := budgeted(0, window(fmt.Sprint(allowed), "", 0))
			w.Pools[0].Spec.Disruption.ConsolidationPolicy = karpenter.WhenEmpty
			for i := range size {
				name := fmt.Sprint("n", i)
				w.node("a", name).pod(name, name)
				if i < leaving {
					with(karpenter.ConditionDisruptionReason, "True", "Drifted", "", time.Minute)(&w.Nodes[i], &w.Claims[i])
					w.Claims[i].DeletionTimestamp = new(metav1.NewTime(now.Add(-10 * time.Second)))
				}
			}
			answer := answerAboutPool(t, w)
			leads := answer.Reason == scaledown.ReasonManyLeaving
			if leads != (leaving >= 3) {
				t.Errorf("%d of %d allowed nodes leave: the answer is %s %s", leaving, allowed, answer.Code, answer.Reason)
			}
			if leads && (len(answer.Fix.Budgets) > 0) != (allowed == size) {
				t.Errorf("%d of %d allowed nodes leave: the fix has the budgets %v", leaving, allowed, answer.Fix.Budgets)
			}
		}
	}
}

func TestADriftThatCannotFinishLeadsOverABlocker(t *testing.T) {
	for drifted, want := range map[metav1.ConditionStatus]report.Code{"True": report.PodsFitNowhere, "False": report.PolicyWhenEmpty} {
		w := newWorld().pool("a").node("a", "x").node("a", "y").node("a", "z").pod("y", "p").pod("z", "q")
		w.pod("x", "ledger", func(pod *corev1.Pod) { pod.Spec.NodeSelector = map[string]string{"tier": "finance"} })
		w.Pools[0].Spec.Disruption.ConsolidationPolicy = karpenter.WhenEmpty
		w.Nodes[0].Labels["tier"] = "finance"
		w.Claims[0].Status.Conditions = append(w.Claims[0].Status.Conditions, metav1.Condition{Type: karpenter.ConditionDrifted, Status: drifted, Reason: "NodePoolDrifted"})
		if got := answerAboutPool(t, w).Code; got != want {
			t.Errorf("Drifted=%s: the answer is %s, want %s", drifted, got, want)
		}
	}
}

func TestOnlyOlderNodesShowChurn(t *testing.T) {
	for age, want := range map[time.Duration]report.Action{3 * time.Minute: report.ActionWait, 29 * time.Minute: report.ActionWait, time.Hour: report.ActionFix} {
		w := newWorld().pool("a")
		w.Pools[0].Spec.Disruption.ConsolidateAfter = karpenter.NillableDuration{Duration: 30 * time.Minute, Set: true, Text: "30m"}
		for i := range 5 {
			w.node("a", fmt.Sprint("n", i), launchedAgo(age), waiting, recorded(time.Minute))
		}
		if got := answerAboutPool(t, w); got.Action != want {
			t.Errorf("nodes of age %s: %s for %s, want %s", age, got.Action, got.Code, want)
		}
	}
}

func TestStartupTaintUndeclared(t *testing.T) {
	agent := corev1.Taint{Key: "node.cilium.io/agent-not-ready", Effect: corev1.TaintEffectNoSchedule}
	other := corev1.Taint{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}
	tainted := func(age time.Duration, taint corev1.Taint) *world {
		return newWorld().pool("a").node("a", "x", launchedAgo(age, taint))
	}
	declared := tainted(time.Minute, agent)
	declared.Claims[0].Spec.StartupTaints = []corev1.Taint{agent}
	want := []string{"startup-taint-undeclared@a likely"}
	patch := details{Commands: []string{"startupTaints"}}
	checkRules(t, []ruleCase{
		{name: "an older node has lost it", world: tainted(time.Minute, agent).node("a", "y"), pool: "a", want: want, has: patch},
		{name: "no node has lost it", world: tainted(time.Minute, agent), want: want, hasNot: patch},
		{name: "any taint of two nodes", world: tainted(time.Minute, other).node("a", "y", launchedAgo(time.Minute, other)).node("a", "z"), want: want, hasNot: patch},
		{name: "any taint of one node", world: tainted(time.Minute, other)},
		{name: "declared", world: declared},
		{name: "an old node", world: tainted(time.Hour, agent)},
		{name: "the workload tolerates it", world: tainted(time.Minute, agent).pod("x", "p")},
		{name: "of Kubernetes", world: tainted(time.Minute, corev1.Taint{Key: corev1.TaintNodeNotReady, Effect: corev1.TaintEffectNoSchedule})},
	}, report.StartupTaintUndeclared)
}

func budgetsOfFile(t *testing.T, w *world) report.Report {
	t.Helper()
	r, err := diagnose.Budgets(w.open(t), "a", diagnose.Options{Shrink: diagnose.RemovalOptions{NodePools: w.Pools}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestAWindowLeadsOnlyAtASizeAtWhichItHasNoEffect(t *testing.T) {
	for size, want := range map[int]report.Code{7: report.BudgetInert, 20: report.BudgetInert, 40: report.BudgetsSound} {
		r := budgetsOfFile(t, budgeted(size, window("10%", "", 0), window("3", "0 16 * * *", 5*time.Hour)))
		if lead := r.Findings[r.LeadIndex()]; lead.Code != want || lead.Severity != report.Info {
			t.Errorf("%d nodes: %s %s, want the info %s", size, lead.Severity, lead.Code, want)
		}
	}
}

func TestAFreezeNamesExpirationIfNodesExpire(t *testing.T) {
	isNote := func(row screen.Row) bool { return row.Text == scaledown.ExpiryIgnoresFreeze("12h") }
	for _, nodes := range []string{"0", "0%", "2"} {
		for _, expires := range []bool{true, false} {
			w := budgeted(7, window(nodes, "0 3 * * *", 18*time.Hour))
			w.Pools[0].Spec.Template.Spec.ExpireAfter = karpenter.NillableDuration{Duration: 12 * time.Hour, Set: expires, Text: "12h"}
			want := expires // the fix of a lone window of 2 freezes the other hours
			if got := slices.ContainsFunc(compose.Report(budgetsOfFile(t, w)).Notes, isNote); got != want {
				t.Errorf("a window of %s, nodes expire: %t; the screen has the note: %t", nodes, expires, got)
			}
		}
	}
}

func TestTheWeekOfAPoolThatNeverConsolidatesSaysSo(t *testing.T) {
	namesTimer := func(note string) bool { return strings.Contains(note, "consolidateAfter") }
	for w, want := range map[*world]bool{newWorld().pool("a", oneAtATime, never): true, newWorld().pool("a", oneAtATime): false} {
		if notes := budgetsOfFile(t, w).Budgets[0].Week.Notes; slices.ContainsFunc(notes, namesTimer) != want {
			t.Errorf("got the notes %q", notes)
		}
	}
}
