package facts

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// PodReady reports whether the pod's Ready condition is true.
func (p *Pod) PodReady() bool {
	return slices.ContainsFunc(p.Object.Status.Conditions, func(cond corev1.PodCondition) bool {
		return cond.Type == corev1.PodReady && cond.Status == corev1.ConditionTrue
	})
}

// FailedContainers returns up to four containers whose last exit code was not 0.
func (p *Pod) FailedContainers() []Container {
	const maxContainers = 4
	var out []Container
	for _, container := range p.Containers() {
		if end := container.End(); end != nil && end.ExitCode != 0 && len(out) < maxContainers {
			out = append(out, container)
		}
	}
	return out
}
