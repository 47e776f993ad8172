package scaledowntest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func costing(hourly string) func(*corev1.Node, *karpenter.NodeClaim) {
	return func(node *corev1.Node, _ *karpenter.NodeClaim) { node.Labels[scaledown.OwnPriceLabel] = hourly }
}

func oneAtATime(pool *karpenter.NodePool) {
	pool.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "1"}}
}

func TestAPoolHasItsFinalSizeAtEveryMomentAfterARollout(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 1))
		w := newWorld().pool("a", consolidateAfter(time.Minute), oneAtATime)
		sinceRollout := random.IntN(70)
		for i := range 2 + random.IntN(3) {
			name := fmt.Sprint("n", i)
			ago := time.Duration(sinceRollout+random.IntN(20)) * time.Second
			w.node("a", name, costing("0.2"), waiting, recorded(ago))
			for j := range 3 {
				w.pod(name, fmt.Sprint(name, "-", j), cpus("300m"), bound(ago+time.Duration(j)*time.Second))
			}
		}
		r := w.explainPool(t)
		if r.Pool.Settled.Nodes != 1 || forecastOf(t, w).Settled.Nodes != 1 || r.Answer.Action == report.ActionFix || r.Answer.State == "stays" {
			t.Errorf("seed %d: %d nodes remain, and the answer is %+v", seed, r.Pool.Settled.Nodes, r.Answer)
		}
	}
}

func TestOneRolloutIsNoChurnUnderALongTimer(t *testing.T) {
	for kind, want := range map[string]report.Action{"ReplicaSet": report.ActionWait, "Job": report.ActionFix} {
		w := newWorld().pool("a", consolidateAfter(10*time.Minute))
		for _, name := range []string{"x", "y", "z"} {
			w.node("a", name, waiting, recorded(time.Minute)).pod(name, name, bound(time.Minute))
			if kind == "Job" {
				owned("batch/v1", kind)(&w.Pods[len(w.Pods)-1])
			}
		}
		if got := answerAboutPool(t, w); got.Action != want {
			t.Errorf("pods of a %s: %s for %s, want %s", kind, got.Action, got.Code, want)
		}
	}
}

// A pod arrived on node y a minute ago. If Karpenter moved it there, the pool is working, and only waits for that node's timer.
func TestTimerThatAConsolidationStartedIsAPause(t *testing.T) {
	for removedAgo, wantBlocked := range map[int]bool{1: false, 30: true} {
		w := newWorld().pool("a", consolidateAfter(5*time.Minute)).lived(0, "", removedAgo, "Underutilized")
		w.node("a", "x").pod("x", "stays")
		w.node("a", "y", waiting, recorded(time.Minute)).pod("y", "old").pod("y", "moved", bound(time.Minute))
		got := answerAboutPool(t, w)
		if isBlocked := strings.Contains(got.Title, "blocked"); got.Action != report.ActionWait || isBlocked != wantBlocked {
			t.Errorf("a node left %d minutes ago: %s, %s for %s", removedAgo, got.Title, got.Action, got.Code)
		}
	}
}

func TestAStepWaitsForAnEarlierMoveOnlyWithATimer(t *testing.T) {
	for _, timer := range []time.Duration{0, 15 * time.Minute} {
		w := newWorld().pool("a", consolidateAfter(timer), oneAtATime)
		for _, name := range []string{"x", "y", "z"} {
			w.node("a", name).pod(name, name)
		}
		if steps := forecastOf(t, w).Forecast; len(steps) != 2 || steps[0].AfterMove || steps[1].AfterMove != (timer > 0) {
			t.Errorf("consolidateAfter %s: %+v", timer, steps)
		}
	}
}

func TestThePartsOfPoolsAddUpToTheirStep(t *testing.T) {
	w := newWorld().pool("a").pool("b").node("a", "x", costing("0.25")).node("b", "y", costing("0.5"))
	whole := forecastOf(t, w).Forecast[0]
	own := w.explainPool(t).Pool.Forecast[0]
	if *whole.HourlySaving != 0.75 || *own.HourlySaving != 0.25 || len(own.Nodes) != 1 {
		t.Errorf("the step is %+v, and the part of pool a %+v", whole, own)
	}
}

// replacedPool has full nodes, each of which took the place of one that left for the reason.
func replacedPool(nodes int, reason string) *world {
	w := newWorld().pool("a", oneAtATime)
	for i := range nodes {
		name := fmt.Sprint("new", i)
		w.lived(0, "", 30-5*i, reason).node("a", name, launchedAgo(minutes(30-5*i))).pod(name, name, cpus("3"))
	}
	return w
}

