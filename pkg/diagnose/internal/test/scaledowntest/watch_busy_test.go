package scaledowntest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify/nodes"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func crashing(age time.Duration) func(*corev1.Pod) {
	return func(pod *corev1.Pod) {
		startingFor(age, corev1.PodRunning)(pod)
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", RestartCount: 6}}
	}
}

func TestMovedPodsThatAreNotReady(t *testing.T) {
	betweenCrashes := func(pod *corev1.Pod) {
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		pod.Status.ContainerStatuses[0].State.Running = &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(now)}
	}
	runningFor := func(age time.Duration) func(*corev1.Pod) {
		return func(pod *corev1.Pod) {
			betweenCrashes(pod)
			pod.Status.ContainerStatuses[0].State.Running.StartedAt = metav1.NewTime(now.Add(-age))
		}
	}
	justUnready := func(pod *corev1.Pod) {
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(now)}}
	}
	healthy := threeThinNodes()
	oneCrashed := threeThinNodes().pod("n0", "web-sick", crashing(time.Hour))
	moved := func(edits ...func(*corev1.Pod)) *world {
		return healthy.withoutNodes("n0").pod("n1", "web-new", edits...)
	}
	for name, c := range map[string]struct {
		before, now *world
		want        report.Reason
	}{
		"within a rollout's time":    {healthy, moved(crashing(minutes(9))), nodes.PodsNotReady},
		"beyond it":                  {healthy, moved(crashing(minutes(11))), nodes.PodsFailing},
		"without a restart":          {healthy, moved(startingFor(minutes(11), corev1.PodRunning)), nodes.PodsFailing},
		"Ready between two crashes":  {healthy, moved(crashing(minutes(11)), betweenCrashes), nodes.PodsFailing},
		"within a cycle of its loop": {healthy, moved(crashing(minutes(14)), runningFor(minutes(2))), nodes.PodsFailing},
		"it crashed only at first":   {healthy, moved(crashing(minutes(11)), runningFor(minutes(5))), nodes.NodesWent},
		"a probe has just failed":    {healthy, moved(startingFor(minutes(11), corev1.PodRunning), justUnready), nodes.PodsNotReady},
		"as many as before":          {oneCrashed, moved(crashing(minutes(11))), nodes.NodesWent},
		"more than before":           {oneCrashed, moved(crashing(minutes(11))).pod("n2", "web-next", crashing(minutes(11))), nodes.PodsFailing},
	} {
		o := diagnose.NodeWatchOptions{Of: watchedSubject("nodepool/a"), Target: "nodes=2"}
		if got := verdictAfter(t, o, c.before.read(t, now.Add(-minutes(15))).Cluster, c.now.read(t).Cluster).Reason; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// The pool loses a node every 10 minutes, and did so last 12 minutes ago.
func TestChurnFixIsJudgedByQuietTime(t *testing.T) {
	for _, reason := range []string{"Underutilized", "Empty"} {
		churning := func(edits ...func(*karpenter.NodePool)) *world { return steady(2, edits...).cycling("", reason) }
		o := watchOf(t, churning().explainPool(t).Answer.Fix.Verify)
		if o.Target != "quiet=30m" {
			t.Errorf("%s: the target is %s", reason, o.Target)
		}
		slowed := churning(after(4 * time.Hour))
		withoutEvents := altered(churning(after(4*time.Hour)), func(w *world) { w.Events = nil })
		relapsed := churning(after(4*time.Hour)).lived(8, "", -2, reason).lived(1, "", -8, reason).node("a", "new")
		for name, c := range map[string]struct {
			start, end *world
			watched    int
			want       report.Reason
		}{
			"without the fix":    {churning(), churning(), 0, nodes.StillKept},
			"soon after the fix": {slowed, slowed, 17, nodes.NotQuietYet},
			"three cycles later": {slowed, slowed, 18, nodes.StayedQuiet},
			"without events":     {withoutEvents, withoutEvents, 18, nodes.NotQuietYet},
			"nodes still leave":  {slowed, relapsed, 9, nodes.StillChurning},
		} {
			if got := verdictAfter(t, o, c.start.read(t).Cluster, c.end.read(t, now.Add(minutes(c.watched))).Cluster).Reason; got != c.want {
				t.Errorf("%s, %s: %s, want %s", reason, name, got, c.want)
			}
		}
	}
}

// Whatever the user's window for drift, a pool that drifts outside it gets the patch of the budgets command.
func TestAdvisedBudgetIsThatOfBudgets(t *testing.T) {
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 2070))
		own := window("10%", fmt.Sprintf("0 %d * * %d", 10+random.IntN(10), random.IntN(7)), time.Duration(1+random.IntN(4))*time.Hour, karpenter.Drifted)
		w := steady(2, Spec(own, window("20%", "", 0, karpenter.Empty, karpenter.Underutilized))).cycling("Drifted", "Drifted")
		lint, _ := w.read(t).Budgets("a")
		want := firstFix(t, lint.Findings, report.BudgetDefaultReplaced).Patch
		for _, f := range w.explainPool(t).Findings {
			if f.Code == report.HighTurnover && f.Remedies[0].Patch == want {
				want = ""
			}
		}
		if want != "" {
			t.Errorf("%s: the fix of the turnover is not %s", *own.Schedule, want)
		}
	}
}
