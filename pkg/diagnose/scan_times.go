package diagnose

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// problemStart is when the problem of a group of pods began. It is zero if only the latest occurrence is known.
func (c *scanner) problemStart(look *workload.Look, pod *corev1.Pod) time.Time {
	if first := c.firstProblemEventTime(pod); !first.IsZero() {
		return earliest(look.Since, first)
	}
	const manyRestarts = 3 // the last restart then says nothing of when the problem began
	for _, k := range pod.Status.ContainerStatuses {
		if k.RestartCount >= manyRestarts {
			return time.Time{}
		}
	}
	return look.Since
}

// isStarting reports whether a pod may still become ready by itself: within the time of its startup probe, or five minutes.
func (c *scanner) isStarting(pod *corev1.Pod) bool {
	if len(pod.Spec.SchedulingGates) > 0 && pod.Spec.NodeName == "" {
		return true // a controller will remove the scheduling gate
	}
	allowed := passing.PodStart
	for _, k := range pod.Spec.Containers {
		if p := k.StartupProbe; p != nil {
			allowed = max(allowed, time.Duration(p.InitialDelaySeconds+max(p.PeriodSeconds, 1)*max(p.FailureThreshold, 1))*time.Second)
		}
	}
	for _, k := range pod.Status.ContainerStatuses {
		if k.RestartCount > 0 || k.State.Running == nil {
			return false
		}
	}
	started := pod.CreationTimestamp.Time
	for _, k := range pod.Status.ContainerStatuses {
		if at := k.State.Running.StartedAt.Time; at.After(started) {
			started = at
		}
	}
	age := c.options.At.Sub(started) // negative if --at is earlier
	young := !started.IsZero() && age >= 0 && age < allowed
	return pod.Status.Phase == corev1.PodRunning && young
}

// firstProblemEventTime is the time of the first event that reports a problem of the pod.
func (c *scanner) firstProblemEventTime(pod *corev1.Pod) time.Time {
	var first time.Time
	for _, e := range c.s.EventsFor("BackOff", "Unhealthy", "Failed", "FailedScheduling", "FailedMount", "FailedAttachVolume", "FailedCreatePodSandBox") {
		of := e.InvolvedObject
		sameName := of.Kind == "Pod" && of.Namespace == pod.Namespace && of.Name == pod.Name
		if sameName && (of.UID == "" || of.UID == pod.UID) {
			first = earliest(first, e.FirstTimestamp.Time)
		}
	}
	return first
}

// earliest is the earlier of two times, ignoring one that is zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
