package cputime

import (
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// A resize changes a cgroup's quota but keeps its counters. Throttling in the totals may then be that of the old limit.

var errTotalsSpanResize = errors.New("the counters were read only once, and limits.cpu was resized since they began")

// resizedInRun reports whether a resize has changed a container's CPU limit during its current run, and after since.
func resizedInRun(pod *facts.Pod, container facts.Container, since time.Time) bool {
	resize := pod.Resize(container.Name, corev1.ResourceCPU)
	return container.Running() && resize.AppliedAfter(container.Status.State.Running.StartedAt.Time) && resize.AppliedAfter(since)
}

// totalsSpanResize reports whether the lifetime counters of a container's or a pod's cgroup show throttling, and include an earlier limit.
func (l *Level) totalsSpanResize() bool {
	return IsSignificantThrottling(l.Lifetime) && l.resizedSince(time.Time{})
}

// resizedSince is resizedInRun for a container's cgroup, or for any container of a pod's cgroup.
func (l *Level) resizedSince(since time.Time) bool {
	object := l.pod()
	if object == nil {
		return false
	}
	pod := facts.NewPodWithoutCgroups(l.node, object)
	return slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool {
		return (l.Kind == cgroup.Pod || container.Name == l.Name) && resizedInRun(pod, container, since)
	})
}
