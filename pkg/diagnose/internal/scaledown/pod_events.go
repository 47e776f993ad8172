package scaledown

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// PodEvent is a change of a pod that restarts its node's consolidateAfter (Karpenter 1.14, pkg/controllers/nodeclaim/podevents). Its time
// is from the kubelet or the scheduler, in whole seconds.
type PodEvent struct {
	At   time.Time
	Pod  *corev1.Pod
	What string
	// arrival is set if the pod was bound.
	arrival bool
}

// PodEventsOf returns the events that a node's pods show up to a time, the oldest first. Pods of DaemonSets do not count.
func PodEventsOf(node *disruption.Node, until time.Time) (events []PodEvent) {
	add := func(event PodEvent) {
		if !event.At.IsZero() && !event.At.After(until) {
			events = append(events, event)
		}
	}
	for _, pod := range node.Pods {
		if disruption.IsDaemonSetPod(pod) {
			continue
		}
		add(PodEvent{At: BoundAt(pod), Pod: pod, What: "was bound to the node", arrival: true})
		if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			add(PodEvent{At: endedAt(pod), Pod: pod, What: "terminated (" + string(pod.Status.Phase) + ")"})
		}
		if pod.DeletionTimestamp != nil {
			add(PodEvent{At: deletedAt(pod), Pod: pod, What: "was deleted"})
		}
	}
	slices.SortStableFunc(events, func(left, right PodEvent) int { return left.At.Compare(right.At) })
	return events
}

// endedAt is when the last container of a pod that is over ended.
func endedAt(pod *corev1.Pod) time.Time {
	var last time.Time
	for _, s := range pod.Status.ContainerStatuses {
		if t := s.State.Terminated; t != nil && t.FinishedAt.After(last) {
			last = t.FinishedAt.Time
		}
	}
	return last
}

// deletedAt is when deletion was asked for: its timestamp is the end of the
// grace period.
func deletedAt(pod *corev1.Pod) time.Time {
	grace := pod.DeletionGracePeriodSeconds
	if grace == nil || *grace < 0 || *grace > math.MaxInt32 {
		return pod.DeletionTimestamp.Time
	}
	return pod.DeletionTimestamp.Add(-time.Duration(*grace) * time.Second)
}
