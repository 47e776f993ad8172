package cpu

import (
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/procs"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Resources lays out limits, counters and use, level by level: the containers,
// then the pod and what is above it.
func Resources(pod *facts.Pod) *report.Resources {
	c := podOf(pod)
	out := &report.Resources{QOSClass: string(c.Object.Status.QOSClass)}
	if c.First != nil {
		out.SampleSeconds = seconds(c.WallUsec)
	}
	if c.GroupsErr != nil {
		return out
	}
	if pod := cputime.PodAndAncestorLevels(c.Pod)[0]; pod.Readings.Kubelet != nil {
		out.SampleSeconds = seconds(pod.Readings.Usec)
	}
	e := memcg.EventsOf(c.Pod)
	for _, k := range c.CPU() {
		level := c.resourceLevel(k.OwnLevel(), e.Scopes[k.Name])
		if adj, arithmetic, err := c.OOMScoreAdj(k.Name); err == nil {
			level.OOMScoreAdj, level.OOMScoreAdjRule = &adj, arithmetic
		}
		level.OOMScoreAdjLive = procs.OOMScoreAdjs(c.Pod, k.Container)
		out.Containers = append(out.Containers, level)
	}
	for i, l := range cputime.PodAndAncestorLevels(c.Pod) {
		events := e.Slice
		if i > 0 {
			if l.Group.Path == "/" {
				continue
			}
			events = memcg.Events{}
			if i-1 < len(e.Above) {
				events = e.Above[i-1]
			}
		}
		out.Containers = append(out.Containers, c.resourceLevel(l, events))
	}
	return out
}

func (c *Pod) resourceLevel(l *Level, events memcg.Events) report.ResourceLevel {
	return report.ResourceLevel{
		Name:   l.Name,
		Level:  string(l.Kind),
		Cgroup: l.Group.Path,
		CPU:    c.cpuFacts(l),
		Memory: memoryFacts(l.Group, events),
	}
}

func (c *Pod) cpuFacts(l *Level) *report.CPUFacts {
	f := report.CPUFacts{}
	if l.MaxErr == nil {
		f.Quota = &report.Limit{Value: l.Max.Quota, Unlimited: l.Max.Max}
		f.Period = &l.Max.Period
	}
	f.Weight = facts.ValueOrNil(l.Group.CPUWeight())
	if t, _ := l.RateOrLifetime(); l.StatErr == nil && t.HasBandwidth {
		throttled, periods := int64(t.Throttled), int64(t.Periods)
		f.Throttled, f.Periods = &throttled, &periods
	}
	if t, _ := l.RateOrLifetime(); l.StatErr == nil && t.HasUsage {
		f.Usage = &t.UsageUsec
	}
	f.Waiting = c.waited(l)
	if l.Readings.Kubelet != nil {
		f.SampleSeconds = seconds(l.Readings.Usec)
	}
	if f == (report.CPUFacts{}) {
		return nil
	}
	return &f
}

// seconds are whole milliseconds.
func seconds(usec uint64) *float64 {
	s := float64(usec/1000) / 1000
	return &s
}

// waited is the time some thread of the group waited for CPU (PSI some), in
// the sample or, without one, since the group was made.
func (c *Pod) waited(l *Level) *uint64 {
	now, err := l.Group.Pressure("cpu")
	if err != nil || now.Some == nil {
		return nil
	}
	if c.First == nil && l.Readings.Kubelet == nil {
		return &now.Some.Total
	}
	waited, ok := c.GrowthOf(l.Group, facts.PressureSome)
	return present(waited.Usec, ok)
}

func memoryFacts(g cgroup.Group, events memcg.Events) *report.MemoryFacts {
	f := memcg.Facts(g)
	get := events.LocalCount
	if events.Group.FS != nil && events.LocalErr != nil {
		get = events.SubtreeCount
	}
	if events.Group.FS != nil {
		f.OOM, f.OOMKill, f.OOMGroupKill = present(get("oom")), present(get("oom_kill")), present(get("oom_group_kill"))
	}
	if f == (report.MemoryFacts{}) {
		return nil
	}
	return &f
}

func present(v uint64, ok bool) *uint64 {
	if !ok {
		return nil
	}
	return &v
}
