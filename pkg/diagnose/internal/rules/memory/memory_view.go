package memory

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// memoryGroups are the groups of the pod's containers, then the pod's own.
func memoryGroups(c *facts.Pod) []memcg.Group {
	if c.GroupsErr != nil || c.Ended() {
		return nil
	}
	e := oomOf(c)
	var out []memcg.Group
	for _, k := range c.Containers() {
		if g, ok := c.ContainerGroup(k.Name); ok {
			out = append(out, memcg.ReadGroup(c, g, "container "+k.Name, k.Name, e.Scopes[k.Name]))
		}
	}
	only := ""
	for _, k := range c.Containers() {
		if memcg.PodLimitMirrorsContainer(c, k) {
			only = k.Name
		}
	}
	return append(out, memcg.ReadGroup(c, c.Groups.Pod, "the pod's cgroup", only, e.Slice))
}

// countEvidence quotes an event with what was added to it in the sample.
// memoryCount quotes an event with what the sample added to it.
func memoryCount(c *facts.Pod, m memcg.Group, key, what string) []report.Evidence {
	value, local, ok := m.EventCount(key)
	if !ok {
		return nil
	}
	file := "memory.events"
	if local {
		file = "memory.events.local"
	}
	means := what + " since the cgroup was created"
	if grown, ok := grownEvent(c, m, key); ok {
		means = fmt.Sprintf("+%d during the sample: %s", grown, what)
	}
	return []report.Evidence{c.FileEvidence(m.Group.File(file), key, fmt.Sprint(value), means)}
}

// grownEvent is the growth of the counter that count reads.
func grownEvent(c *facts.Pod, m memcg.Group, key string) (uint64, bool) {
	_, local, ok := m.EventCount(key)
	if !ok {
		return 0, false
	}
	return c.Node.Grown(m.Group, func(g cgroup.Group) (uint64, bool) {
		read := g.MemoryEvents
		if local {
			read = g.MemoryEventsLocal
		}
		e, err := read()
		return memcg.Counter(e, err, key)
	})
}

// grownStat is the growth of a key of memory.stat.
func grownStat(c *facts.Pod, m memcg.Group, key string) (uint64, bool) {
	return c.Node.Grown(m.Group, func(g cgroup.Group) (uint64, bool) {
		s, err := g.MemoryStat()
		if err != nil {
			return 0, false
		}
		return s.Get(key)
	})
}

// stall is how much of the time tasks of a group waited for memory (PSI):
// shares of the sample, or without one of the kernel's last 10 seconds.
type stall struct {
	some, full float64
	over       string // "of the sample", "of the last 10 s"
	evidence   []report.Evidence
}

// figures show how much time the waiting took.
func (s stall) figures() []report.Figure {
	if s.some <= 0 {
		return nil
	}
	share := min(s.some, 1)
	return []report.Figure{{Name: "waiting", Share: &share, Text: fmt.Sprintf("%s %s was spent waiting for memory", check.Percent(s.some), s.over)}}
}

// memoryStall is false where the kernel keeps no such figures, or they were not
// read.
func memoryStall(c *facts.Pod, g cgroup.Group) (stall, bool) {
	now, err := g.Pressure("memory")
	if err != nil {
		c.Gaps.AddError(c.FilePath(g.File("memory.pressure")), err, "how much time reclaim costs", "")
		return stall{}, false
	}
	s := stall{over: "of the last 10s"}
	for _, kind := range []string{"some", "full"} {
		line := pressureLine(now, kind)
		if line == nil {
			continue
		}
		who := map[string]string{"some": "at least one thread", "full": "all threads"}[kind]
		share := min(line.Avg10/100, 1)
		e := c.FileEvidence(g.File("memory.pressure"), kind+" avg10", fmt.Sprintf("%.2f", line.Avg10), "percentage of 10s in which "+who+" waited for memory")
		quoted := []report.Evidence{e}
		if waited, ok := c.GrowthOf(g, memoryStalls[kind]); ok {
			share, s.over = waited.Share(), "of "+waited.Between.Timed()
			e = c.FileEvidence(g.File("memory.pressure"), kind+" total", fmt.Sprint(line.Total), fmt.Sprintf("+%d µs in %s: %s waited for memory", waited.Usec, waited.Between.Timed(), who))
			quoted = append([]report.Evidence{e}, waited.Between.Evidence(waited.Meter.Series)...)
		}
		if kind == "some" {
			s.some = share
		} else {
			s.full = share
		}
		s.evidence = append(s.evidence, quoted...)
	}
	return s, len(s.evidence) > 0
}

// memoryStalls are the meters of waiting for memory, by the line of PSI.
var memoryStalls = map[string]facts.WaitMeter{
	"some": {File: "memory.pressure", Field: "some total", Read: stalledUsec("some"), Series: kubeletstats.MemoryWaiting},
	"full": {File: "memory.pressure", Field: "full total", Read: stalledUsec("full"), Series: kubeletstats.MemoryStalled},
}

func stalledUsec(kind string) func(cgroup.Group) (uint64, bool) {
	return func(g cgroup.Group) (uint64, bool) {
		p, err := g.Pressure("memory")
		if err != nil {
			return 0, false
		}
		line := pressureLine(p, kind)
		if line == nil {
			return 0, false
		}
		return line.Total, true
	}
}

func pressureLine(p cgroup.Pressure, kind string) *cgroup.PressureLine {
	if kind == "some" {
		return p.Some
	}
	return p.Full
}

// most is the larger share: a file may lack a line.
func (s stall) most() float64 { return max(s.some, s.full) }

// limitOfGroup raises the limit of a container's or the pod's cgroup.
func limitOfGroup(c *facts.Pod, m memcg.Group, need memsize.Need) (check.Remedy, bool) {
	for _, k := range c.Containers() {
		if k.Name == m.Container {
			return memsize.RaiseLimit(c, k, false, need)
		}
	}
	return memsize.RaiseLimit(c, facts.Container{}, true, need)
}
