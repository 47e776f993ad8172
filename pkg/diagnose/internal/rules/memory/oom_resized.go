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

// pendingFrom is the limit that is still in force while a resize to a higher one is pending, else 0.
func pendingFrom(k facts.Container) uint64 {
	if own := memcg.ContainerLimits(k); len(own) > 1 && own[1] < own[0] {
		return own[1]
	}
	return 0
}

// resizedSinceKill reports whether the limit in the pod's spec was not yet in force at the last kill, which then says nothing about it.
func resizedSinceKill(c *facts.Pod, v oomVerdict) bool {
	k, own := v.container, memcg.ContainerLimits(v.container)
	if v.limit != limitContainer || len(own) == 0 {
		return false
	}
	if n := len(v.kills); n > 0 && v.kills[n-1].limitBytes() > 0 {
		return v.kills[n-1].limitBytes() < own[0] && facts.WasResized(c.Object)
	}
	if pendingFrom(k) > 0 {
		return true
	}
	at, resized := facts.MemoryResizedAt(c.Object, k.Name)
	end := k.End()
	endedByKill := end != nil && end.Reason == facts.ReasonOOMKilled && !end.FinishedAt.IsZero()
	return resized && endedByKill && at.After(end.FinishedAt.Time) && !c.KilledSinceStatus(k)
}

// describeResized offers no further change, because the new limit has not failed, unless that limit will never be in force.
func describeResized(c *facts.Pod, v oomVerdict, f *check.Finding) {
	limit := v.container.Resources.Limits.Memory()
	if pendingFrom(v.container) > 0 && fix.ResizeInfeasible(c) {
		why := fmt.Sprintf("the resize to %s is infeasible, and demand above %s is unknown.", limit, memsize.FormatSize(pendingFrom(v.container)))
		if more, ok := memsize.RaiseLimit(c, v.container, false, memsize.Need{Why: why}); ok {
			f.Remedies = []check.Remedy{more}
			return
		}
	}
	f.Headline, f.ShortFix = check.Headline(fmt.Sprintf("%s before the resize to %s", f.Headline, limit)), "verify the resize"
	if pendingFrom(v.container) > 0 {
		f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Wait for the resize to %s, which the kubelet has not applied yet.", limit),
			Steps: change.Describe(change.Pod(c.Object.Namespace, c.Object.Name))}}
		return
	}
	f.Remedies = []check.Remedy{check.NoChange(fmt.Sprintf("Monitor the container. It has not been killed since it was resized to %s.", limit))}
}
