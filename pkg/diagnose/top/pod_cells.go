package top

import (
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// topCPU is the use, the limit and the waiting of one cgroup.
func (p *tablePod) topCPU(l *cputime.Level) report.TopCPU {
	var out report.TopCPU
	if l.Rate.HasUsage { // usage is valid even if the limit changed between samples
		out.Used = &l.Rate.UsedCPUs
	}
	if l.MaxErr == nil {
		out.Quota = &report.Limit{Value: l.Max.Quota, Unlimited: l.Max.Max}
		out.Period = &l.Max.Period
	}
	out.Waiting = p.Host.waiting(
		func() (cgroup.Pressure, error) { return l.Group.Pressure("cpu") },
		func() (uint64, bool) { g, ok := p.GrowthOf(l.Group, facts.PressureSome); return g.Usec, ok },
		l.Group.File("cpu.pressure"), "how long "+l.Label()+" waits for CPU")
	return out
}

// topThrottled is the throttling of the most throttled container, or of the pod if no container's cgroup exists.
func (p *tablePod) topThrottled() *report.TopThrottled {
	containers := cputime.Containers(p.Pod)
	if len(containers) == 0 {
		return p.throttledMost(cputime.Container{Levels: cputime.Shared(p.Pod)})
	}
	var worst *report.TopThrottled
	atLeast := false
	for _, container := range containers {
		t := p.throttledMost(container)
		if t == nil {
			atLeast = true
			continue
		}
		atLeast = atLeast || t.AtLeast
		if worst == nil || higher(t.Share, worst.Share) {
			worst = t
		}
	}
	if worst == nil || (worst.Unlimited && atLeast) {
		return nil
	}
	worst.AtLeast = atLeast
	return worst
}

// throttledMost is the cgroup, from a container up to the root, that is throttled in the largest share of periods. It is nil if unknown.
func (p *tablePod) throttledMost(container cputime.Container) *report.TopThrottled {
	out := report.TopThrottled{}
	for i, l := range container.Levels {
		own := l.Kind == cgroup.Container || l.Kind == cgroup.Pod
		if _, known := l.ThrottledByQuota(); !known {
			// The kubelet gives quotas to containers and pods, not above.
			out.AtLeast = out.AtLeast || own
			continue
		}
		if unlimited := l.MaxErr == nil && l.Max.Max; unlimited || l.Group.Path == "/" {
			continue
		}
		m := l.Measure()
		ratio := m.Ratio
		if out.Share != nil && ratio <= *out.Share {
			continue
		}
		level := l.Kind
		name := container.Name
		repeats := i > 0 && cputime.PodQuotaMirrorsContainer(p.Pod, container.Levels[0], l)
		if repeats {
			level = cgroup.Container
		} else if i > 0 && ratio > 0 {
			if held, _ := cputime.ThrottledByParent(p.Pod, container); held == facts.No {
				ratio = 0
			}
		}
		if out.Share != nil && ratio <= *out.Share {
			continue
		}
		if level != cgroup.Container {
			name = ""
		}
		out = throttledCell(m, level, name, l.Group.Path, out.AtLeast)
		if ratio != m.Ratio {
			out.Share = &ratio
			out.Throttled = nil
			out.Periods = nil
		}
	}
	if out.Share == nil {
		if out.AtLeast {
			return nil
		}
		out.Unlimited = true
	}
	return &out
}

// throttledCell shows a measurement. atLeast says that another cgroup of the row could not be measured.
func throttledCell(m cputime.Measurement, level cgroup.Level, container, path string, atLeast bool) report.TopThrottled {
	share := m.Ratio
	throttled := m.Throttled
	periods := m.Periods
	out := report.TopThrottled{Share: &share, Throttled: &throttled, Periods: &periods, AtLeast: atLeast, Level: string(level), Container: container, Cgroup: path, Over: report.OverLifetime}
	if m.Sampled() {
		out.Over = report.OverSample
	}
	return out
}

// usedOf is the usage of a cgroup against its limit.
func usedOf(g memcg.Group) report.TopMemory {
	out := report.TopMemory{Current: facts.ValueOrNil(g.Current, g.CurrentErr), Max: facts.LimitOrNil(g.Limit, g.LimitErr)}
	if g.CurrentErr == nil && g.HasLimit() {
		out.Share = ptr.To(float64(g.Current) / float64(g.Limit.Bytes))
	}
	return out
}

// topMemory has the usage of own, and the highest share of unreclaimable memory among groups.
func (p *tablePod) topMemory(own memcg.Group, groups []memcg.Group) report.TopMemory {
	out := usedOf(own)
	for _, group := range groups {
		p.Gaps.AddError(p.FilePath(group.Group.File("memory.stat")), group.StatErr, "how much of the memory is unreclaimable", "")
	}
	out.NonReclaimable = p.topNonReclaimable(own, groups)
	return out
}

func (p *tablePod) topNonReclaimable(own memcg.Group, groups []memcg.Group) *report.TopNonReclaimable {
	out := report.TopNonReclaimable{}
	unsure := false
	for _, group := range groups {
		if group.LimitErr == nil && group.Limit.Max {
			continue
		}
		held, ok := group.Stat.Held()
		if !group.HasLimit() || group.StatErr != nil || !ok {
			unsure = true
			continue
		}
		unsure = unsure || held.Floor
		part := float64(held.Bytes) / float64(group.Limit.Bytes)
		if out.Share != nil && part <= *out.Share {
			continue
		}
		out = report.TopNonReclaimable{Share: &part, Bytes: &held.Bytes, Max: facts.LimitOrNil(group.Limit, nil), Cgroup: group.Group.Path,
			Level: string(cgroup.Container), Container: group.Container}
		if group.IsPod(p.Pod) {
			out.Level = string(cgroup.Pod)
		}
	}
	switch {
	case out.Share != nil:
		out.AtLeast = unsure
	case unsure:
		return nil
	default:
		held, ok := own.Stat.Held()
		if own.StatErr == nil && ok {
			out.Bytes = &held.Bytes
			out.AtLeast = held.Floor
		}
		out.Max = &report.Limit{Unlimited: true}
	}
	return &out
}

// repeatedBySlice names the container whose memory limit equals that of the pod's cgroup.
func (p *tablePod) repeatedBySlice() (string, bool) {
	for _, container := range p.Containers() {
		if memcg.PodLimitMirrorsContainer(p.Pod, container) {
			return container.Name, true
		}
	}
	return "", false
}

// topCPUs are the containers' exclusive CPUs in the checkpoint, and whether any uses the shared pool. It is nil if unknown.
func (p *tablePod) topCPUs(containers []facts.Container) *report.TopCPUSet {
	static, known := p.StaticCPU()
	_, readable := p.CPUCheckpoint()
	if lacksCheckpoint := static && !readable; !known || lacksCheckpoint || p.Ended() {
		return nil
	}
	out := report.TopCPUSet{}
	var all cpuset.Set
	for _, container := range containers {
		if container.Finished() {
			continue
		}
		if set, owns := p.OwnedCPUs(p.UID, container.Name); owns && static {
			all = all.Union(set)
		} else {
			out.Shared = true
		}
	}
	out.Exclusive = all.String()
	return &out
}

// higher reports whether a share is known, and above another or in place of an unknown one.
func higher(share, other *float64) bool {
	return share != nil && (other == nil || *share > *other)
}
