package diagnose

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// problemStart returns when the problem of a group of pods began, using the events of one example pod.
// It returns the zero time if only the latest occurrence is known.
func (s *scanner) problemStart(group *workload.Look, pod *corev1.Pod) time.Time {
	if first := s.firstProblemEventTime(pod); !first.IsZero() {
		return earliest(group.Since, first)
	}
	const manyRestarts = 3 // the last restart then says nothing of when the problem began
	for _, status := range pod.Status.ContainerStatuses {
		if status.RestartCount >= manyRestarts {
			return time.Time{}
		}
	}
	return group.Since
}

// estimatedOnset returns when the restarts of a pod began if it has been in back-off ever since, or the zero time if it has not restarted.
func estimatedOnset(group *workload.Look, pod *corev1.Pod) time.Time {
	const (
		longestBackOff = 5 * time.Minute
		maxRestarts    = 100_000 // keeps the product within a Duration
	)
	restarts := 0
	for _, count := range restartCounts(pod) {
		restarts = max(restarts, min(count, maxRestarts))
	}
	if restarts == 0 || group.Last.IsZero() {
		return time.Time{}
	}
	onset := group.Last.Add(-time.Duration(restarts) * longestBackOff)
	if created := pod.CreationTimestamp.Time; created.After(onset) {
		return created
	}
	return onset
}

// isStarting reports whether a pod may still become ready by itself: it waits for a scheduling gate, or it runs without restarts and
// started less than five minutes ago, or within the longer time that its startup probe allows.
func (s *scanner) isStarting(pod *corev1.Pod) bool {
	if len(pod.Spec.SchedulingGates) > 0 && pod.Spec.NodeName == "" {
		return true // a controller will remove the scheduling gate
	}
	allowed := allowedStartupTime(pod)
	for _, container := range pod.Status.ContainerStatuses {
		if container.RestartCount > 0 || container.State.Running == nil {
			return false
		}
	}
	started := pod.CreationTimestamp.Time
	for _, container := range pod.Status.ContainerStatuses {
		if at := container.State.Running.StartedAt.Time; at.After(started) {
			started = at
		}
	}
	age := s.options.At.Sub(started) // negative if --at is earlier
	young := !started.IsZero() && age >= 0 && age < allowed
	return pod.Status.Phase == corev1.PodRunning && young
}

// allowedStartupTime returns how long a pod may take to become ready: the usual time, or the longest that a startup probe allows.
func allowedStartupTime(pod *corev1.Pod) time.Duration {
	allowed := passing.PodStart
	for _, container := range pod.Spec.Containers {
		if container.StartupProbe != nil {
			allowed = max(allowed, facts.StartupProbeBudget(&container))
		}
	}
	return allowed
}

// firstProblemEventTime returns the time of the pod's first failure event, such as BackOff or FailedMount, or the zero time.
func (s *scanner) firstProblemEventTime(pod *corev1.Pod) time.Time {
	var first time.Time
	for _, e := range s.snap.EventsFor("BackOff", "Unhealthy", "Failed", "FailedScheduling", "FailedMount", "FailedAttachVolume", "FailedCreatePodSandBox") {
		involved := e.InvolvedObject
		sameName := involved.Kind == "Pod" && involved.Namespace == pod.Namespace && involved.Name == pod.Name
		if sameName && (involved.UID == "" || involved.UID == pod.UID) {
			first = earliest(first, e.FirstTimestamp.Time)
		}
	}
	return first
}

// earliest returns the earlier of two times, ignoring a zero time.
func earliest(left, right time.Time) time.Time {
	if left.IsZero() || (!right.IsZero() && right.Before(left)) {
		return right
	}
	return left
}

// restartCounts returns the restart count of each container.
func restartCounts(pod *corev1.Pod) map[string]int {
	counts := map[string]int{}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		counts[status.Name] = int(max(status.RestartCount, 0))
	}
	return counts
}
