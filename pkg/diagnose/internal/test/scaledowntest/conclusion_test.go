package scaledowntest

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestAnswerIsItsLeadFinding(t *testing.T) {
	titles := map[string]bool{}
	for seed := range uint64(6) {
		for _, edit := range []func(*world){func(*world) {}, inBlockingWindow, withWaitingDestinations} {
			w := wasteful(rand.New(rand.NewPCG(seed, 3)), true, 3)
			edit(w)
			s := w.open(t)
			for _, r := range []report.Report{
				must[report.Report](t)(diagnose.Node(s, "n0", diagnose.Options{})),
				must[report.Report](t)(diagnose.NodePool(s, w.Pools[0].Name, diagnose.Options{})),
			} {
				answer := r.Answer
				lead := r.Findings[r.LeadIndex()]
				if answer.Title != lead.Heading() || answer.State != lead.Happened() || answer.Code != lead.Code {
					t.Errorf("seed %d: the answer is %s, %s, %s, and its lead %s, %s, %s", seed, answer.Title, answer.State, answer.Code, lead.Heading(), lead.Happened(), lead.Code)
				}
				titles[answer.Title] = true
			}
		}
	}
	if len(titles) < 3 {
		t.Errorf("the worlds have only the titles %v", titles)
	}
}

func failsValidation(pool *karpenter.NodePool) {
	pool.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "10%"}}
	pool.Status.Conditions = []metav1.Condition{{Type: "Ready", Status: metav1.ConditionFalse, Reason: "UnhealthyDependents", Message: "ValidationSucceeded=False"}}
}

func unschedulableFor(pool string) func(*corev1.Pod) {
	return func(pod *corev1.Pod) {
		pod.Spec.NodeSelector = map[string]string{karpenter.NodePoolLabel: pool}
		pod.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable},
		}}
	}
}

func TestPoolCannotLaunch(t *testing.T) {
	for name, c := range map[string]struct {
		world *world
		want  report.Severity
	}{
		"a pod waits":            {newWorld().pool("a", failsValidation).pool("b").pod("", "web", unschedulableFor("a")), report.Warning},
		"no pod waits":           {newWorld().pool("a", failsValidation).pool("b"), report.Info},
		"a pod of another pool":  {newWorld().pool("a", failsValidation).pool("b").pod("", "web", unschedulableFor("b")), report.Info},
		"another pool is broken": {world: newWorld().pool("a").pool("b", failsValidation).pod("", "web", unschedulableFor("b"))},
	} {
		t.Run(name, func(t *testing.T) {
			r := c.world.explainPool(t)
			var got report.Severity
			if lead := r.Findings[r.LeadIndex()]; lead.Code == report.NodePoolCannotLaunch {
				got = lead.Severity
			}
			if got != c.want {
				t.Errorf("got %q, want %q: %v", got, c.want, spelled(r.Findings))
			}
			noteData(t, r.Findings, report.NodePoolCannotLaunch)
		})
	}
}

// The events of a young pod may not have been read, so it counts unless a node is on its way.
func TestLimitIsTheSameForANodeAndItsPool(t *testing.T) {
	young := func(pod *corev1.Pod) { pod.CreationTimestamp = metav1.NewTime(now.Add(-time.Minute)) }
	w := newWorld().pool("a", func(pool *karpenter.NodePool) {
		pool.Spec.Limits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4")}
		pool.Status.Resources = pool.Spec.Limits
	}).node("a", "n0").pod("n0", "web-0", cpus("3")).pod("", "web-1", cpus("3"), unschedulableFor("a")).pod("", "web-2", cpus("3"), unschedulableFor("a"), young)
	for _, r := range []report.Report{w.explainPool(t), must[report.Report](t)(diagnose.Node(w.open(t), "n0", diagnose.Options{}))} {
		found := codesOf(r.Findings, report.NodePoolLimitReached)
		if len(found) != 1 || !strings.Contains(found[0].Remedies[0].Command, `"cpu":"12"`) {
			t.Errorf("%s: %+v", r.Kind, found)
		}
	}
}

func TestWindowThatWorksAsWrittenIsNoWarning(t *testing.T) {
	w := budgeted(5, window("20%", "", 0), window("0", "30 8 * * *", 4*time.Hour, karpenter.Underutilized))
	r := must[report.Report](t)(diagnose.Budgets(w.open(t), "a", diagnose.Options{}))
	isWarning := func(f report.Finding) bool { return f.Severity != report.Info }
	if r.Answer.Code != report.BudgetZeroNow || r.Answer.Action != report.ActionWait || slices.ContainsFunc(r.Findings, isWarning) {
		t.Errorf("%s, %s: %v", r.Answer.Code, r.Answer.Action, spelled(r.Findings))
	}
}
