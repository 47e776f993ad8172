package lifecycle

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

func init() {
	podRule(forUnusualWaits(report.PodUnschedulable, podUnschedulable), report.PodUnschedulable)
}

// schedulingWaits returns the wait of a pod that is not scheduled, with the scheduler's message.
func schedulingWaits(pod *facts.Pod) []Wait {
	for _, cond := range pod.Object.Status.Conditions {
		if cond.Type != corev1.PodScheduled || cond.Status == corev1.ConditionTrue {
			continue
		}
		return waitsOfScheduledCondition(pod, cond)
	}
	if w := schedulingWaitsFromEvents(pod); len(w) > 0 {
		return w
	}
	return noSchedulerWaits(pod)
}

// waitsOfScheduledCondition returns the wait that a PodScheduled condition other than True describes: for a scheduling gate, or for a
// node. The usual duration is longer if a new node is expected and can help. It returns nil if the scheduler gave no message.
func waitsOfScheduledCondition(pod *facts.Pod, cond corev1.PodCondition) []Wait {
	w := Wait{Code: report.PodUnschedulable, since: cond.LastTransitionTime.Time, usualDuration: passing.Scheduling,
		because: []report.Evidence{pod.PodField("status.conditions[PodScheduled]", cond.Reason, cond.Message)}}
	if w.since.IsZero() {
		w.since = pod.Object.CreationTimestamp.Time
	}
	if gates := pod.Object.Spec.SchedulingGates; cond.Reason == corev1.PodReasonSchedulingGated && len(gates) > 0 {
		w.Code = ""
		w.cause = corev1.PodReasonSchedulingGated
		w.message, w.remedy = explainSchedulingGate(pod, gates[0].Name)
		return []Wait{w}
	}
	if cond.Message == "" {
		return nil
	}
	// What follows the first sentence is about preemption.
	first, _, _ := strings.Cut(cond.Message, ". ")
	w.originalMessage = strings.TrimSuffix(first, ".")
	w.message = withTaintNames(pod, w.originalMessage)
	if event, nodeExpected := lastAutoscalerEvent(pod); nodeExpected && !lacksClaim(w.message) && !launchedInOtherZone(pod, event) {
		w.usualDuration = passing.NewNode
		if event != nil {
			w.because = append(w.because, facts.EventEvidence(*event, "a new node was expected"))
			w.scaleUpMessage = check.Clip(event.Message)
		} else if claim := poolWaitOf(pod).Starting; claim != nil {
			w.scaleUpMessage = "NodeClaim " + claim.Name + " is starting"
			w.because = append(w.because, report.Evidence{Source: "api:nodeclaims.karpenter.sh/" + claim.Name, Field: "metadata.creationTimestamp",
				Value: check.UTC(claim.CreationTimestamp.Time), Means: "it is starting and has room for the pod; Karpenter drops Nominated events in a large scale-up"})
		}
	}
	return []Wait{w}
}

// lacksClaim reports whether the pod waits for a PVC, which no new node provides.
func lacksClaim(message string) bool {
	fs := parseFailures(message)
	return fs.leadsWith(unboundPVC, pvcNotFound, "PVCBeingDeleted", "EphemeralPVCNotCreated", "PersistentVolumeNotFound") && fs.list[0].rank == rankPod
}

// schedulingWaitsFromEvents quotes the scheduler's event if the pod's status has no PodScheduled condition, as up to Kubernetes 1.2 and
// with schedulers that set none.
func schedulingWaitsFromEvents(pod *facts.Pod) []Wait {
	events := slices.DeleteFunc(pod.PodEvents("FailedScheduling", "failedScheduling"), func(e corev1.Event) bool { return trace.IsFromKarpenter(&e) })
	if len(events) == 0 || pod.Object.Spec.NodeName != "" {
		return nil
	}
	last := events[len(events)-1]
	first, _, _ := strings.Cut(last.Message, ". ")
	reasons := strings.TrimSuffix(first, ".")
	return []Wait{{Code: report.PodUnschedulable, since: pod.Object.CreationTimestamp.Time, usualDuration: passing.Scheduling, message: withTaintNames(pod, reasons), originalMessage: reasons,
		because: []report.Evidence{facts.EventEvidence(last, "the scheduler's last word")}}}
}

