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

// oomHeadline says how often the container was killed, and at which limit.
func oomHeadline(pod *facts.Pod, v oomVerdict) string {
	if loggedWithoutCgroup := v.line != nil; loggedWithoutCgroup && v.confidence == report.Possible {
		return "possibly " + describeOOMKill(pod, v)
	}
	return describeOOMKill(pod, v)
}

// describeOOMKill returns the headline for an OOM kill, which names the limit that was hit.
func describeOOMKill(pod *facts.Pod, v oomVerdict) string {
	size := ""
	if bytes := reachedLimitBytes(pod, v); bytes > 0 {
		size = formatLimitAsInSpec(pod, v.container, bytes) + " "
	}
	switch v.limit {
	case limitContainer:
		_, whose := pod.LimitField(v.container.Name, corev1.ResourceMemory)
		switch whose {
		case facts.OwnLimit:
			return describeKillAtLimit(pod, v, "its "+size+"memory limit")
		case facts.DefaultLimit:
			return describeKillAtLimit(pod, v, "the LimitRange's default "+size+"memory limit")
		}
		return describeKillAtLimit(pod, v, "the pod's "+size+"memory limit")
	case limitPod:
		return describeKillAtLimit(pod, v, "the pod's "+size+"memory limit")
	case limitAllocatable:
		return "the node's pods together hit the " + size + "allocatable memory limit"
	case limitNode, limitAbovePods:
		return describeNodeOOMKill(pod, v)
	case limitNUMA:
		return numaOOMOf(pod.Node, v.lastLoggedKill()).headline()
	}
	return "the available data does not show which memory limit was reached"
}

// describeNodeOOMKill returns the headline for a container that was killed because its node ran out of memory. It mentions that the
// container has no limit, unless another process used far more memory.
func describeNodeOOMKill(pod *facts.Pod, v oomVerdict) string {
	if low, ok := v.lowMemory(); ok {
		return lowMemoryHeadline("the node's", low)
	}
	if l, ok := findNodeContainerLimit(pod, v); ok {
		return "the node " + l.hitText()
	}
	if v.earlier && v.mayBeInLastRun() {
		return "lost a process when the node ran out of memory"
	}
	if v.earlier {
		return "the node ran out of memory during an earlier run"
	}
	onlyStatus := len(v.because) <= 1 && !v.isInKernelLog()
	if hasNoLimit(pod, v.container) && onlyStatus {
		return "most likely the node ran out of memory; the container has no limit"
	}
	if _, otherIsLarger := processLargerThanVictim(pod, v); hasNoLimit(pod, v.container) && !otherIsLarger {
		return "the node ran out of memory, and the container has no memory limit"
	}
	return "the node ran out of memory"
}

// describeKillAtLimit says whether the container or only a process was killed at a limit, and how often.
func describeKillAtLimit(pod *facts.Pod, v oomVerdict, limit string) string {
	container := v.container
	end := v.container.End()
	n := killsInHeadline(pod, v)
	firstRun := end == nil && container.Running() && container.Status.RestartCount == 0
	cgroupsUnread := pod.GroupsErr != nil
	inferred := v.confidence == report.Likely && !v.isInKernelLog() && cgroupsUnread
	switch {
	case v.earlier && v.mayBeInLastRun():
		return "lost a process at " + limit
	case v.earlier:
		return "hit " + limit + " in an earlier run"
	case survivedAllKills(pod, v):
		return "lost " + killsText(killedProcessCount(pod, container)) + " at " + limit
	case n > 0:
		return describeRepeatedKills(pod, limit, n)
	case end != nil && end.ExitCode != exits.SIGKILL && !container.Running(): // the victim was not the main process
		return "lost a process at " + limit
	case firstRun && cgroupsUnread && !pod.KilledSinceStatus(container):
		return "still running, but lost a process at " + limit
	case inferred:
		return "most likely hit " + limit
	}
	return "hit " + limit
}

// describeRepeatedKills says that a limit was hit n times. It adds the number of killed processes if that is higher and all of them were in
// one container.
func describeRepeatedKills(pod *facts.Pod, limit string, n uint64) string {
	text := fmt.Sprintf("hit %s %d times", limit, n)
	if processes := oomOf(pod).Slice.OOMKilledProcesses(); processes != nil && *processes > n && len(oomVictims(pod, oomOf(pod))) == 1 {
		text += ", killing " + killsText(*processes)
	}
	return text
}

