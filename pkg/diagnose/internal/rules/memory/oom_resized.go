package memory

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
)

// limitDuringPendingResize returns the limit that is still in force while a resize to a higher one is pending, or 0 if none is pending.
func limitDuringPendingResize(container facts.Container) uint64 {
	limits := memcg.ContainerLimits(container)
	if len(limits) < 2 {
		return 0
	}
	inSpec := limits[0]
	inForce := limits[1]
	if inForce < inSpec {
		return inForce
	}
	return 0
}

// resizedSinceKill reports whether the container was killed before the limit in its spec took effect, so that the kill does not show that
// this limit is too low. It uses the limit in the kernel log, or else a pending resize, or else the time of the resize.
func resizedSinceKill(pod *facts.Pod, v oomVerdict) bool {
	container := v.container
	own := memcg.ContainerLimits(v.container)
	if v.limit != limitContainer || len(own) == 0 {
		return false
	}
	if n := len(v.kills); n > 0 && v.kills[n-1].limitBytes() > 0 {
		return v.kills[n-1].limitBytes() < own[0] && facts.WasResized(pod.Object)
	}
	if limitDuringPendingResize(container) > 0 {
		return true
	}
	at, resized := facts.MemoryResizedAt(pod.Object, container.Name)
	end := container.End()
	endedByKill := end != nil && end.Reason == facts.ReasonOOMKilled && !end.FinishedAt.IsZero()
	return resized && endedByKill && at.After(end.FinishedAt.Time) && !pod.KilledSinceStatus(container)
}

// describeResized updates a finding for a container that was resized after its kill. It suggests no further change, because the new limit
// has not failed, unless the resize is infeasible.
func describeResized(pod *facts.Pod, v oomVerdict, f *check.Finding) {
	limit := v.container.Resources.Limits.Memory()
	if limitDuringPendingResize(v.container) > 0 && fix.ResizeInfeasible(pod) {
		why := fmt.Sprintf("the resize to %s is infeasible, and demand above %s is unknown.", limit, memsize.FormatSize(limitDuringPendingResize(v.container)))
		if raise, ok := memsize.RaiseLimit(pod, v.container, false, memsize.Need{Why: why}); ok {
			f.Remedies = []check.Remedy{raise}
			return
		}
	}
	f.Headline = check.Headline(fmt.Sprintf("%s before the resize to %s", f.Headline, limit))
	f.ShortFix = "verify the resize"
	if limitDuringPendingResize(v.container) > 0 {
		f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Check the resize to %s, which the kubelet has not applied yet.", limit),
			Steps: change.Describe(change.Pod(pod.Object.Namespace, pod.Object.Name))}}
		return
	}
	f.Remedies = []check.Remedy{check.NoChange(fmt.Sprintf("Monitor the container. It has not been killed since it was resized to %s.", limit))}
}