func TestADriftLeadsUntilItIsOver(t *testing.T) {
	const size = 4
	drifted := with(karpenter.ConditionDrifted, "True", "SecurityGroupDrift", "", minutes(35))
	for done := range size {
		for _, inProgress := range []bool{false, true} {
			w := replacedPool(done, "Drifted")
			for i := done; i < size; i++ {
				name := fmt.Sprint("old", i)
				w.node("a", name, drifted, costing("0.5")).pod(name, name, cpus("3"))
			}
			if inProgress {
				with(karpenter.ConditionDisruptionReason, "True", "Drifted", "", 10*time.Second)(nil, &w.Claims[done])
				w.Nodes[done].Spec.Taints = []corev1.Taint{{Key: karpenter.DisruptedTaint, Effect: corev1.TaintEffectNoSchedule}}
				w.node("a", "next", launchedAgo(10*time.Second), costing("0.25"), uninitialized)
			}
			r := w.explainPool(t)
			if answer := r.Answer; answer.Title != "Drifting" || answer.Action != report.ActionWait || len(answer.Fix.Instead) != 1 || r.Pool.Settled.Nodes != size {
				t.Errorf("%d replaced, in progress %t: %+v with %+v", done, inProgress, answer, answer.Fix)
			}
			if len(r.Pool.Departures) != size {
				t.Fatalf("%d replaced: the account is %+v", done, r.Pool.Departures)
			}
			if next := r.Pool.Departures[done]; inProgress && (next.Stage != report.StageLeaving || len(next.Replacements) != 1 || *next.HourlySaving != 0.25) {
				t.Errorf("%d replaced: the next is %+v", done, next)
			}
		}
	}
}

func TestAFinishedReplacementNamesItsSetting(t *testing.T) {
	expired := replacedPool(2, "Drained")
	expiring(8 * time.Hour)(&expired.Pools[0])
	for setting, w := range map[string]*world{"budget": replacedPool(4, "Drifted"), "consolidateAfter": replacedPool(2, "Underutilized"), "expireAfter": expired} {
		r := w.explainPool(t)
		noteData(t, r.Findings, report.NodesReplaced)
		answer := r.Answer
		if answer.Code != report.NodesReplaced || answer.Action != report.ActionOK || len(answer.Fix.Edits) > 0 || !strings.Contains(answer.Fix.Instead[0], setting) {
			t.Errorf("want an OK that names %s, got %+v with %+v", setting, answer, answer.Fix)
		}
	}
}

func TestAScaleDownOrASingleNodeIsNoWave(t *testing.T) {
	scaledDown := steady(2).lived(0, "", 9, "Underutilized").lived(0, "", 8, "Underutilized")
	for _, w := range []*world{scaledDown, replacedPool(1, "Drifted").node("a", "x").node("a", "y")} {
		findings := w.explainPool(t).Findings
		noteData(t, findings, report.NodesReplaced)
		if found := codesOf(findings, report.NodesReplaced); len(found) > 0 {
			t.Errorf("%+v", found)
		}
	}
}

func TestThePoolAndThePodAgreeAboutALimit(t *testing.T) {
	const tooSmall = "Failed to schedule pod, no instance type has enough resources, requirements=x"
	for _, limit := range []int{8, 10, 11, 12, 100} {
		for _, request := range []int{3, 5} {
			for _, reason := range []string{"FailedScheduling", "Nominated"} {
				w := steady(2, func(pool *karpenter.NodePool) {
					pool.Spec.Limits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(fmt.Sprint(limit))}
					pool.Status.Resources = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("8")}
				})
				w.pod("", "late", cpus(fmt.Sprint(request)), func(pod *corev1.Pod) {
					pod.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse,
						Reason: corev1.PodReasonUnschedulable, Message: "0/2 nodes are available: 2 Insufficient cpu.", LastTransitionTime: pod.CreationTimestamp}}}
				}).event("Pod", "late", reason, tooSmall, time.Minute)
				w.Events[0].Namespace = "shop"
				w.Events[0].InvolvedObject.Namespace = "shop"
				held := limit < 12 && request == 3 && reason == "FailedScheduling"
				ofPool := answerAboutPool(t, w)
				ofPod := must[report.Report](t)(diagnose.Pod(w.open(t), "shop", "late", diagnose.Options{})).Answer
				if (ofPool.Reason == scaledown.ReasonPodsPending && raisesLimitTo12(ofPool)) != held || raisesLimitTo12(ofPod) != held {
					t.Errorf("limit %d, request %d, %s: the pool has %+v, and the pod %+v", limit, request, reason, ofPool.Fix, ofPod.Fix)
				}
			}
		}
	}
}

func raisesLimitTo12(answer *report.Answer) bool {
	return answer.Fix != nil && len(answer.Fix.Edits) == 1 && string(answer.Fix.Edits[0].Patch) == `{"spec":{"limits":{"cpu":"12"}}}`
}

func TestADeliberateConstraintStaysOKWithAnAlternative(t *testing.T) {
	w := newWorld().pool("a")
	for _, name := range []string{"x", "y", "z"} {
		w.node("a", name).event("Node", name, "Unconsolidatable", noCheaper, time.Minute).pod(name, name, func(pod *corev1.Pod) {
			pod.Spec.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: 80, HostPort: 80}}
		})
	}
	for _, answer := range []*report.Answer{answerAboutPool(t, w), w.explain(t, "x").Answer} {
		if answer.Action != report.ActionOK || len(answer.Fix.Instead) != 1 || !strings.Contains(answer.Fix.Instead[0], "hostPort") {
			t.Errorf("%+v with %+v", answer, answer.Fix)
		}
	}
}
