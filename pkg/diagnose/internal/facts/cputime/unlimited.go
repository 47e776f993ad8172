package cputime

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
)

// LacksLimit reports whether no CPU limit applies to a running container, or with an empty name to any of a pod's. The kubelet then sets
// no quota, and cAdvisor has no counters of throttling.
func LacksLimit(pod *corev1.Pod, container string) bool {
	hasLimit := func(resources *corev1.ResourceRequirements) bool {
		return resources != nil && !resources.Limits.Cpu().IsZero()
	}
	if hasLimit(pod.Spec.Resources) || hasLimit(pod.Status.Resources) || fragment.Unseen(&pod.ObjectMeta, fragment.OtherContainers) {
		return false
	}
	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	for i, spec := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		hasEnded := i < len(pod.Spec.InitContainers) && spec.RestartPolicy == nil && pod.Status.Phase == corev1.PodRunning
		if hasEnded || (container != "" && spec.Name != container) {
			continue
		}
		// During a resize, the limit in the status is in force.
		keepsLimit := slices.ContainsFunc(statuses, func(status corev1.ContainerStatus) bool {
			return status.Name == spec.Name && hasLimit(status.Resources)
		})
		if hasLimit(&spec.Resources) || keepsLimit || fragment.Unseen(&pod.ObjectMeta, fragment.Limits(spec.Name)) {
			return false
		}
	}
	return len(pod.Spec.Containers) > 0
}
