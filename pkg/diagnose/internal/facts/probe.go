package facts

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// The API server's defaults for a probe.
const (
	DefaultProbePeriodSeconds    = 10
	defaultProbeFailureThreshold = 3
)

// ProbePeriodSeconds returns the periodSeconds of a probe, or the default.
func ProbePeriodSeconds(probe *corev1.Probe) int32 {
	return cmp.Or(probe.PeriodSeconds, DefaultProbePeriodSeconds)
}

// ProbeFailureThreshold returns the failureThreshold of a probe, or the default.
func ProbeFailureThreshold(probe *corev1.Probe) int32 {
	return cmp.Or(probe.FailureThreshold, defaultProbeFailureThreshold)
}

// StartupProbeBudget returns how long a new container may fail its startup probe, or else its liveness probe, before the kubelet restarts
// it. It returns 0 if the container has neither probe.
func StartupProbeBudget(container *corev1.Container) time.Duration {
	probe := cmp.Or(container.StartupProbe, container.LivenessProbe)
	if probe == nil {
		return 0
	}
	const yearInSeconds = 365 * 24 * 3600
	seconds := int64(probe.InitialDelaySeconds) + int64(ProbeFailureThreshold(probe))*int64(ProbePeriodSeconds(probe))
	return time.Duration(min(max(seconds, 0), yearInSeconds)) * time.Second
}
