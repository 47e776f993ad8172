package scaledowntest

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

func must[T any](t *testing.T) func(T, error) T {
	return func(value T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func targets(edits []change.Edit) (out []string) {
	for _, e := range edits {
		out = append(out, e.String())
	}
	return out
}

// The fix for a node lifts all its blockers. The plan has the same edit for each, with the same warnings.
func TestExplainAndPlanAgree(t *testing.T) {
	for _, c := range []struct {
		bundle, node, target string
		risk                 report.Risk
		warnings             []report.CautionKind
		command              bool
	}{
		{"pdb-min-available", "general-12", "Deployment shop/checkout", report.PodsMove, nil, true},
		{"helm-label", "general-02", "Deployment chat/sessions", report.Protection, []report.CautionKind{report.CautionReverted, report.CautionRestart, report.CautionPrecondition}, false},
	} {
		t.Run(c.bundle, func(t *testing.T) {
			s := must[*snapshot.Snapshot](t)(snapshot.Open("testdata/" + c.bundle + ".tar.gz"))
			fix := must[report.Report](t)(diagnose.Node(s, c.node, diagnose.Options{})).Answer.Fix
			steps := must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})).Plan.Steps
			for _, target := range []string{c.target, "NodePool general"} {
				i := slices.IndexFunc(steps, func(step report.PlanStep) bool { return slices.Equal(targets(step.Edits), []string{target}) })
				k := slices.Index(targets(fix.Edits), target)
				if i < 0 || k < 0 || !reflect.DeepEqual(steps[i].Edits[0], fix.Edits[k]) {
					t.Fatalf("%s: explain has %+v, plan %+v", target, fix.Edits, steps)
				}
				step := steps[i]
				var kinds []report.CautionKind
				for _, warning := range step.Warnings.Essential() {
					kinds = append(kinds, warning.Kind)
					if !slices.Contains(fix.Cautions, warning) {
						t.Errorf("only plan warns: %s", warning.Text)
					}
				}
				if target == c.target && (step.Risk != c.risk || !slices.Equal(kinds, c.warnings) || (step.Command != "") != c.command || (fix.YAML == "") != c.command) {
					t.Errorf("plan has %+v, explain %+v", step, fix)
				}
				if !strings.Contains(fix.Command, step.Command) {
					t.Errorf("explain lacks the command %s", step.Command)
				}
			}
		})
	}
}

func TestPoolFixIsTheFirstStep(t *testing.T) {
	for bundle, pools := range map[string][]string{
		"testdata/pdb-min-available.tar.gz":                              {"general", "batch", "data"},
		cases.Path(t, "scale-down/two-spot-nodes-are-not-merged/bundle"): {"default"},
	} {
		s := must[*snapshot.Snapshot](t)(snapshot.Open(bundle))
		for _, pool := range pools {
			fix := must[report.Report](t)(diagnose.NodePool(s, pool, diagnose.Options{})).Answer.Fix
			step := must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{NodePools: []string{pool}}, diagnose.Options{})).Plan.Steps[0]
			if fix == nil || !reflect.DeepEqual(fix.Edits, step.Edits) || fix.Risk != step.Risk || !slices.Equal(fix.Cautions, step.Warnings.Essential()) ||
				!reflect.DeepEqual(fix.Check.HourlySaving, step.Saves.HourlyCost) {
				t.Errorf("%s:\nexplain %+v\nplan    %+v", pool, fix, step)
			}
		}
	}
}

// withRoom adds a node that takes the pods of node x.
func withRoom(w *world) *world {
	return w.node("a", "y").pod("y", "other", small, func(p *corev1.Pod) { p.Labels = nil })
}

func TestManagedObjectsGetNoCommand(t *testing.T) {
	helm := map[string]string{"app.kubernetes.io/managed-by": "Helm"}
	argo := map[string]string{"argocd.argoproj.io/instance": "shop"}
	operator := []metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: "Shop", Name: "main", Controller: new(true)}}
	annotated := func() *world {
		return one(protected("true"), ofDeployment).withTemplate(map[string]string{karpenter.DoNotDisruptAnnotation: "true"})
	}
	for _, c := range []struct {
		name         string
		world        *world
		target, yaml string
	}{
		{"a template of Helm", altered(annotated(), func(w *world) { w.Deployments[0].Labels = helm }), "Deployment shop/web", "karpenter.sh/do-not-disrupt: null"},
		{"a template of an operator", altered(annotated(), func(w *world) { w.Deployments[0].OwnerReferences = operator }), "Deployment shop/web", "karpenter.sh/do-not-disrupt: null"},
		{"a pod of an operator", one(protected("true"), owned("example.com/v1", "Shop")), "Pod shop/p", "karpenter.sh/do-not-disrupt: null"},
		{"replicas in Git", altered(one(ofDeployment).withTemplate(nil).pdb("b"), func(w *world) { w.Deployments[0].Labels = argo }), "Deployment shop/web", "replicas: 4"},
		{"a PDB of Helm", altered(one().pdb("b", atMost(0)), func(w *world) { w.PDBs[0].Labels = helm }), "PodDisruptionBudget shop/b", "maxUnavailable: 1"},
		{"a NodePool in Git", altered(one().edit(never), func(w *world) { w.Pools[0].Labels = argo }), "NodePool a", "consolidateAfter: 5m"},
		{"its budgets", altered(one().edit(Spec(window("0", "", 0))), func(w *world) { w.Pools[0].Labels = argo }), "NodePool a", "nodes: 10%"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fix := withRoom(c.world).explain(t, "x").Answer.Fix
			if fix.Command != "" || !slices.Equal(targets(fix.Edits), []string{c.target}) || !strings.Contains(fix.YAML, c.yaml) || !fix.Cautions.Has(report.CautionReverted) ||
				!slices.Equal(fix.Check.Frees, []string{"x"}) || fix.Undo == nil || fix.Undo.Command != "" {
				t.Errorf("%+v, %+v", fix, fix.Check)
			}
		})
	}
}

