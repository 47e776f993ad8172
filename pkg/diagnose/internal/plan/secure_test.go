package plan

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The search relaxes the PDB first, which has the lower risk. That step also evicts a pod without a controller.
func TestHarmfulStepGoesLast(t *testing.T) {
	t.Parallel()
	c := newCluster(open, 3).
		pods("StatefulSet", "single", "1", false, 0).pdb("single", "single", 1, 0, "").
		pods("StatefulSet", "annotated", "1", true, 1).
		pods("Job", "job", "1", true, 2).
		add("pods", `{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":"ns","name":"bare"},
			"spec":{"nodeName":"n0","containers":[{"name":"c"}]},"status":{"phase":"Running"}}`)

	plan := mustMake(t, c.read(t), Options{})

	const want = "3; Protection [annotated-1 annotated] 2; Downtime [] 1"
	if got := spell(plan); got != want {
		t.Fatalf("got  %s\nwant %s", got, want)
	}
	if plan.Steps[0].Harm != "" || plan.Steps[1].Harm != report.HarmDeletesPod {
		t.Errorf("the steps have the harms %q and %q", plan.Steps[0].Harm, plan.Steps[1].Harm)
	}
	action, rows := summary{plan: plan}.action()
	if action != report.ActionFix || rows[0].Text != harmlessStepsText(1) {
		t.Errorf("the action is %s, %q; want only the first step", action, rows[0].Text)
	}
}
