package workload

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// HealthOfAll is [HealthOf] for the pods of a selection, of which the worst are explained, up to most. A controller can leave hundreds of
// rejected pods. If it also has a running pod, the newest of them stands for all with its reason, and the others rank last.
func HealthOfAll(pods []*corev1.Pod, most int) []PodHealth {
	type rejection struct {
		workload Subject
		reason   string
	}
	newestRunning := map[Subject]*corev1.Pod{}
	newestRejected := map[rejection]*corev1.Pod{}
	firstRejected := map[rejection]time.Time{}
	for _, pod := range pods {
		subject := SubjectOf(&pod.ObjectMeta)
		if key := (rejection{subject, pod.Status.Reason}); wasRejected(pod) {
			newestRejected[key] = newer(newestRejected[key], pod)
			if first, found := firstRejected[key]; !found || pod.CreationTimestamp.Time.Before(first) {
				firstRejected[key] = pod.CreationTimestamp.Time
			}
		} else if pod.Status.Phase == corev1.PodRunning {
			newestRunning[subject] = newer(newestRunning[subject], pod)
		}
	}
	all := make([]PodHealth, len(pods))
	for i, pod := range pods {
		all[i] = HealthOf(pod)
		subject := SubjectOf(&pod.ObjectMeta)
		current := newestRunning[subject]
		if current == nil || !wasRejected(pod) {
			continue
		}
		key := rejection{subject, pod.Status.Reason}
		hidesSuccessor := most == 1 && current.CreationTimestamp.After(firstRejected[key])
		if hidesSuccessor || pod.Name != newestRejected[key].Name {
			all[i].grave = leftOver
		}
	}
	return all
}

// wasRejected reports whether a pod failed before the kubelet reported on any container.
func wasRejected(pod *corev1.Pod) bool {
	status := pod.Status
	return status.Phase == corev1.PodFailed && status.Reason != "" && status.Reason != "Evicted" && len(status.ContainerStatuses) == 0
}

// newer returns the pod that was created later. known may be nil.
func newer(known, pod *corev1.Pod) *corev1.Pod {
	if known == nil || cmp.Or(pod.CreationTimestamp.Compare(known.CreationTimestamp.Time), cmp.Compare(known.Name, pod.Name)) > 0 {
		return pod
	}
	return known
}
