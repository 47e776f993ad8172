package cputime

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
)

// maxCounterLag is twice the longest time for which the kubelet serves the counters that it read when a container started.
const maxCounterLag = 2 * time.Minute

// FromFirstMoment reports whether a container's total of CFS periods may cover only its start, so that it says nothing about throttling.
// In an older container, so few periods show that it is idle.
func FromFirstMoment(status *corev1.ContainerStatus, periods uint64, now time.Time) bool {
	if status == nil || status.State.Running == nil {
		return false
	}
	return periods < cgroup.LeastPeriods && now.Sub(status.State.Running.StartedAt.Time) < maxCounterLag
}
