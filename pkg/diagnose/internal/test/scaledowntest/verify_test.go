package scaledowntest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func (w *world) explain(t *testing.T, node string) report.Report {
	t.Helper()
	r, err := diagnose.Node(w.open(t), node, diagnose.Options{Shrink: diagnose.RemovalOptions{KarpenterVersion: "1.14.3"}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// firstFix is the first remedy with edits of the first finding with a code.
func firstFix(t *testing.T, findings []report.Finding, code report.Code) report.Remedy {
	t.Helper()
	for _, f := range codesOf(slices.Clone(findings), code) {
		if i := slices.IndexFunc(f.Remedies, func(r report.Remedy) bool { return len(r.Edits) > 0 }); i >= 0 {
			return f.Remedies[i]
		}
	}
	t.Fatalf("no %s with edits among %v", code, spelled(findings))
	return report.Remedy{}
}

func ofDeployment(p *corev1.Pod) { p.Labels["pod-template-hash"] = "1" }

// withTemplate adds the Deployment of the pods, with annotations in its template.
func (w *world) withTemplate(annotations map[string]string) *world {
	d := newDeployment("web")
	d.Spec.Template.Annotations = annotations
	w.Deployments = append(w.Deployments, d)
	return w
}

func TestFixesAreChecked(t *testing.T) {
	roomy := func(w *world) *world {
		return w.node("a", "y").pod("y", "other", small, func(p *corev1.Pod) { p.Labels = nil })
	}
	annotatedTemplate := map[string]string{karpenter.DoNotDisruptAnnotation: "true"}
	syncFailed := func(b *policyv1.PodDisruptionBudget) {
		b.Status = policyv1.PodDisruptionBudgetStatus{Conditions: []metav1.Condition{{Type: policyv1.DisruptionAllowedCondition, Status: metav1.ConditionFalse, Reason: policyv1.SyncFailedReason}}}
	}
	for _, c := range []struct {
		name      string
		world     *world
		code      report.Code
		targets   []string
		outcome   report.Outcome
		remaining []report.Code
	}{
		{"every annotated pod and their template", roomy(one(protected("true"), ofDeployment).pod("x", "q", protected("true"), ofDeployment).withTemplate(annotatedTemplate)),
			report.PodDoNotDisrupt, []string{"Pod shop/p", "Pod shop/q", "Deployment shop/web"}, report.Clears, nil},
		{"a template without the annotation is not rolled out", roomy(one(protected("true"), ofDeployment).withTemplate(nil)),
			report.PodDoNotDisrupt, []string{"Pod shop/p"}, report.Clears, nil},
		{"a StatefulSet that was not read", roomy(one(protected("true"), owned("apps/v1", "StatefulSet"))),
			report.PodDoNotDisrupt, []string{"Pod shop/p", "StatefulSet shop/web-1"}, report.Clears, nil},
		{"a PDB behind the annotation", roomy(one(protected("true")).pdb("b")),
			report.PodDoNotDisrupt, []string{"PodDisruptionBudget shop/b", "Pod shop/p"}, report.Clears, nil},
		{"a bare pod keeps its annotation", roomy(one(protected("true")).pod("x", "q", protected("true"), orphan)),
			report.PodDoNotDisrupt, []string{"Pod shop/p"}, report.NotChecked, []report.Code{report.PodDoNotDisrupt}},
		{"a PDB is counted again", roomy(one().pdb("b", atMost(0))),
			report.PDBBlocks, []string{"PodDisruptionBudget shop/b"}, report.Clears, nil},
		{"a PDB in SyncFailed", roomy(one(owned("batch/v1", "Job")).pdb("b", atMost(1), syncFailed)),
			report.PDBBlocks, []string{"PodDisruptionBudget shop/b"}, report.Clears, nil},
		{"one more replica", roomy(one(ofDeployment).withTemplate(nil).pdb("b")),
			report.PDBBlocks, []string{"Deployment shop/web"}, report.Clears, nil},
		{"consolidateAfter", roomy(one().edit(never)),
			report.ConsolidationNever, []string{"NodePool a"}, report.Clears, nil},
		{"a budget of 0", roomy(one().edit(Spec(window("0", "", 0)))),
			report.BudgetZeroAlways, []string{"NodePool a"}, report.Clears, nil},
		{"the limit of the pool", one().edit(limited(corev1.ResourceCPU, "500m")),
			report.PodsFitNowhere, []string{"NodePool a"}, report.Clears, nil},
		{"safe-to-evict overrules two rules", withAutoscaler().pod("n1", "p", volume(emptyDir), annotateToo(autoscaler.SafeToEvict, "false")).pod("n1", "q", bare).node("", "n2"),
			report.CALocalStorage, []string{"Pod shop/p"}, report.Clears, []report.Code{report.CAPodWithoutController}},
		{"a new PDB for a system pod", withAutoscaler().pod("n1", "p", system(time.Minute)).node("", "n2"),
			report.CASystemPodWithoutPDB, []string{"PodDisruptionBudget kube-system/pdb-web"}, report.Clears, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			fix := firstFix(t, c.world.explain(t, c.world.Nodes[0].Name).Findings, c.code)
			var targets []string
			for _, e := range fix.Edits {
				targets = append(targets, e.String())
			}
			if !slices.Equal(targets, c.targets) || fix.Check.Outcome != c.outcome || !slices.Equal(fix.Check.Remaining, c.remaining) {
				t.Errorf("edits of %v, %+v; want %v, %s, remaining %v", targets, *fix.Check, c.targets, c.outcome, c.remaining)
			}
		})
	}
}

// One more replica does not help a PDB that lacks two healthy pods, so no command is shown for it.
func TestFixThatFails(t *testing.T) {
	r := one(ofDeployment).withTemplate(nil).pdb("b", status(2, 3, 3, 0)).explain(t, "x")
	remedies := codesOf(r.Findings, report.PDBBlocks)[0].Remedies
	i := slices.IndexFunc(remedies, func(r report.Remedy) bool { return r.Check != nil && r.Check.Outcome == report.Fails })
	if i < 0 || remedies[i].Command != "" || r.Answer.Fix == nil || len(r.Answer.Fix.Edits) > 0 {
		t.Errorf("remedies %+v, fix %+v", remedies, r.Answer.Fix)
	}
}

func TestEditThatDoesNotApply(t *testing.T) {
	r := one().read(t)
	for _, steps := range []change.Steps{
		change.RemoveAnnotation(change.Pod("shop", "gone"), "a"),
		change.JSONPatch(change.NodePool("a"), change.Op{Op: "test", Path: "/spec/disruption/consolidateAfter", Value: "1h"}),
	} {
		if _, err := r.After(steps.Edits()); err == nil {
			t.Errorf("%s applies", steps)
		}
	}
}

// Questions that share a Removal share its bound on simulations. Asked alone, each is checked.
func TestSimulationsAreBounded(t *testing.T) {
	w := newWorld()
	for i := range 120 {
		w.pool(fmt.Sprint("p", i), never)
	}
	s := w.open(t)
	outcome := func(pool string, o diagnose.Options) *report.Check {
		r, err := diagnose.NodePool(s, pool, o)
		if err != nil {
			t.Fatal(err)
		}
		return firstFix(t, r.Findings, report.ConsolidationNever).Check
	}
	shared := diagnose.Options{Removal: diagnose.ReadRemoval(s, diagnose.Options{})}
	var last *report.Check
	for _, pool := range w.Pools {
		last = outcome(pool.Name, shared)
	}
	if last.Reason != "TooManyFixes" || !strings.Contains(last.Detail, "kubectl noderes explain nodepool p119") {
		t.Errorf("the last of many: %+v", last)
	}
	if alone := outcome("p119", diagnose.Options{}); alone.Outcome != report.Clears {
		t.Errorf("alone: %+v", alone)
	}
}

// A percentage of no nodes is 0 too, and is neither the cause nor patched.
func TestPoolWithoutNodes(t *testing.T) {
	result, _ := budgeted(0, window("15%", "", 0), window("0", "", 0, karpenter.Underutilized)).read(t).Budgets("a")
	if patch := firstFix(t, result.Findings, report.BudgetZeroAlways).Patch; strings.Contains(patch, "budgets/0") || !strings.Contains(patch, "budgets/1") {
		t.Errorf("patch %s", patch)
	}
	result, _ = budgeted(0, window("15%", "", 0), window("0", "0 8 * * *", 2*time.Hour)).read(t).Budgets("a")
	if got := spelled(codesOf(result.Findings, report.BudgetZeroAlways, report.BudgetZeroNow)); !slices.Equal(got, []string{"budget-zero-now@a proven"}) {
		t.Errorf("a window: %v", got)
	}
}

func TestUnreadPoolIsNoAllClear(t *testing.T) {
	for name, drop := range map[string]func(*world){
		"pods": func(w *world) { w.Pods = nil }, "NodeClaims": func(w *world) { w.Claims = nil }, "nodes": func(w *world) { w.Nodes = nil },
	} {
		r, err := diagnose.NodePool(altered(budgeted(30, window("10%", "", 0)), drop).open(t), "a", diagnose.Options{})
		if err != nil || r.Answer.Code != report.ShrinkBlockerUnknown || codesOf(r.Findings, report.BudgetsOpen)[0].Confidence == report.Proven {
			t.Errorf("without %s: %+v, %v", name, r.Answer, err)
		}
	}
}

func TestExpiryBeforeTheBlockerEnds(t *testing.T) {
	// The node is an hour old, and the window closes in three.
	node := func(expireAfter time.Duration, budget karpenter.Budget) *world {
		w := one().edit(Spec(budget))
		w.Claims[0].Spec.ExpireAfter = karpenter.NillableDuration{Duration: expireAfter, Set: true, Text: expireAfter.String()}
		return w
	}
	closed := window("0", "0 8 * * *", 4*time.Hour)
	open := window("100%", "", 0)
	for _, c := range []struct {
		name  string
		world *world
		want  report.Code
	}{
		{"within the window", node(2*time.Hour, closed), report.ExpiryIgnoresBudget},
		{"after the window", node(5*time.Hour, closed), report.BudgetZeroNow},
		{"far off", node(720*time.Hour, window("0", "", 0)), report.BudgetZeroAlways},
		{"a PDB holds the drain", node(2*time.Hour, open).pdb("b"), report.PDBBlocks},
	} {
		if got := c.world.explain(t, "x").Answer.Code; got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestPoolNamesExpiriesInsideAWindow(t *testing.T) {
	w := budgeted(3, window("0", "0 8 * * *", 4*time.Hour))
	for i, age := range []time.Duration{2 * time.Hour, 3 * time.Hour, 5 * time.Hour} {
		w.Claims[i].Spec.ExpireAfter = karpenter.NillableDuration{Duration: age, Set: true, Text: age.String()}
	}
	result, _ := w.read(t).Budgets("a")
	checkDetails(t, codesOf(result.Findings, report.BudgetZeroNow), values("2", "10:00 UTC"), details{})
	bundletest.CheckWording(t, codesOf(result.Findings, report.BudgetZeroNow), bundletest.InSummary)
}
