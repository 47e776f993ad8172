package termination

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
)

// NextStart returns when a container's back-off ends, or false if the kubelet's message does not give the delay.
func NextStart(container facts.Container) (time.Time, bool) {
	end := container.End()
	if end == nil || end.FinishedAt.IsZero() || container.Status.State.Waiting == nil {
		return time.Time{}, false
	}
	delay, ok := backOffDelay(container.Status.State.Waiting.Message)
	return end.FinishedAt.Add(delay), ok
}

// Restarts reports whether the kubelet starts a container again after its last termination.
func Restarts(pod *facts.Pod, container facts.Container) bool { return willRestart(pod, container) }

// whatRecordingWouldShow returns what a recorded run would reveal about an exit with an error, because a throttled program may exit on a
// timeout. It returns "" if the container has no CPU limit, the run was too short for a timeout, throttling was already measured, or the
// cgroups show that the container is not CPU-bound.
func whatRecordingWouldShow(pod *facts.Pod, container facts.Container) string {
	const minRunTime = 10 * time.Second
	end := container.End()
	if !exitedByItself(end) || container.Resources.Limits.Cpu().IsZero() || end.FinishedAt.Sub(end.StartedAt.Time) < minRunTime {
		return ""
	}
	measured := slices.ContainsFunc(cputime.Measurements(pod), func(m cputime.Measurement) bool { return m.Container.Name == container.Name && m.Conclusive() })
	_, busy := cputime.CPUBound(pod, container)
	knownNotBusy := pod.GroupsErr == nil && !busy
	if measured || knownNotBusy {
		return ""
	}
	return "whether limits.cpu throttles it"
}
