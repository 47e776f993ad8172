package workload

import corev1 "k8s.io/api/core/v1"

// StalledResize returns the reason for which the kubelet does not complete the in-place resize of a running pod, or "".
func StalledResize(pod *corev1.Pod) string {
	if pod.Status.Phase != corev1.PodRunning {
		return ""
	}
	for _, condition := range pod.Status.Conditions {
		if stallsResize(condition) {
			return condition.Reason
		}
	}
	status := pod.Status.Resize //nolint:staticcheck // kubelets before 1.33 set only this field
	if status == corev1.PodResizeStatusInfeasible || status == corev1.PodResizeStatusDeferred {
		return string(status)
	}
	return ""
}

func stallsResize(condition corev1.PodCondition) bool {
	hasFailed := condition.Type == corev1.PodResizeInProgress && condition.Reason == corev1.PodReasonError
	return condition.Status == corev1.ConditionTrue && (condition.Type == corev1.PodResizePending || hasFailed)
}
