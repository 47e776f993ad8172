package lifecycle

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(unusual(report.PodUnschedulable, podUnschedulable), report.PodUnschedulable) }

// waitsForNode quotes the scheduler.
func waitsForNode(pod *facts.Pod) []Wait {
	for _, cond := range pod.Object.Status.Conditions {
		if cond.Type != corev1.PodScheduled || cond.Status == corev1.ConditionTrue {
			continue
		}
		w := Wait{Code: report.PodUnschedulable, since: cond.LastTransitionTime.Time, usual: passing.Scheduling,
			because: []report.Evidence{pod.PodField("status.conditions[PodScheduled]", cond.Reason, cond.Message)}}
		if w.since.IsZero() {
			w.since = pod.Object.CreationTimestamp.Time
		}
		if gates := pod.Object.Spec.SchedulingGates; cond.Reason == corev1.PodReasonSchedulingGated && len(gates) > 0 {
			w.Code = ""
			w.cause = corev1.PodReasonSchedulingGated
			w.message, w.remedy = gated(pod, gates[0].Name)
			return []Wait{w}
		}
		if cond.Message == "" {
			return nil
		}
		// What follows the first sentence is about preemption.
		first, _, _ := strings.Cut(cond.Message, ". ")
		w.says = strings.TrimSuffix(first, ".")
		w.message = withTaints(pod, w.says)
		if says, comes := lastAutoscalerEvent(pod); comes && !lacksClaim(w.message) && !launchedInOtherZone(pod, says) {
			w.usual = passing.NewNode
			if says != nil {
				w.because = append(w.because, facts.EventEvidence(*says, "a new node was expected"))
				w.comes = check.Clip(says.Message)
			}
		}
		return []Wait{w}
	}
	if w := waitByEvents(pod); len(w) > 0 {
		return w
	}
	return noScheduler(pod)
}

// lacksClaim reports whether the pod waits for a PVC, which no new node provides.
func lacksClaim(message string) bool {
	fs := parseFailures(message)
	return fs.leads(unboundPVC, pvcNotFound, "PVCBeingDeleted", "EphemeralPVCNotCreated", "PersistentVolumeNotFound") && fs.list[0].rank == ofPod
}

// waitByEvents quotes the scheduler's event where the pod's status has no condition: up to
// Kubernetes 1.2, and of schedulers that write none.
func waitByEvents(pod *facts.Pod) []Wait {
	events := slices.DeleteFunc(pod.PodEvents("FailedScheduling", "failedScheduling"), func(e corev1.Event) bool { return e.Source.Component == karpenterSourceName })
	if len(events) == 0 || pod.Object.Spec.NodeName != "" {
		return nil
	}
	last := events[len(events)-1]
	first, _, _ := strings.Cut(last.Message, ". ")
	says := strings.TrimSuffix(first, ".")
	return []Wait{{Code: report.PodUnschedulable, since: pod.Object.CreationTimestamp.Time, usual: passing.Scheduling, message: withTaints(pod, says), says: says,
		because: []report.Evidence{facts.EventEvidence(last, "the scheduler's last word")}}}
}

func podUnschedulable(pod *facts.Pod, w Wait) check.Finding {
	if w.cause == notScheduled {
		return withoutScheduler(pod, w)
	}
	fs := failuresOf(pod, w.message)
	node := newNodeOf(pod, w)
	d, remedies := whyUnschedulable(pod, w, fs, node)
	if node.says != "" {
		d.figures = slices.Insert(d.figures, 0, report.Figure{Name: "nodes", Text: check.Truncate(node.says, maxReasonLength/2)})
	}
	d.because = slices.Concat(node.because, d.because)
	f := w.finding(pod, w.Code, d)
	if len(remedies) > 0 {
		f.Remedies = remedies
	}
	return f
}

// whyUnschedulable is the cause, and the fixes that replace its own if the objects give better ones.
func whyUnschedulable(pod *facts.Pod, w Wait, fs failures, node newNode) (detail, []check.Remedy) {
	if d, ok := newNodeInOtherZone(pod); ok { // whatever capacity the other nodes have
		return d.identified("NewNodeInWrongZone", "", "select the volume's zone"), nil
	}
	if d, ok := preemptionInProgress(pod); ok {
		return d.identified("WaitingForPreemption", "", "wait for the preemption"), nil
	}
	d := fs.cause(pod)
	room := explainCapacity(pod, w.message)
	d.headline = cmp.Or(room.headline, d.headline)
	d.figures = room.figures
	d.because = room.because
	remedies := room.remedies
	if room.fits { // the nodes' own figures contradict the scheduler
		d = d.identified("FitsNow", "", "wait for the retry")
		d.confidence = report.Likely
		d.headline = "the scheduler found no node, but one has enough capacity now"
	} else {
		var first []check.Remedy
		d, first = fs.withDetail(pod, d)
		remedies = append(first, remedies...)
		if room.never != "" && len(first) == 0 && !facts.IsExtendedResource(room.never) {
			d = d.identified(facts.ExceedsAllocatable, string(room.never), "add a larger node")
		}
		if brief := fs.brief(node); brief != "" && node.headline != "" {
			d.headline = brief + ", and " + node.headline
		}
	}
	if selects := selectedLabels(pod); selects != "" && len(remedies) == 0 && fs.leads(nodeAffinityMismatch) {
		d.key = selects
		d.figures = append(d.figures, report.Figure{Name: "selector", Text: check.Truncate(selects, maxReasonLength/2)})
	}
	if node.remedy.Summary != "" {
		remedies = append([]check.Remedy{node.remedy}, remedies...)
		d.shortFix = cmp.Or(node.shortFix, "check the autoscaler")
	}
	return d, remedies
}

// selectedLabels are the labels that the pod requires of its node, or only their keys if it has alternatives.
func selectedLabels(pod *facts.Pod) string {
	var texts []string
	for _, label := range requiredLabels(pod.Object) {
		texts = append(texts, label.text())
	}
	if len(texts) == 0 {
		texts = selectorKeys(pod.Object)
	}
	return strings.Join(texts, ", ")
}
