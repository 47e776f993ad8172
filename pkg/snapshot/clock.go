package snapshot

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Now returns the time that rules treat as the present: the capture time if it was recorded, or else the newest timestamp of the pods,
// nodes and events, which makes the latest problem always look new. now is zero if the input has no timestamps.
func (s *Snapshot) Now() (now time.Time, recorded bool) {
	if at := s.manifest.CapturedAt; !at.IsZero() {
		return at, true
	}
	return s.newest(), false
}

// findNewestTimestamp returns the latest timestamp in the pods, nodes and events.
func (s *Snapshot) findNewestTimestamp() time.Time {
	var last time.Time
	observe := func(times ...metav1.Time) {
		for _, t := range times {
			if t.After(last) {
				last = t.Time
			}
		}
	}
	pods, _ := s.Pods()
	for i := range pods {
		observe(pods[i].CreationTimestamp)
		for _, c := range pods[i].Status.Conditions {
			observe(c.LastTransitionTime)
		}
		for _, statuses := range [][]corev1.ContainerStatus{pods[i].Status.InitContainerStatuses, pods[i].Status.ContainerStatuses} {
			for _, status := range statuses {
				observe(containerStateTime(status.State), containerStateTime(status.LastTerminationState))
			}
		}
	}
	nodes, _ := s.Nodes()
	for i := range nodes {
		observe(nodes[i].CreationTimestamp)
		for _, c := range nodes[i].Status.Conditions {
			observe(c.LastHeartbeatTime, c.LastTransitionTime)
		}
	}
	events, _ := s.Events()
	for i := range events {
		observe(events[i].LastTimestamp)
	}
	return last
}

// containerStateTime returns when a running container started or a terminated one finished, or else zero.
func containerStateTime(state corev1.ContainerState) metav1.Time {
	switch {
	case state.Running != nil:
		return state.Running.StartedAt
	case state.Terminated != nil:
		return state.Terminated.FinishedAt
	}
	return metav1.Time{}
}
