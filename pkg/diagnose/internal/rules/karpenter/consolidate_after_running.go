package karpenter

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { nodeRule(consolidateAfterRunning, report.ConsolidateAfterRunning) }

// consolidateAfterRunning: the node has been quiet for less than
// consolidateAfter (Karpenter 1.14,
// pkg/controllers/nodeclaim/disruption/consolidation.go). The condition
// Consolidatable, which is what Karpenter's methods go by, is set aside the
// clock where it is there.
func consolidateAfterRunning(n *nodeCase) []check.Finding {
	if n.pool == nil || !n.State.Managed() || n.isLeaving() {
		return nil
	}
	claim, pool := n.State.NodeClaim, n.pool.Object
	timer := disruption.TimerOf(pool, claim, n.At)
	if timer.Start.IsZero() {
		return nil // off, or by a time that nobody wrote down
	}
	if churn := n.timerChurn(); churn != nil {
		return []check.Finding{n.timerKeepsRestarting(churn)}
	}
	condition := claim.Condition(karpenter.ConditionConsolidatable)
	if timer.State != disruption.TimerRunning {
		n.lateCondition(timer, condition)
		return nil
	}
	after := pool.Disruption().ConsolidateAfter
	start, because := n.timerStart(timer)
	confidence := report.Proven
	contradicts := ""
	if condition != nil && condition.Status == metav1.ConditionTrue {
		e := n.claimField("status.conditions[Consolidatable]", "True", "set after the evaluated time")
		if !condition.LastTransitionTime.After(n.At) {
			confidence = report.Likely
			contradicts = "; its Consolidatable condition is still True, and Karpenter follows the condition until it is removed"
			e.Means = "contradicts the timer: Karpenter has not reconciled the NodeClaim yet, or consolidateAfter was raised"
		}
		e.At = condition.LastTransitionTime
		because = append(because, e)
	}
	f := check.NewFinding(report.ConsolidateAfterRunning, confidence, n.Subject(),
		fmt.Sprintf("%s becomes consolidatable at %s, in %s, unless a pod is added or removed first: consolidateAfter is %s, and %s at %s%s.",
			n.Title(), check.UTC(timer.Ends), check.FormatDuration(timer.Remaining(n.At)), after.Text, start, check.UTC(timer.Start), contradicts),
		append([]report.Evidence{n.pool.Field("spec.disruption.consolidateAfter", after.Text, "how long a node must go without a pod being added or removed")}, because...)...)
	f.Arithmetic = fmt.Sprintf("%s + %s = %s; %s - %s = %s of %s passed", check.UTC(timer.Start), after.Text, check.UTC(timer.Ends), check.UTC(n.At), check.UTC(timer.Start), check.FormatDuration(n.At.Sub(timer.Start)), after.Text)
	if e, ok := n.resetByDebugPod(); ok {
		f.Reason, f.Because = "DebugPod", append(f.Because, n.EventEvidence(e, "a debug pod of this plugin was on the node at lastPodEventTime"))
		f.Figures = []report.Figure{report.FigureCause.Row("The debug pod of an earlier kubectl noderes run restarted the timer.")}
		f.Remedies = []check.Remedy{{Summary: "Look at this node with --access=api, which starts no pod and lets the timer elapse.", Steps: change.ExplainNode(n.State.Name()).Flags("--access=api")}}
	} else {
		n.busyPool(&f)
		restarts := report.Figure{Name: "timer", Label: screen.Detail, Text: "the timer restarts whenever a pod is added to or removed from the node"}
		if len(f.Remedies) == 0 {
			restarts = report.Figure{Name: "next", Label: screen.Detail, Prefix: "next: ", Text: "wait; adding or removing a pod on the node restarts the timer", Wide: true}
		}
		f.Figures = append(f.Figures, restarts)
	}
	longer := "at least " + check.FormatDuration(timer.Remaining(n.At)) + " left"
	if timer.Remaining(n.At) >= time.Hour {
		longer = "not before " + n.Clock(timer.Ends)
	}
	f.Headline = fmt.Sprintf("only %s of consolidateAfter (%s) has elapsed; %s", check.FormatDuration(n.At.Sub(timer.Start)), check.FormatDuration(after.Duration), longer)
	return []check.Finding{f}
}

// resetByDebugPod is an event of the plugin's own debug pod that matches the node's last pod event, unless another pod does.
// The pod is gone by now, but the kubelet's events outlive it.
func (n *nodeCase) resetByDebugPod() (corev1.Event, bool) {
	const life = 2 * time.Minute // from its start to its deletion
	recorded := n.State.NodeClaim.Status.LastPodEventTime.Time
	if _, other := recordedEvent(n.podEvents(), recorded); other || recorded.IsZero() {
		return corev1.Event{}, false
	}
	for _, e := range n.indexPodEvents().debugged[n.State.Name()] {
		if after := recorded.Sub(facts.LastSeen(e)); after > -10*time.Second && after < life {
			return e, true
		}
	}
	return corev1.Event{}, false
}

