package cgroup

import (
	corev1 "k8s.io/api/core/v1"
	helper "k8s.io/component-helpers/resource"
)

// SumOfLimits adds up the limits that a pod sets, as a LimitRange does. helper.PodLimits instead leaves out CPU or memory if one
// container has no such limit, so the limits are passed to the same formula as requests.
func SumOfLimits(pod *corev1.Pod, options helper.PodResourcesOptions) corev1.ResourceList {
	var swapped corev1.Pod
	swapped.Spec.Resources = limitsAsRequests(pod.Spec.Resources)
	swapped.Spec.Containers = containersWithLimitsAsRequests(pod.Spec.Containers)
	swapped.Spec.InitContainers = containersWithLimitsAsRequests(pod.Spec.InitContainers)
	if options.UseStatusResources {
		swapped.Status.Conditions = pod.Status.Conditions
		swapped.Status.ContainerStatuses = statusesWithLimitsAsRequests(pod.Status.ContainerStatuses)
		swapped.Status.InitContainerStatuses = statusesWithLimitsAsRequests(pod.Status.InitContainerStatuses)
	}
	limits := helper.PodRequests(&swapped, options)
	for name, overhead := range pod.Spec.Overhead {
		if limit := limits[name]; !options.ExcludeOverhead && !limit.IsZero() {
			limit.Add(overhead)
			limits[name] = limit
		}
	}
	return limits
}

func limitsAsRequests(resources *corev1.ResourceRequirements) *corev1.ResourceRequirements {
	if resources == nil {
		return nil
	}
	return &corev1.ResourceRequirements{Requests: resources.Limits}
}

func containersWithLimitsAsRequests(containers []corev1.Container) []corev1.Container {
	swapped := make([]corev1.Container, len(containers))
	for i := range containers {
		c := &containers[i]
		swapped[i] = corev1.Container{Name: c.Name, RestartPolicy: c.RestartPolicy, Resources: *limitsAsRequests(&c.Resources)}
	}
	return swapped
}

func statusesWithLimitsAsRequests(statuses []corev1.ContainerStatus) []corev1.ContainerStatus {
	swapped := make([]corev1.ContainerStatus, len(statuses))
	for i := range statuses {
		status := &statuses[i]
		swapped[i] = corev1.ContainerStatus{Name: status.Name, State: status.State, Resources: limitsAsRequests(status.Resources)}
	}
	return swapped
}
