package memory

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// oomHeadline says how often, and at whose limit.
func oomHeadline(pod *facts.Pod, v oomVerdict) string {
	if v.line != nil && v.confidence == report.Possible {
		return "possibly " + oomHow(pod, v)
	}
	return oomHow(pod, v)
}

func oomHow(pod *facts.Pod, v oomVerdict) string {
	size := ""
	if bytes := metLimit(pod, v); bytes > 0 {
		size = asWritten(pod, v.container, bytes) + " "
	}
	switch v.limit {
	case limitContainer:
		_, whose := pod.LimitField(v.container.Name, corev1.ResourceMemory)
		switch whose {
		case facts.OwnLimit:
			return killedAt(pod, v, "its "+size+"memory limit")
		case facts.DefaultLimit:
			return killedAt(pod, v, "the LimitRange's default "+size+"memory limit")
		}
		return killedAt(pod, v, "the pod's "+size+"memory limit")
	case limitPod:
		return killedAt(pod, v, "the pod's "+size+"memory limit")
	case limitAllocatable:
		return "the node's pods together hit the " + size + "allocatable memory limit"
	case limitNode, limitAbovePods:
		if low, ok := v.lowMemory(); ok {
			return lowMemoryHeadline("the node's", low)
		}
		if l, ok := findOwnLimit(pod, v); ok {
			return "the node " + l.met()
		}
		if v.earlier && v.mayBeOfLastRun() {
			return "lost a process when the node ran out of memory"
		}
		if v.earlier {
			return "the node ran out of memory during an earlier run"
		}
		onlyStatus := len(v.because) <= 1 && !v.logged()
		if hasNoLimit(pod, v.container) && onlyStatus {
			return "most likely the node ran out of memory; the container has no limit"
		}
		if _, other := largerThanVictim(pod, v); hasNoLimit(pod, v.container) && !other {
			return "the node ran out of memory, and the container has no memory limit"
		}
		return "the node ran out of memory"
	case limitNUMA:
		return numaOOMOf(pod.Node, v.last()).headline()
	}
	return "the available data does not show which memory limit was reached"
}

// killedAt says what a container lost at a limit, and how often.
func killedAt(pod *facts.Pod, v oomVerdict, limit string) string {
	container := v.container
	end := v.container.End()
	n := killsInHeadline(pod, v)
	firstRun := end == nil && container.Running() && container.Status.RestartCount == 0
	inferred := v.confidence == report.Likely && !v.logged() && pod.GroupsErr != nil
	switch {
	case v.earlier && v.mayBeOfLastRun():
		return "lost a process at " + limit
	case v.earlier:
		return "hit " + limit + " in an earlier run"
	case livesOn(pod, v):
		return "lost " + killsText(lostProcesses(pod, container)) + " at " + limit
	case n > 0:
		text := fmt.Sprintf("hit %s %d times", limit, n)
		if processes := oomOf(pod).Slice.OOMKilledProcesses(); processes != nil && *processes > n && len(oomVictims(pod, oomOf(pod))) == 1 { // each took several
			text += ", killing " + killsText(*processes)
		}
		return text
	case end != nil && end.ExitCode != exits.SIGKILL && !container.Running():
		return "lost a process at " + limit
	case firstRun && pod.GroupsErr != nil && !pod.KilledSinceStatus(container):
		return "still running, but lost a process at " + limit
	case inferred:
		return "most likely hit " + limit
	}
	return "hit " + limit
}

// killsInHeadline is the number of times that the container was killed at its own or its pod's limit, if that is known and more than one.
func killsInHeadline(pod *facts.Pod, v oomVerdict) uint64 {
	endedAtOwnLimit := (v.limit == limitContainer || v.limit == limitPod) && !v.earlier && !livesOn(pod, v)
	if n, counted := deaths(pod, v); endedAtOwnLimit && counted && n > 1 {
		return n
	}
	return 0
}

// mayBeOfLastRun reports whether a kill that the status does not show may have happened during the container's last run.
func (v oomVerdict) mayBeOfLastRun() bool {
	end := v.container.End()
	if end == nil || end.Reason == "Unknown" {
		return false
	}
	if !v.line.Time.HasWall {
		return true
	}
	return !end.StartedAt.IsZero() && v.line.Time.Wall.After(end.StartedAt.Time)
}

// asWritten is a limit as the pod's spec has it, if it does.
func asWritten(pod *facts.Pod, container facts.Container, bytes uint64) string {
	lists := []corev1.ResourceList{container.Resources.Limits}
	if pod.Object.Spec.Resources != nil {
		lists = append(lists, pod.Object.Spec.Resources.Limits)
	}
	for _, list := range lists {
		if q := list.Memory(); !q.IsZero() && memcg.PageFloor(uint64(q.Value())) == bytes {
			return q.String()
		}
	}
	return check.Bytes(bytes)
}

// metLimit is the size of the limit that was met, 0 where it is not known.
func metLimit(pod *facts.Pod, v oomVerdict) uint64 {
	if n := len(v.kills); n > 0 && v.kills[n-1].limitBytes() > 0 {
		return v.kills[n-1].limitBytes()
	}
	switch v.limit {
	case limitContainer:
		if resizedSinceKill(pod, v) {
			return pendingFrom(v.container)
		}
		if own := memcg.ContainerLimits(v.container); len(own) > 0 {
			return own[0]
		}
		fallthrough
	case limitPod:
		limit, _ := pod.MemoryLimit()
		return limit
	}
	return 0
}

// deaths counts the container's kills at the limit that it hit last. The counters are the pod's, so the count is unknown if they
// include kills at other limits, or if several containers were killed and their exits do not add up to the kills.
func deaths(pod *facts.Pod, v oomVerdict) (uint64, bool) {
	e := oomOf(pod)
	ooms, okO := e.Slice.SubtreeCount("oom")
	kills, okK := e.Slice.SubtreeCount("oom_kill")
	if groups, ok := e.Slice.SubtreeCount("oom_group_kill"); ok && groups > 0 {
		kills = groups
	}
	if counted := okO && okK; !counted || kills == 0 || kills > ooms {
		return 0, false
	}
	if victims := oomVictims(pod, e); len(victims) != 1 {
		all := uint64(0)
		for _, container := range victims {
			all += endings(container)
		}
		if all != kills {
			return 0, false
		}
		kills = endings(v.container)
	}
	for _, k := range v.kills {
		if limit := k.limitBytes(); limit > 0 && limit != metLimit(pod, v) {
			return 0, false // it was resized between them
		}
	}
	return kills, true
}

// timesKilled is the best count of a container's OOM kills that any source has. A status shows only the last exit, so its restarts
// stand in where that was a kill.
func timesKilled(pod *facts.Pod, v oomVerdict) uint64 {
	if n, counted := deaths(pod, v); counted {
		return n
	}
	container := v.container
	n := max(1, uint64(len(v.kills)), lostProcesses(pod, container))
	if end := container.End(); end != nil && end.Reason == facts.ReasonOOMKilled {
		return max(n, endings(container))
	}
	return n
}

// endings counts how often a container ended.
func endings(container facts.Container) uint64 {
	if container.Status == nil {
		return 0
	}
	n := uint64(max(container.Status.RestartCount, 0))
	if container.End() != nil && !container.Running() {
		n++
	}
	return n
}

// logged reports whether the kernel log has the kill.
func (v oomVerdict) logged() bool { return v.line != nil || len(v.kills) > 0 }
