package memory

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(memoryHealthy, report.MemoryHealthy) }

// memoryHealthy reports that a pod's memory is healthy, with the figures that show it: no OOM in any of its cgroups or in its status, no
// throttling by memory.high, and room below the limit.
func memoryHealthy(pod *facts.Pod) []check.Finding {
	if pod.GroupsErr != nil || pod.Ended() || hasMemoryWarning(pod) {
		return nil
	}
	e := oomOf(pod)
	if !memoryCountersAreZero(pod, e) || len(e.kills) > 0 {
		return nil
	}
	var because []report.Evidence
	because = append(because, eventsEvidence(pod.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill", "max")...)
	var parts []string
	for _, container := range pod.Containers() {
		if end := container.End(); end != nil && (end.Reason == facts.ReasonOOMKilled || exits.BySIGKILL(end) || exits.StartFailed(pod, container)) {
			return nil
		}
		g, ok := pod.ContainerGroup(container.Name)
		if !ok {
			continue
		}
		scope := e.Scopes[container.Name]
		text, quoted, hasHeadroom := describeMemoryHeadroom(pod, container.Name, g)
		if !hasHeadroom {
			return nil
		}
		parts = append(parts, text)
		because = append(because, quoted...)
		if !e.Known {
			because = append(because, eventsEvidence(pod.Node, scope, false, "container "+container.Name, "oom", "oom_kill", "max")...)
		}
	}
	podNear := podNearLimit(pod)
	if len(parts) == 0 || podNear == facts.Yes {
		return nil
	}
	f := check.NewFinding(report.MemoryHealthy, report.Proven, pod.Subject(""),
		fmt.Sprintf("No OOM kills and no memory pressure at a limit: %s.", strings.Join(parts, "; ")), check.DedupeEvidence(because)...)
	describeSizing(pod, &f)
	if slices.ContainsFunc(memoryGroups(pod), mostlyFull) {
		f.Cap(report.Likely) // a sample of seconds cannot exclude a slow leak
	}
	if podNear == facts.Unknown || !allContainersFreeOfThrashing(pod) {
		f.Cap(report.Likely)
	}
	return []check.Finding{f}
}

// memoryCountersAreZero reports whether the counters for OOMs, OOM kills and memory.high are zero for the pod and its containers. It is
// false if a counter is known neither for the pod nor for a container that has a cgroup.
func memoryCountersAreZero(pod *facts.Pod, e oomEvidence) bool {
	for _, key := range []string{"oom", "oom_kill", "high"} {
		n, knownForPod := e.Slice.SubtreeCount(key)
		if n > 0 {
			return false
		}
		for _, container := range pod.Containers() {
			if _, exists := pod.ContainerGroup(container.Name); !exists {
				continue
			}
			if n, known := e.Scopes[container.Name].SubtreeCount(key); n > 0 || (!known && !knownForPod) {
				return false
			}
		}
	}
	return true
}

func mostlyFull(group memcg.Group) bool {
	held, ok := group.Stat.Held()
	return group.HasLimit() && group.StatErr == nil && ok && float64(held.Bytes) >= nearLimit*float64(group.Limit.Bytes)
}

// hasMemoryWarning reports whether the pod has a memory finding that involves no OOM kill.
func hasMemoryWarning(pod *facts.Pod) bool {
	for _, find := range []func(*facts.Pod) []check.Finding{memoryReclaimThrash, memoryHighThrottled, memoryNearLimit} {
		if len(find(pod)) > 0 {
			return true
		}
	}
	return len(hugePagesRefused(pod)) > 0
}

// podNearLimit returns whether the pod's own cgroup is near its memory limit. That cgroup includes all containers, and what their earlier
// runs left behind.
func podNearLimit(pod *facts.Pod) facts.Answer {
	m := inuse.MemoryOfCgroup(pod, memcg.ReadGroup(pod, pod.Groups.Pod, "the pod's cgroup", "", oomOf(pod).Slice))
	if limit, limited := pod.MemoryLimit(); limited {
		m.Limit = limit
	}
	m.Swappable = 0 // a pod that has to swap is not healthy
	m.Flat = m.NearLimit() == facts.Yes && isUsageFlat(pod, pod.OnlyContainerName(), m.Limit)
	return m.NearLimit()
}

// allContainersFreeOfThrashing reports whether every running container's cgroup was read, and shows that reclaim costs it nothing.
func allContainersFreeOfThrashing(pod *facts.Pod) bool {
	for _, container := range pod.Containers() {
		if _, read := pod.ContainerGroup(container.Name); container.Running() && !read {
			return false
		}
	}
	return !slices.ContainsFunc(memoryGroups(pod), func(group memcg.Group) bool { return !group.IsPod(pod) && mayThrash(pod, group) })
}

// describeMemoryHeadroom describes a container's usage, and reports whether it has headroom: its unreclaimable memory is well below the
// limit, or is flat. Page cache fills a limit without harm.
func describeMemoryHeadroom(pod *facts.Pod, name string, g cgroup.Group) (string, []report.Evidence, bool) {
	current, err := g.MemoryCurrent()
	if err != nil {
		pod.Gaps.AddError(pod.FilePath(g.File("memory.current")), err, "how much memory container "+name+" uses", "")
		return "", nil, false
	}
	because := []report.Evidence{pod.FileEvidence(g.File("memory.current"), "", fmt.Sprint(current), "container "+name)}
	limit, err := g.MemoryMax()
	if err != nil {
		path := pod.FilePath(g.File("memory.max"))
		if pod.ExitedInSample(name) {
			pod.Gaps.AddFailure(path, report.FailureNotFound, "", "container "+name+" exited while it was measured", "run this again")
		}
		pod.Gaps.AddError(path, err, "how close container "+name+" is to its memory limit", "")
		return "", nil, false
	}
	because = append(because, pod.FileEvidence(g.File("memory.max"), "", limit.String(), "the container's limit"))
	if limit.Max {
		return fmt.Sprintf("container %s uses %s and has no limit", name, check.BytesWithExact(current)), because, true
	}
	group := memcg.ReadGroup(pod, g, "container "+name, name, memcg.Events{})
	m := inuse.MemoryOfCgroup(pod, group)
	held := current
	text := "in use"
	if h, _ := group.Stat.Held(); m.Basis == inuse.Unreclaimable && m.UnreclaimableBytes <= current {
		held = m.UnreclaimableBytes
		text = "unreclaimable"
		because = append(because, pod.FileEvidence(g.File("memory.stat"), "anon + shmem + kernel − slab_reclaimable + sock + unevictable", fmt.Sprint(held), "unreclaimable without swap: "+h.Arithmetic))
	}
	usage := usageOfGroup(pod, group)
	because = append(because, usage.because...)
	if usage.top != "" {
		text += ", kubectl top shows " + usage.top
	}
	if m.NearLimit() != facts.No {
		if !isUsageFlat(pod, name, limit.Bytes) {
			return "", nil, false
		}
		text += " and flat"
	}
	return fmt.Sprintf("container %s uses %s of its limit of %s (%s), %s %s", name, check.BytesWithExact(current), check.BytesWithExact(limit.Bytes),
		check.Percent(float64(current)/float64(limit.Bytes)), check.Bytes(held), text), because, true
}