func podUnschedulable(pod *facts.Pod, w Wait) check.Finding {
	if w.cause == notScheduled {
		return noSchedulerFinding(pod, w)
	}
	if next := rollout.SuccessionOf(pod); next != nil {
		return w.supersededFinding(pod, w.Code, next)
	}
	return withIdleRequests(pod, w, podUnschedulableAs(pod, w, w.Code))
}

func podUnschedulableAs(pod *facts.Pod, w Wait, code report.Code) check.Finding {
	fs := failuresOf(pod, w.message)
	if e, ok := explainPools(pod); ok && needsNewNode(pod, w, fs) {
		return w.finding(pod, code, withRoomOfOldPods(pod, w, e))
	}
	scaleUp := scaleUpStatusOf(pod, w, fs)
	e, remedies := whyUnschedulable(pod, w, fs, scaleUp)
	if dependsOnUnreadPools(pod) && needsNewNode(pod, w, fs) && !lacksClaim(w.message) {
		e, _ = whyUnschedulable(pod, w, fs, scaleUpStatus{})
		e = withUnreadPools(e)
		remedies = nil
	}
	e.confidence = cmp.Or(e.confidence, scaleUp.confidence)
	if scaleUp.message != "" {
		e.figures = slices.Insert(e.figures, 0, report.Figure{Name: "nodes", Label: screen.Nodes, Text: check.Truncate(scaleUp.message, maxReasonLength/2)})
	}
	e.because = slices.Concat(scaleUp.because, e.because)
	f := w.finding(pod, code, e)
	if len(remedies) > 0 {
		f.Remedies = remedies
	}
	return f
}

// needsNewNode reports whether the pod's NodePools decide its wait, because no other cause comes first.
func needsNewNode(pod *facts.Pod, w Wait, fs filterFailures) bool {
	_, isPreempting := preemptionInProgress(pod)
	_, isInOtherZone := newNodeInOtherZone(pod)
	if isAboutPod(fs) || isPreempting || isInOtherZone || shortfallOf(pod) != nil {
		return false
	}
	return !explainCapacity(pod, w.message).fits
}

// withRoomOfOldPods adds the fix that needs no new node. It leads, unless a command raises the limit that stops the NodePool.
func withRoomOfOldPods(pod *facts.Pod, w Wait, e explanation) explanation {
	room := roomOfOldPods(pod, w)
	if room == nil {
		return e
	}
	if scaledown.LimitHoldOn(pod.Snap, pod.Object, pod.At) != nil && len(e.remedy.Steps.Edits()) > 0 {
		e.alternatives = append(e.alternatives, *room)
		return e
	}
	e.alternatives = append(e.alternatives, e.remedy)
	e.remedy = *room
	e.shortFix = room.Short
	return e
}

// isAboutPod reports whether the scheduler rejects the pod before it tries any node. Karpenter ignores such a pod.
func isAboutPod(fs filterFailures) bool {
	return len(fs.list) > 0 && fs.list[0].rank == rankPod && fs.totalNodes > 0
}

