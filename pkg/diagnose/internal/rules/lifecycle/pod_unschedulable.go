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
func waitsForNode(c *facts.Pod) []Wait {
	for _, cond := range c.Object.Status.Conditions {
		if cond.Type != corev1.PodScheduled || cond.Status == corev1.ConditionTrue {
			continue
		}
		w := Wait{Code: report.PodUnschedulable, since: cond.LastTransitionTime.Time, usual: passing.Scheduling,
			because: []report.Evidence{c.PodField("status.conditions[PodScheduled]", cond.Reason, cond.Message)}}
		if w.since.IsZero() {
			w.since = c.Object.CreationTimestamp.Time
		}
		if gates := c.Object.Spec.SchedulingGates; cond.Reason == corev1.PodReasonSchedulingGated && len(gates) > 0 {
			w.Code = ""
			w.cause = corev1.PodReasonSchedulingGated
			w.message, w.remedy = gated(c, gates[0].Name)
			return []Wait{w}
		}
		if cond.Message == "" {
			return nil
		}
		// What follows the first sentence is about preemption.
		first, _, _ := strings.Cut(cond.Message, ". ")
		w.says = strings.TrimSuffix(first, ".")
		w.message = withTaints(c, w.says)
		if says, comes := lastAutoscalerEvent(c); comes && !lacksClaim(w.message) && !launchedInOtherZone(c, says) {
			w.usual = passing.NewNode
			if says != nil {
				w.because = append(w.because, facts.EventEvidence(*says, "a new node was expected"))
				w.comes = check.Clip(says.Message)
			}
		}
		return []Wait{w}
	}
	if w := waitByEvents(c); len(w) > 0 {
		return w
	}
	return noScheduler(c)
}

// lacksClaim reports whether the pod waits for a PVC, which no new node provides.
func lacksClaim(message string) bool {
	fs := parseFailures(message)
	return fs.leads(unboundPVC, pvcNotFound, "PVCBeingDeleted", "EphemeralPVCNotCreated", "PersistentVolumeNotFound") && fs.list[0].rank == ofPod
}

// waitByEvents quotes the scheduler's event where the pod's status has no condition: up to
// Kubernetes 1.2, and of schedulers that write none.
func waitByEvents(c *facts.Pod) []Wait {
	events := slices.DeleteFunc(c.PodEvents("FailedScheduling", "failedScheduling"), func(e corev1.Event) bool { return e.Source.Component == karpenterSourceName })
	if len(events) == 0 || c.Object.Spec.NodeName != "" {
		return nil
	}
	last := events[len(events)-1]
	first, _, _ := strings.Cut(last.Message, ". ")
	says := strings.TrimSuffix(first, ".")
	return []Wait{{Code: report.PodUnschedulable, since: c.Object.CreationTimestamp.Time, usual: passing.Scheduling, message: withTaints(c, says), says: says,
		because: []report.Evidence{facts.EventEvidence(last, "the scheduler's last word")}}}
}

func podUnschedulable(c *facts.Pod, w Wait) check.Finding {
	if w.cause == notScheduled {
		return withoutScheduler(c, w)
	}
	fs, node := failuresOf(c, w.message), newNodeOf(c, w)
	d, remedies := whyUnschedulable(c, w, fs, node)
	if node.says != "" {
		d.figures = slices.Insert(d.figures, 0, report.Figure{Name: "nodes", Text: check.Truncate(node.says, maxReasonLength/2)})
	}
	d.because = slices.Concat(node.because, d.because)
	f := w.finding(c, w.Code, d)
	if len(remedies) > 0 {
		f.Remedies = remedies
	}
	return f
}

// whyUnschedulable is the cause, and the fixes that replace its own if the objects give better ones.
func whyUnschedulable(c *facts.Pod, w Wait, fs failures, node newNode) (detail, []check.Remedy) {
	if d, ok := newNodeInOtherZone(c); ok { // whatever capacity the other nodes have
		return d.identified("NewNodeInWrongZone", "", "select the volume's zone"), nil
	}
	if d, ok := preemptionInProgress(c); ok {
		return d.identified("WaitingForPreemption", "", "wait for the preemption"), nil
	}
	d := fs.cause(c)
	room := explainCapacity(c, w.message)
	d.headline, d.figures, d.because = cmp.Or(room.headline, d.headline), room.figures, room.because
	remedies := room.remedies
	if room.fits { // the nodes' own figures contradict the scheduler
		d = d.identified("FitsNow", "", "wait for the retry")
		d.confidence, d.headline = report.Likely, "the scheduler found no node, but one has enough capacity now"
	} else {
		var first []check.Remedy
		d, first = fs.withDetail(c, d)
		remedies = append(first, remedies...)
		if room.never != "" && len(first) == 0 && !facts.IsExtendedResource(room.never) {
			d = d.identified(facts.ExceedsAllocatable, string(room.never), "add a larger node")
		}
		if brief := fs.brief(node); brief != "" && node.headline != "" {
			d.headline = brief + ", and " + node.headline
		}
	}
	if selects := selectedLabels(c); selects != "" && len(remedies) == 0 && fs.leads(nodeAffinityMismatch) {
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
func selectedLabels(c *facts.Pod) string {
	var texts []string
	for _, d := range requiredLabels(c.Object) {
		texts = append(texts, d.text())
	}
	if len(texts) == 0 {
		texts = selectorKeys(c.Object)
	}
	return strings.Join(texts, ", ")
}
