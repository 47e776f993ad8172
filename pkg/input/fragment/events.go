package fragment

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// podOfEvents builds a pod from its events alone, and marks the fields that they do not show as unseen.
func podOfEvents(meta metav1.ObjectMeta, events []corev1.Event) corev1.Pod {
	pod := corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: Unknown}}
	MarkUnseen(&pod.ObjectMeta, Owner, OtherContainers, Scheduling)
	CompleteStatus(&pod, events)
	return pod
}

var (
	rejections     = []string{"TopologyAffinityError", "SMTAlignmentError", "UnexpectedAdmissionError", "NodeAffinity"}
	eventContainer = lazyregexp.New(`(?:failed container|^Container|^Created container:?|^Started container:?|^Stopping container|\{) ?([a-z0-9][a-z0-9-]*)(?: in pod | failed | was using |\}|$)`)
)

// CompleteStatus derives the status of a pod that has none from its latest relevant event. The kubelet and the scheduler write the same
// reason and message to both. It also adds a placeholder container if the pod has none.
func CompleteStatus(pod *corev1.Pod, events []corev1.Event) {
	if len(pod.Spec.Containers) == 0 {
		AddUnseenContainer(pod, containerOfEvents(events))
	}
	if pod.Status.Phase != "" || len(pod.Status.ContainerStatuses)+len(pod.Status.InitContainerStatuses) > 0 {
		return
	}
	if i := slices.IndexFunc(events, endsPod); i >= 0 { // later events are those of the kubelet cleaning up
		events = events[:i+1]
	}
	for _, e := range slices.Backward(events) {
		if setStatusFromEvent(pod, e) {
			return
		}
	}
	if i := slices.IndexFunc(events, func(e corev1.Event) bool { return e.Reason == noScaleUp }); i >= 0 { // only an unschedulable pod gets it
		setStatusFromEvent(pod, corev1.Event{Reason: failedScheduling, Message: events[i].Message})
	}
}

// endsPod reports whether the kubelet evicted or rejected the pod.
func endsPod(e corev1.Event) bool {
	if e.Reason == "Evicted" {
		return !strings.HasPrefix(e.Message, "Evicted pod") // that prefix marks Karpenter's evictions
	}
	return IsRejection(e.Reason)
}

// setStatusFromEvent sets the pod's status from an event, and reports whether the event determines the status.
func setStatusFromEvent(pod *corev1.Pod, e corev1.Event) bool {
	status := &pod.Status
	waiting := func(reason string) {
		if len(pod.Spec.Containers) == 1 {
			name := pod.Spec.Containers[0].Name
			status.ContainerStatuses = []corev1.ContainerStatus{{Name: name, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
			MarkUnseen(&pod.ObjectMeta, Restarts(name))
		}
	}
	switch {
	case endsPod(e) && (e.Reason == "Evicted" || e.Message == ""):
		status.Phase = corev1.PodFailed
		status.Reason = e.Reason
		status.Message = e.Message
	case endsPod(e):
		status.Phase = corev1.PodFailed
		status.Reason = e.Reason
		status.Message = "Pod was rejected: " + e.Message
	case e.Reason == failedScheduling:
		status.Phase = corev1.PodPending
		pod.Spec.NodeName = ""
		status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: e.Message}}
	case e.Reason == "FailedCreatePodSandBox":
		status.Phase = corev1.PodPending
		waiting("ContainerCreating")
	case e.Reason == "BackOff" && strings.HasPrefix(e.Message, "Back-off restarting"):
		waiting("CrashLoopBackOff")
	default:
		return e.Reason == "Scheduled" || e.Reason == "Started" // these supersede earlier errors
	}
	return true
}

// containerOfEvents returns the container that the events name, or "" if they name none or several.
func containerOfEvents(events []corev1.Event) string {
	name := ""
	for _, e := range events {
		m := eventContainer().FindStringSubmatch(e.InvolvedObject.FieldPath + e.Message)
		if m == nil {
			continue
		}
		if name != "" && name != m[1] {
			return ""
		}
		name = m[1]
	}
	return name
}

// AddUnseenContainer adds a container of which at most the name is known. A pod always has one.
func AddUnseenContainer(pod *corev1.Pod, name string) {
	if name == "" {
		name = Unknown
	}
	pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: name})
	MarkUnseen(&pod.ObjectMeta, Limits(name), Requests(name), Settings(name))
}

// CompleteTermination reports whether a possibly truncated termination state is usable, and fills in the exit code of an OOM kill. Without
// a reason, exit code 137 would be misread as a kill that was not for memory. Without an exit code, only OOMKilled and Completed are
// meaningful.
func CompleteTermination(pod *corev1.Pod, container string, end *corev1.ContainerStateTerminated, hasExitCode bool) bool {
	const sigkill = 137
	switch {
	case end.Reason == "" && (!hasExitCode || end.ExitCode == sigkill):
		return false
	case hasExitCode:
		return true
	case end.Reason == "OOMKilled":
		end.ExitCode = sigkill // so that rules take it for a kill; reports leave it out
		MarkUnseen(&pod.ObjectMeta, ExitCode(container))
		return true
	}
	return end.Reason == "Completed"
}
