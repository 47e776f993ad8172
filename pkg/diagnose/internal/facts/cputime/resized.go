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

// resizedWhileRunning reports whether an in-place resize has changed a container's CPU limit during its current run.
func resizedWhileRunning(pod *corev1.Pod, container corev1.Container) bool {
	status := facts.StatusOf(slices.Concat(pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses), container.Name)
	if status == nil || status.State.Running == nil {
		return false
	}
	at, resized := facts.LimitResizedAt(pod, container.Name, corev1.ResourceCPU)
	isPending := status.Resources != nil && !status.Resources.Limits.Cpu().Equal(*container.Resources.Limits.Cpu())
	return resized && !isPending && at.After(status.State.Running.StartedAt.Time)
}

// totalsSpanResize reports whether the lifetime counters of a container's or a pod's cgroup show throttling, and include an earlier limit.
func (l *Level) totalsSpanResize() bool {
	if !IsSignificantThrottling(l.Lifetime) {
		return false
	}
	pod := l.pod()
	return pod != nil && slices.ContainsFunc(slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers), func(container corev1.Container) bool {
		return (l.Kind == cgroup.Pod || container.Name == l.Name) && resizedWhileRunning(pod, container)
	})
}

// resizedSince reports whether the kubelet's events show an in-place resize of the pod with this UID after the given time.
func resizedSince(n *facts.Node, uid string, since time.Time) bool {
	events := n.EventsOf(func(e *corev1.Event) bool { return uid != "" && string(e.InvolvedObject.UID) == uid }, "ResizeStarted", "ResizeCompleted")
	return len(events) > 0 && facts.LastSeen(events[len(events)-1]).After(since)
}