// timerStart is what the clock counts from, in words.
func (n *nodeCase) timerStart(timer disruption.Timer) (string, []report.Evidence) {
	claim := n.State.NodeClaim
	if !timer.LastPodEvent {
		e := n.claimField("status.conditions[Initialized]", "True", "no pod event is recorded, so the timer starts here")
		e.At = claim.Condition(karpenter.ConditionInitialized).LastTransitionTime
		return "the node was initialized", []report.Evidence{e}
	}
	because := []report.Evidence{n.claimField("status.lastPodEventTime", check.UTC(claim.Status.LastPodEventTime.Time), "when Karpenter last recorded a non-DaemonSet pod being bound, completed or deleted on the node")}
	if n.PodsErr != nil {
		return "the last pod event was", because
	}
	e, ok := recordedEvent(n.podEvents(), claim.Status.LastPodEventTime.Time)
	if !ok {
		return "the last pod event, of a pod that could not be identified, was", because
	}
	by := ""
	if m := maker(e.Pod); m != "" {
		by = " of " + m
	}
	seen := scaledown.PodFieldEvidence(e.Pod, "status", e.What+" at "+check.UTC(e.At), "the pod event that matches lastPodEventTime")
	seen.At = metav1.NewTime(e.At)
	return fmt.Sprintf("pod %s/%s%s %s", e.Pod.Namespace, e.Pod.Name, by, e.What), append(because, seen)
}

// outlivedTimer reports whether a node is so old that its timer would have elapsed without later pod events. The timer of a newer node runs
// in any case, from the arrival of its first pods.
func (p *Pool) outlivedTimer(claim *karpenter.NodeClaim) bool {
	usable := claim.CreationTimestamp
	if claim.IsTrue(karpenter.ConditionInitialized) {
		usable = claim.Condition(karpenter.ConditionInitialized).LastTransitionTime
	}
	settled := usable.Add(passing.PodStart)
	return !claim.Status.LastPodEventTime.IsZero() && p.Cluster.At.Sub(settled) >= p.Object.Disruption().ConsolidateAfter.Duration
}

// busyPool says where no node of the pool is quiet for long enough: then it is not this node's
// pods that came by chance, and waiting does not help.
func (n *nodeCase) busyPool(f *check.Finding) {
	const several = 3
	if !n.pool.outlivedTimer(n.State.NodeClaim) {
		return
	}
	if hasShortTimer(n.pool.Object) { // it runs on every node after any rollout or scale-in
		return
	}
	reset := 0
	for _, other := range n.pool.Members {
		if other.NodeClaim == nil || disruption.TimerOf(n.pool.Object, other.NodeClaim, n.At).State != disruption.TimerRunning {
			return
		}
		if n.pool.outlivedTimer(other.NodeClaim) {
			reset++
		}
	}
	if reset < several || !n.pool.NodesKnown() || n.pool.rolloutResetTimers() {
		return
	}
	nodes := "all " + check.Plural(reset, "node")
	if reset < len(n.pool.Members) {
		nodes = fmt.Sprintf("the %d older nodes", reset)
	}
	f.Figures = append(f.Figures, report.FigureNote.Row(fmt.Sprintf("Pod churn has reset the timer on %s of the NodePool.", nodes)))
	f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("If this continues, shorten consolidateAfter in NodePool %s.", n.pool.Object.Name),
		Cautions: report.Warn(report.CautionSideEffect, "This applies to every node in the NodePool.")}, check.Instead(scaledown.MoveShortLived)}
}

// lateCondition notes that a clock has run out and Karpenter has not said so:
// until it does, no method of it looks at the node.
func (n *nodeCase) lateCondition(timer disruption.Timer, condition *metav1.Condition) {
	captured := n.Snap.Manifest().CapturedAt
	const soon = time.Minute
	if timer.State != disruption.TimerElapsed || condition != nil && condition.Status == metav1.ConditionTrue || captured.Sub(timer.Ends) < soon || !n.At.Equal(captured) {
		return
	}
	n.Gaps.AddText("condition Consolidatable", fmt.Sprintf("absent from NodeClaim %s, although consolidateAfter elapsed at %s", n.State.NodeClaim.Name, check.UTC(timer.Ends)),
		"Karpenter follows the condition: either the bundle omits it, or the controller has not reconciled the NodeClaim since", "collect complete NodeClaims, and check that Karpenter is running")
}