// killsInHeadline is the number of times that the container was killed at its own or its pod's limit, if that is known and more than one.
func killsInHeadline(pod *facts.Pod, v oomVerdict) uint64 {
	endedAtOwnLimit := (v.limit == limitContainer || v.limit == limitPod) && !v.earlier && !survivedAllKills(pod, v)
	if n, counted := exactKillCount(pod, v); endedAtOwnLimit && counted && n > 1 {
		return n
	}
	return 0
}

// mayBeInLastRun reports whether a kill that the status does not show may have happened during the container's last run.
func (v oomVerdict) mayBeInLastRun() bool {
	end := v.container.End()
	if end == nil || end.Reason == "Unknown" {
		return false
	}
	if !v.line.Time.HasWall {
		return true // without a time, the last run cannot be excluded
	}
	return !end.StartedAt.IsZero() && v.line.Time.Wall.After(end.StartedAt.Time)
}

// formatLimitAsInSpec formats a limit as the pod's spec writes it, if the spec has that limit.
func formatLimitAsInSpec(pod *facts.Pod, container facts.Container, bytes uint64) string {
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

// reachedLimitBytes returns the size of the limit that was hit, or 0 if it is unknown. It prefers the size in the kernel log. A container
// without a limit falls back to the pod's.
func reachedLimitBytes(pod *facts.Pod, v oomVerdict) uint64 {
	if n := len(v.kills); n > 0 && v.kills[n-1].limitBytes() > 0 {
		return v.kills[n-1].limitBytes()
	}
	switch v.limit {
	case limitContainer:
		if resizeOrderOf(pod, v) != killedAtPresentLimit {
			return limitBeforeResize(pod, v)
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

// exactKillCount returns how often the container was killed at the limit that it hit last, from the pod's cgroup counters. It returns false
// if they include kills at other limits. If several containers were killed, it uses the container's exit count, provided that all exits add
// up to the pod's kills.
func exactKillCount(pod *facts.Pod, v oomVerdict) (uint64, bool) {
	e := oomOf(pod)
	ooms, hasOOMCount := e.Slice.SubtreeCount("oom")
	kills, hasKillCount := e.Slice.SubtreeCount("oom_kill")
	if groups, ok := e.Slice.SubtreeCount("oom_group_kill"); ok && groups > 0 {
		kills = groups // oom_kill counts each process of a group kill
	}
	if counted := hasOOMCount && hasKillCount; !counted || kills == 0 || kills > ooms { // a kill at a limit above the pod does not count as its OOM
		return 0, false
	}
	if victims := oomVictims(pod, e); len(victims) != 1 {
		totalExits := uint64(0)
		for _, container := range victims {
			totalExits += exitCount(container)
		}
		if totalExits != kills {
			return 0, false
		}
		kills = exitCount(v.container)
	}
	for _, k := range v.kills {
		if limit := k.limitBytes(); limit > 0 && limit != reachedLimitBytes(pod, v) {
			return 0, false // it was resized between them
		}
	}
	return kills, true
}

// estimatedKillCount returns the best count of a container's OOM kills from any source. A status shows only the last exit, so the restart
// count is used if that exit was an OOM kill.
func estimatedKillCount(pod *facts.Pod, v oomVerdict) uint64 {
	if n, counted := exactKillCount(pod, v); counted {
		return n
	}
	container := v.container
	n := max(1, uint64(len(v.kills)), killedProcessCount(pod, container))
	if end := container.End(); end != nil && end.Reason == facts.ReasonOOMKilled {
		return max(n, exitCount(container))
	}
	return n
}

// exitCount returns how often a container has exited.
func exitCount(container facts.Container) uint64 {
	if container.Status == nil {
		return 0
	}
	n := uint64(max(container.Status.RestartCount, 0))
	if container.End() != nil && !container.Running() {
		n++
	}
	return n
}

// isInKernelLog reports whether the kernel log has the kill.
func (v oomVerdict) isInKernelLog() bool { return v.line != nil || len(v.kills) > 0 }
