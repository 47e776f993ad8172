package facts

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// PodReady reports whether the pod's Ready condition is true.
func (c *Pod) PodReady() bool {
	return slices.ContainsFunc(c.Object.Status.Conditions, func(cond corev1.PodCondition) bool {
		return cond.Type == corev1.PodReady && cond.Status == corev1.ConditionTrue
	})
}

// FailedContainers returns up to four containers whose last exit code was not 0.
func (c *Pod) FailedContainers() []Container {
	const most = 4
	var out []Container
	for _, k := range c.Containers() {
		if end := k.End(); end != nil && end.ExitCode != 0 && len(out) < most {
			out = append(out, k)
		}
	}
	return out
}
