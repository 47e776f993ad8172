package scaledowntest

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// twoSizes has two nodes whose pods cannot share one, and a cheaper instance type with 2 CPUs.
func twoSizes(request string, edit ...func(*karpenter.NodePool)) *world {
	sized := func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Labels[corev1.LabelInstanceTypeStable] = "m5.xlarge" }
	w := newWorld().pool("a", edit...).node("a", "x", sized).node("a", "y", sized).pod("x", "p", cpus(request)).pod("y", "q", cpus("3800m"), func(p *corev1.Pod) { p.Labels = nil })
	w.files[scaledown.MetricsFile] = `karpenter_cloudprovider_instance_type_offering_price_estimate{instance_type="m5.xlarge",zone="zone-a",capacity_type="on-demand"} 0.2
karpenter_cloudprovider_instance_type_offering_price_estimate{instance_type="m5.large",zone="zone-a",capacity_type="on-demand"} 0.1
`
	return w
}

func TestBlockerLeadsOnlyIfItsFixFreesTheNode(t *testing.T) {
	freed := twoSizes("1").pdb("b", atMost(0)).explain(t, "x")
	if c := freed.Answer.Fix.Check; freed.Answer.Code != report.PDBBlocks || !slices.Equal(c.Frees, []string{"x"}) || *c.HourlySaving != 0.1 || freed.Consolidation.Replacement != "m5.large" {
		t.Errorf("a pod that fits a cheaper type: %+v, %+v", c, freed.Consolidation)
	}
	needed := twoSizes("3").pdb("b", atMost(0)).explain(t, "x")
	if v := needed.Consolidation; needed.Answer.Code != report.NoCheaperReplacement || len(needed.Answer.Fix.Edits) > 0 || v.Verdict != report.FateBlocked || v.Unblocked != report.FateNeeded || v.NeededBy != "shop/p" {
		t.Errorf("a pod that fits none: %+v, %+v", needed.Answer, v)
	}
}

func TestRequirementExcludesCheaperTypes(t *testing.T) {
	w := twoSizes("1", func(p *karpenter.NodePool) {
		p.Spec.Template.Spec.Requirements = []karpenter.Requirement{{Key: "karpenter.k8s.aws/instance-cpu", Operator: corev1.NodeSelectorOpGt, Values: []string{"3"}}}
	})
	a := w.explain(t, "x").Answer
	if a.Reason != "ExcludedByRequirement" || a.Fix.Check == nil || !slices.Equal(a.Fix.Check.Frees, []string{"x"}) {
		t.Fatalf("%+v, fix %+v", a, a.Fix)
	}
	plan := must[report.Report](t)(diagnose.Plan(w.open(t), diagnose.PlanOptions{}, diagnose.Options{})).Plan
	if len(plan.Steps) != 1 || !slices.Equal(plan.Steps[0].Edits[0].Patch, a.Fix.Edits[0].Patch) {
		t.Errorf("the plan has the steps %+v", plan.Steps)
	}
}

func TestPoolSummary(t *testing.T) {
	w := twoSizes("1").pdb("b", atMost(0)).event("NodeClaim", "a-x7k2p", "DisruptionTerminating", "Disrupting NodeClaim: Empty", time.Minute)
	r, err := diagnose.NodePool(w.open(t), "a", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if p := r.Pool; p.Now.Nodes != 2 || *p.Settled.HourlyCost != 0.4 || len(p.Causes) != 2 || p.Causes[0].Code != report.PDBBlocks || p.Removed["Empty"] != 1 {
		t.Errorf("%+v", p)
	}
	if a := r.Answer; a.Subject != "NodePool a" || a.Code != report.PDBBlocks || *a.Fix.Check.HourlySaving != 0.1 {
		t.Errorf("%+v, check %+v", a, a.Fix.Check)
	}
}

func TestDebugPodRestartedTheTimer(t *testing.T) {
	w := newWorld().pool("a").node("a", "x", quietFor(10*time.Second)).event("Pod", "noderes-x-abc", "Killing", "Stopping container reader", 11*time.Second)
	w.Events[0].InvolvedObject.FieldPath = "spec.containers{reader}"
	w.Events[0].Source.Host = "x"
	if a := w.explain(t, "x").Answer; a.Code != report.ConsolidateAfterRunning || a.Reason != "DebugPod" {
		t.Errorf("%+v", a)
	}
}

func TestNodeThatKeepsBeingNominated(t *testing.T) {
	w := newWorld().pool("a").node("a", "x").event("Node", "x", "DisruptionBlocked", "Node is nominated for a pending pod", time.Minute)
	w.Events[0].Count = 20
	w.Events[0].FirstTimestamp = metav1.NewTime(now.Add(-time.Hour))
	if a := w.explain(t, "x").Answer; a.Reason != "RepeatedlyNominated" {
		t.Errorf("%+v", a)
	}
}

func TestBudgetsThatDoNotDoWhatTheyLookLike(t *testing.T) {
	result, _ := budgeted(5, window("0", "", 0), window("10%", "0 22 * * *", 4*time.Hour)).read(t).Budgets("a")
	if found := codesOf(result.Findings, report.BudgetInert); len(found) != 1 || len(found[0].Remedies[0].Edits) != 1 || !slices.Contains(found[0].Explains, report.BudgetZeroAlways) {
		t.Errorf("a window under a budget of 0: %+v", found)
	}
	w := newWorld()
	w.Pools = nil
	w.files["cluster/nodepools.karpenter.sh.json"] = `{"kind":"List","items":[{"metadata":{"name":"a"},"spec":{"disruption":{"consolidateAfter":"0s","budgets":[{"schedule":"0 8 * * *","duration":"8h"}]}}}]}`
	result, _ = w.read(t).Budgets("a")
	if found := codesOf(result.Findings, report.BudgetInert); len(found) != 1 || found[0].Reason != "NodesOmitted" {
		t.Errorf("a window without nodes: %v", spelled(result.Findings))
	}
}
