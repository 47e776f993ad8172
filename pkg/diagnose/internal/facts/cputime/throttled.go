package cputime

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Throttled reports whether its CPU limit throttles a container. One without a limit is not throttled.
func Throttled(pod *facts.Pod, container string) facts.Answer {
	if _, limited := facts.EffectiveLimits(&pod.Object.Spec, container)[corev1.ResourceCPU]; !limited {
		return facts.No
	}
	for _, m := range Measurements(pod) {
		switch {
		case m.Container.Name != container:
			continue
		case m.IsThrottled():
			return facts.Yes
		case m.Conclusive():
			return facts.No
		}
	}
	return facts.Unknown
}
