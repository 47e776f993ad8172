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

// memoryHealthy says what was checked of a pod's memory and the numbers that
// show it well: no OOM at any level of the pod, none in its status, nothing
// throttled by memory.high, and room left that the kernel need not make first.
func memoryHealthy(c *facts.Pod) []check.Finding {
	if c.GroupsErr != nil || c.Ended() || memoryTrouble(c) {
		return nil
	}
	e := oomOf(c)
	for _, key := range []string{"oom", "oom_kill", "high"} {
		n, inPod := e.Slice.SubtreeCount(key)
		if n > 0 {
			return nil
		}
		for _, k := range c.Containers() {
			if _, stands := c.ContainerGroup(k.Name); !stands {
				continue
			}
			if n, known := e.Scopes[k.Name].SubtreeCount(key); n > 0 || !known && !inPod {
				return nil
			}
		}
	}
	if len(e.kills) > 0 {
		return nil
	}
	var because []report.Evidence
	because = append(because, eventsEvidence(c.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill", "max")...)
	var parts []string
	for _, k := range c.Containers() {
		if end := k.End(); end != nil && (end.Reason == facts.ReasonOOMKilled || end.ExitCode == 137 || exits.StartFailed(c, k)) {
			return nil
		}
		g, ok := c.ContainerGroup(k.Name)
		if !ok {
			continue
		}
		scope := e.Scopes[k.Name]
		text, quoted, well := memoryWell(c, k.Name, g)
		if !well {
			return nil
		}
		parts = append(parts, text)
		because = append(because, quoted...)
		if !e.Known {
			because = append(because, eventsEvidence(c.Node, scope, false, "container "+k.Name, "oom", "oom_kill", "max")...)
		}
	}
	podNear := podNearLimit(c)
	if len(parts) == 0 || podNear == facts.Yes {
		return nil
	}
	f := check.NewFinding(report.MemoryHealthy, report.Proven, c.Subject(""),
		fmt.Sprintf("No OOM kills and no memory pressure at a limit: %s.", strings.Join(parts, "; ")), check.DedupeEvidence(because)...)
	describeSizing(c, &f)
	if slices.ContainsFunc(memoryGroups(c), mostlyFull) {
		f.Cap(report.Likely) // a sample of seconds cannot exclude a slow leak
	}
	if podNear == facts.Unknown || !allMeasured(c) {
		f.Cap(report.Likely)
	}
	return []check.Finding{f}
}

func mostlyFull(m memcg.Group) bool {
	held, ok := m.Stat.Held()
	return m.HasLimit() && m.StatErr == nil && ok && float64(held.Bytes) >= nearLimit*float64(m.Limit.Bytes)
}

// memoryTrouble says whether a warning of the pod's memory stands
// that needs no OOM.
func memoryTrouble(c *facts.Pod) bool {
	for _, find := range []func(*facts.Pod) []check.Finding{memoryReclaimThrash, memoryHighThrottled, memoryNearLimit} {
		if len(find(c)) > 0 {
			return true
		}
	}
	return len(hugePagesRefused(c)) > 0
}

// podNearLimit judges the pod's own cgroup, which holds all its containers and what their earlier runs left behind.
func podNearLimit(c *facts.Pod) facts.Answer {
	m := inuse.MemoryOfCgroup(c, memcg.ReadGroup(c, c.Groups.Pod, "the pod's cgroup", "", oomOf(c).Slice))
	if limit, limited := c.MemoryLimit(); limited {
		m.Limit = limit
	}
	m.Swappable = 0 // a pod that has to swap is not healthy
	m.Flat = m.NearLimit() == facts.Yes && flat(c, c.OnlyContainerName(), m.Limit)
	return m.NearLimit()
}

// allMeasured reports whether every running container's cgroup was read, and shows that reclaim costs it nothing.
func allMeasured(c *facts.Pod) bool {
	for _, k := range c.Containers() {
		if _, read := c.ContainerGroup(k.Name); k.Running() && !read {
			return false
		}
	}
	return !slices.ContainsFunc(memoryGroups(c), func(m memcg.Group) bool { return !m.IsPod(c) && mayThrash(c, m) })
}

// memoryWell says whether a container has room: what cannot be taken back
// stays well below its limit, or is flat. Page cache fills a limit without harm.
func memoryWell(c *facts.Pod, name string, g cgroup.Group) (string, []report.Evidence, bool) {
	current, err := g.MemoryCurrent()
	if err != nil {
		c.Gaps.AddError(c.FilePath(g.File("memory.current")), err, "how much memory container "+name+" uses", "")
		return "", nil, false
	}
	because := []report.Evidence{c.FileEvidence(g.File("memory.current"), "", fmt.Sprint(current), "container "+name)}
	limit, err := g.MemoryMax()
	if err != nil {
		path := c.FilePath(g.File("memory.max"))
		if c.ExitedInSample(name) {
			c.Gaps.AddFailure(path, report.FailureNotFound, "", "container "+name+" exited while it was measured", "run this again")
		}
		c.Gaps.AddError(path, err, "how close container "+name+" is to its memory limit", "")
		return "", nil, false
	}
	because = append(because, c.FileEvidence(g.File("memory.max"), "", limit.String(), "the container's limit"))
	if limit.Max {
		return fmt.Sprintf("container %s uses %s and has no limit", name, check.BytesWithExact(current)), because, true
	}
	group := memcg.ReadGroup(c, g, "container "+name, name, memcg.Events{})
	m := inuse.MemoryOfCgroup(c, group)
	held, text := current, "in use"
	if h, _ := group.Stat.Held(); m.Basis == inuse.Unreclaimable && m.Held <= current {
		held, text = m.Held, "unreclaimable"
		because = append(because, c.FileEvidence(g.File("memory.stat"), "anon + shmem + kernel − slab_reclaimable + sock + unevictable", fmt.Sprint(held), "unreclaimable without swap: "+h.Arithmetic))
	}
	usage := usageOfGroup(c, group)
	because = append(because, usage.because...)
	if usage.top != "" {
		text += ", kubectl top shows " + usage.top
	}
	if m.NearLimit() != facts.No {
		if !flat(c, name, limit.Bytes) {
			return "", nil, false
		}
		text += " and flat"
	}
	return fmt.Sprintf("container %s uses %s of its limit of %s (%s), %s %s", name, check.BytesWithExact(current), check.BytesWithExact(limit.Bytes),
		check.Percent(float64(current)/float64(limit.Bytes)), check.Bytes(held), text), because, true
}
