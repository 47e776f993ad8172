package facts

import (
	"time"
)

// MayMissResize reports whether an in-place resize may leave the pod's cgroup at its old limits: the container is stopped, or may well be
// when the resize arrives, and the kubelet is not known to handle that.
func MayMissResize(pod *Pod, container Container) bool {
	if container.Status == nil || HasFixFor(pod.Node, MissesResize) {
		return false
	}
	stopped := !container.Running() || pod.KilledSinceStatus(container) || pod.ExitedInSample(container.Name)
	return stopped || keepsDying(container, pod.At)
}

// keepsDying reports whether the last run of a running container took only minutes, and the current one has not clearly outlasted it.
func keepsDying(container Container, now time.Time) bool {
	const shortRun = 10 * time.Minute // a longer one resets the kubelet's back-off
	end := container.End()
	if end == nil {
		return false
	}
	var lastRun time.Duration
	if end.StartedAt.Unix() > 0 {
		lastRun = end.FinishedAt.Sub(end.StartedAt.Time)
	}
	return lastRun < shortRun && now.Sub(container.Status.State.Running.StartedAt.Time) <= 2*lastRun+time.Minute
}
