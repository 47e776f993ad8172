package admission

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func init() {
	podRule(pendingRejection, report.SMTAlignmentRefused, report.TopologyAffinityRefused, report.CPUsExhausted, report.MemoryGroupConflict,
		report.PodPoolEmpty, report.MemoryExhausted, report.InitContainerNUMATrap, report.AdmissionLoop)
	nodeRule(statefulSetLoops, report.AdmissionLoop)
}

// nextRejection is a Pending pod of a rejection loop, as it will be in a moment.
type nextRejection struct {
	pod *facts.Pod
	// event is the rejection of its predecessor.
	event corev1.Event
}

// AwaitsRejection reports whether a Pending pod is about to be rejected as its predecessor was.
func AwaitsRejection(pod *facts.Pod) bool { return nextRejectionOf(pod) != nil }

// nextRejectionOf returns nil for any other pod. A StatefulSet deletes a rejected pod at once, so its loop shows only such pods.
var nextRejectionOf = facts.MemoizePerPod(func(pod *facts.Pod) *nextRejection {
	if pod.Snap == nil || !facts.AwaitsAdmission(pod.Object) {
		return nil
	}
	events := predecessorRejections(pod)
	if len(events) == 0 {
		return nil
	}
	last := events[len(events)-1]
	failed := pod.Object.DeepCopy()
	failed.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: last.Reason, Message: "Pod was rejected: " + last.Message, QOSClass: failed.Status.QOSClass}
	rejection := ""
	replay, err := managers.Of(pod.Node).StartReplacement()
	if err == nil {
		rejection, err = replay.Admit(failed)
	}
	// Without a replay, only the repetition suggests that this pod fares no better.
	if repeats := err != nil && len(events) > 1; rejection != last.Reason && !repeats {
		return nil
	}
	next := &nextRejection{pod: facts.NewPodWithoutCgroups(pod.Node, failed), event: last}
	next.pod.OfWorkload = pod.OfWorkload
	return next
})

// predecessorRejections returns the recent events with which the pod's kubelet rejected pods of the same controller, oldest first.
func predecessorRejections(pod *facts.Pod) []corev1.Event {
	owner := metav1.GetControllerOfNoCopy(pod.Object)
	if owner == nil {
		return nil
	}
	return pod.EventsOf(func(event *corev1.Event) bool {
		object := event.InvolvedObject
		isPeer := object.Kind == "Pod" && object.Namespace == pod.Object.Namespace && isNamedAfter(object.Name, owner.Name)
		isHere := cmp.Or(event.Source.Host, pod.Node.Name) == pod.Node.Name
		isRecent := pod.Object.CreationTimestamp.Sub(facts.LastSeen(*event)) <= longestPause
		byManagers := event.Reason == "TopologyAffinityError" || event.Reason == "SMTAlignmentError" ||
			facts.RejectedForManagerShortage(corev1.PodStatus{Reason: event.Reason, Message: event.Message})
		return isPeer && isHere && isRecent && byManagers
	}, facts.ManagerRejections...)
}

// pendingRejection explains such a pod like a rejected one. The event takes the place of the status that it does not have yet.
func pendingRejection(pod *podView) []check.Finding {
	next := nextRejectionOf(pod.Pod)
	if next == nil {
		return nil
	}
	view := podOf(next.pod)
	findings := slices.DeleteFunc(refusedPod(view), func(f check.Finding) bool { return f.Code == report.RefusalUnexplained })
	for _, group := range view.host.refusedGroups([]corev1.Pod{*view.Object}) {
		if len(view.PodEvents(next.event.Reason)) == 0 { // the pod stands for its predecessor, and adds none to the count
			group.gone = group.gone[min(1, len(group.gone)):]
		}
		if loop, found := view.host.loop(group, view.Subject("")); found {
			findings = append(findings, loop)
		}
	}
	for i := range findings {
		f := &findings[i]
		because := slices.DeleteFunc(slices.Clone(f.Because), func(e report.Evidence) bool { return e.Field == "status.reason" || e.Field == "status.message" })
		f.Because = append([]report.Evidence{facts.EventEvidence(next.event, "the previous pod; this one is still Pending")}, because...)
		f.Cap(report.Likely)
	}
	return findings
}

// statefulSetLoops reports the loops that leave no Failed pod on the node, each with its cause.
func statefulSetLoops(n *nodeView) (loops []check.Finding) {
	for i := range n.Pods {
		pod := &n.Pods[i]
		if !facts.AwaitsAdmission(pod) || workload.SubjectOf(&pod.ObjectMeta).Kind != workload.StatefulSet.Kind {
			continue
		}
		findings := pendingRejection(podOf(facts.NewPodWithoutCgroups(n.Node, pod)))
		if at := check.Index(findings, report.AdmissionLoop); at > 0 {
			loop := findings[at]
			loop.Figures = []report.Figure{report.FigureCause.Row(check.HeadlineOf(findings[0]))}
			loop.Remedies = []check.Remedy{check.Next("Explain the pod to get its fix.", change.ExplainPod(pod.Namespace, pod.Name))}
			loops = append(loops, loop)
		}
	}
	return loops
}