// whyUnschedulable explains why the scheduler finds no node. It also returns specific fixes, if the nodes or the autoscaler suggest any,
// which replace the explanation's generic fix.
func whyUnschedulable(pod *facts.Pod, w Wait, fs filterFailures, scaleUp scaleUpStatus) (explanation, []check.Remedy) {
	if e, ok := newNodeInOtherZone(pod); ok { // whatever capacity the other nodes have
		return e.withIdentity("NewNodeInWrongZone", "", "select the volume's zone"), nil
	}
	if e, ok := preemptionInProgress(pod); ok {
		return e.withIdentity("WaitingForPreemption", "", "wait for the preemption"), nil
	}
	e, remedies := explainWithCapacity(pod, w, fs, scaleUp)
	if room := roomOfOldPods(pod, w); room != nil {
		remedies = append([]check.Remedy{*room}, remedies...)
		e.shortFix = room.Short
	}
	if selects := selectedLabels(pod); selects != "" && len(remedies) == 0 && fs.leadsWith(nodeAffinityMismatch) {
		e.key = selects
		e.figures = append(e.figures, report.Figure{Name: "selector", Label: screen.Detail, Prefix: "selector: ", Text: check.Truncate(selects, maxReasonLength/2)})
	}
	if scaleUp.remedy.Summary != "" {
		if poolWaitOf(pod).Event != nil && fs.leadsWith(nodeAffinityMismatch) {
			remedies = nil // they go by the labels of present nodes, and a NodePool may have none
		}
		remedies = append([]check.Remedy{scaleUp.remedy}, remedies...)
		e.shortFix = cmp.Or(scaleUp.shortFix, "check the autoscaler")
		return e, remedies
	}
	return withRemainingObstacle(pod, fs, e, remedies)
}

// withRemainingObstacle adds what would still reject the pod after the first fix.
func withRemainingObstacle(pod *facts.Pod, fs filterFailures, e explanation, remedies []check.Remedy) (explanation, []check.Remedy) {
	row, found := remainingObstacle(pod, fs, e)
	if !found {
		return e, remedies
	}
	e.figures = slices.Insert(e.figures, 0, row)
	if len(remedies) == 0 {
		remedies = e.fixes()
	}
	remedies[0].Summary += " That alone is not enough."
	return e, remedies
}

// roomOfOldPods returns the fix for a pod that lacks only the resources of its workload's old pods, or nil.
func roomOfOldPods(pod *facts.Pod, w Wait) *check.Remedy {
	if !strings.Contains(w.message, "Insufficient ") {
		return nil
	}
	return fix.MakeRoomFor(pod)
}

// waitsForOldPods reports whether a rollout hangs: its new pod needs the place of an old one, and nothing else is about to make room.
func waitsForOldPods(pod *facts.Pod, w Wait) bool {
	if roomOfOldPods(pod, w) == nil || autoscalerMayAddNode(pod) {
		return false
	}
	for other := range facts.SchedulerView(pod.Snap).Pods {
		if other.DeletionTimestamp != nil {
			return false
		}
	}
	return true
}

// explainWithCapacity explains the scheduler's reasons with what the nodes' capacity and the API objects show. It also returns the specific
// fixes, with those from the objects first.
func explainWithCapacity(pod *facts.Pod, w Wait, fs filterFailures, scaleUp scaleUpStatus) (explanation, []check.Remedy) {
	e := fs.explain(pod)
	capacity := explainCapacity(pod, w.message)
	e.headline = cmp.Or(capacity.headline, e.headline)
	e.figures = capacity.figures
	e.because = capacity.because
	remedies := capacity.remedies
	if capacity.fits { // the nodes' own figures contradict the scheduler
		e = e.withIdentity("FitsNow", "", "wait for the retry")
		e.confidence = report.Likely
		e.headline = "the scheduler found no node, but one has enough capacity now"
		return e, remedies
	}
	e, detailFixes := fs.withObjectDetails(pod, e)
	remedies = append(detailFixes, remedies...)
	if capacity.neverFits != "" && len(detailFixes) == 0 && !facts.IsExtendedResource(capacity.neverFits) {
		e = e.withIdentity(facts.ExceedsAllocatable, string(capacity.neverFits), "add a larger node")
	}
	if brief := fs.shortCause(scaleUp); brief != "" && scaleUp.headline != "" {
		e.headline = brief + ", and " + scaleUp.headline
	}
	return e, remedies
}

// selectedLabels are the labels that the pod requires of its node, or only their keys if it has alternatives.
func selectedLabels(pod *facts.Pod) string {
	var texts []string
	for _, label := range podfit.RequiredLabels(pod.Object) {
		texts = append(texts, label.String())
	}
	if len(texts) == 0 {
		texts = selectorKeys(pod.Object)
	}
	return strings.Join(texts, ", ")
}