func TestStatefulWorkloadIsNotScaledFirst(t *testing.T) {
	fix := withRoom(one(owned("apps/v1", "StatefulSet")).pdb("b")).explain(t, "x").Answer.Fix
	if !slices.Equal(targets(fix.Edits), []string{"PodDisruptionBudget shop/b"}) || fix.Risk != report.WeakerPDB {
		t.Errorf("%+v", fix)
	}
}

func TestFixLeadsOnlyIfItFrees(t *testing.T) {
	job := func(p *corev1.Pod) { p.Labels = nil; owned("batch/v1", "Job")(p) }
	r := withRoom(one().pdb("b", atMost(0)).pod("x", "job", protected("true"), job)).explain(t, "x")
	if len(r.Consolidation.BlockedBy) != 2 || r.Answer.Fix == nil || len(r.Answer.Fix.Edits) > 0 || len(firstFix(t, r.Findings, report.PDBBlocks).Edits) != 1 {
		t.Errorf("%+v, %+v", r.Consolidation, r.Answer.Fix)
	}
}

func TestFixBesideATimerSaysWhenItFrees(t *testing.T) {
	r := altered(withRoom(one().pdb("b", atMost(0))), func(w *world) { quietFor(time.Second)(nil, &w.Claims[0]) }).explain(t, "x")
	c := fixCheck(r)
	blockers := r.Consolidation.BlockedBy
	if len(blockers) != 2 || !slices.Equal(c.Frees, []string{"x"}) || c.From == nil || !c.From.Equal(blockers[1].Until) {
		t.Errorf("%+v, %+v", blockers, c)
	}
}

func TestCordonedNodeThatIsAboutToGo(t *testing.T) {
	r := altered(withRoom(one()), func(w *world) { w.Nodes[0].Spec.Unschedulable = true }).explain(t, "x")
	if r.Answer.Code != report.ProbablyRemovable || len(codesOf(r.Findings, report.NodeCordoned)) != 1 {
		t.Errorf("%+v", r.Answer)
	}
}

// The node is removable alone, but no saving is promised and no blocker is lifted for it.
func TestNodeThatNeedsAnEmptyOne(t *testing.T) {
	r := one().node("a", "e").explain(t, "x")
	if v := r.Consolidation; v.Verdict != report.FateDeleted || v.StaysAfter != "e" || r.Answer.Reason != "NeedsEmptyNode" || r.Answer.Confidence != report.Possible {
		t.Errorf("%+v, %+v", v, r.Answer)
	}
	if fix := one().pdb("b", atMost(0)).node("a", "e").explain(t, "x").Answer.Fix; len(fix.Edits) > 0 {
		t.Errorf("%+v", fix)
	}
}

func TestDriftedNodeThatIsAboutToGo(t *testing.T) {
	drifted := with(karpenter.ConditionDrifted, "True", "AMIDrift", "", time.Minute)
	for name, c := range map[string]struct {
		world *world
		code  report.Code
		fate  report.Fate
	}{
		"a grace period overrides the PDB": {edited(drifted, bounded(time.Hour)).pod("x", "p").pdb("b", atMost(0)), report.DriftQueued, report.FateDeleted},
		"a budget for consolidation":       {edited(drifted).pod("x", "p").edit(Spec(window("0", "", 0, karpenter.Underutilized))), report.DriftQueued, report.FateDeleted},
		"the PDB blocks drift too":         {edited(drifted).pod("x", "p").pdb("b", atMost(0)), report.PDBBlocks, report.FateBlocked},
	} {
		if r := withRoom(c.world).explain(t, "x"); r.Answer.Code != c.code || r.Consolidation.Verdict != c.fate {
			t.Errorf("%s: %+v, %+v", name, r.Answer, r.Consolidation)
		}
	}
}

// The screen of explain has a step for the Helm values. That of plan has no steps, so it names them in a warning.
func TestFixInHelmValuesIsNotSaidToBeReverted(t *testing.T) {
	s := must[*snapshot.Snapshot](t)(snapshot.Open(cases.Path(t, "scale-down/konnectivity-agent-on-every-node/bundle")))
	if fix := must[report.Report](t)(diagnose.NodePool(s, "default", diagnose.Options{})).Answer.Fix; len(fix.Steps) == 0 || fix.Cautions.Has(report.CautionReverted) {
		t.Errorf("explain has %+v", fix)
	}
	steps := must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})).Plan.Steps
	if !slices.ContainsFunc(steps, func(step report.PlanStep) bool { return step.Warnings.Has(report.CautionReverted) }) {
		t.Errorf("plan has %+v", steps)
	}
}
