package top

import (
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// topCPU returns the CPU usage, quota and pressure of one cgroup.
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

// topThrottled returns the throttling of the most throttled container, or of the pod if no container has a cgroup. It returns nil if that
// is unknown.
func (p *tablePod) topThrottled() *report.TopThrottled {
	containers := cputime.Containers(p.Pod)
	if len(containers) == 0 {
		return p.worstThrottling(cputime.Container{Levels: cputime.PodAndAncestorLevels(p.Pod)})
	}
	var worst *report.TopThrottled
	incomplete := false
	for _, container := range containers {
		t := p.worstThrottling(container)
		if t == nil {
			incomplete = true
			continue
		}
		incomplete = incomplete || t.AtLeast
		if worst == nil || higher(t.Share, worst.Share) {
			worst = t
		}
	}
	if worst == nil || (worst.Unlimited && incomplete) {
		return nil
	}
	worst.AtLeast = incomplete
	return worst
}

// worstThrottling returns the throttling of the cgroup that is throttled in the largest share of periods, among the container's cgroup and
// its ancestors. It returns nil if that is unknown.
func (p *tablePod) worstThrottling(container cputime.Container) *report.TopThrottled {
	out := report.TopThrottled{}
	for i, l := range container.Levels {
		mayHaveQuota := l.Kind == cgroup.Container || l.Kind == cgroup.Pod
		if _, known := l.ThrottledByQuota(); !known {
			// The kubelet sets quotas only on containers and pods, so only they can hide more throttling.
			out.AtLeast = out.AtLeast || mayHaveQuota
			continue
		}
		if unlimited := l.MaxErr == nil && l.Max.Max; unlimited || l.Group.Path == "/" {
			continue
		}
		m := l.Measure()
		if out.Share != nil && m.Ratio <= *out.Share {
			continue
		}
		level, ratio := attributeThrottling(p, container, i, m.Ratio)
		if out.Share != nil && ratio <= *out.Share {
			continue
		}
		name := ""
		if level == cgroup.Container {
			name = container.Name
		}
		out = throttledCell(m, level, name, l.Group.Path, out.AtLeast)
		if ratio != m.Ratio { // the measured periods do not apply to this container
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

// attributeThrottling returns the level and share to report for the measured throttling of container.Levels[i]. A pod's quota that only
// mirrors the container's counts as the container's. The share of an ancestor is 0 if it is known not to throttle this container.
func attributeThrottling(p *tablePod, container cputime.Container, i int, measured float64) (cgroup.Level, float64) {
	l := container.Levels[i]
	isAncestor := i > 0
	if isAncestor && cputime.PodQuotaMirrorsContainer(p.Pod, container.Levels[0], l) {
		return cgroup.Container, measured
	}
	if isAncestor && measured > 0 {
		if byParent, _ := cputime.ThrottledByParent(p.Pod, container); byParent == facts.No {
			return l.Kind, 0
		}
	}
	return l.Kind, measured
}

// throttledCell converts a throttling measurement to a table cell. atLeast marks it as a lower bound, because another cgroup of the row
// could not be measured.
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

// memoryUsageOf returns a cgroup's memory usage, its limit, and the share of that limit that is used.
func memoryUsageOf(g memcg.Group) report.TopMemory {
	out := report.TopMemory{Current: facts.ValueOrNil(g.Current, g.CurrentErr), Max: facts.LimitOrNil(g.Limit, g.LimitErr)}
	if g.CurrentErr == nil && g.HasLimit() {
		out.Share = new(float64(g.Current) / float64(g.Limit.Bytes))
	}
	return out
}

// topMemory returns the memory usage of the cgroup own, and the highest share of unreclaimable memory among groups.
func (p *tablePod) topMemory(own memcg.Group, groups []memcg.Group) report.TopMemory {
	out := memoryUsageOf(own)
	for _, group := range groups {
		p.Gaps.AddError(p.FilePath(group.Group.File("memory.stat")), group.StatErr, "how much of the memory is unreclaimable", "")
	}
	out.NonReclaimable = p.topNonReclaimable(own, groups)
	return out
}

// topNonReclaimable returns the unreclaimable memory of the cgroup in groups where it takes the largest share of the limit. If none has a
// limit, it returns that of own. It returns nil if that is unknown.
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

// containerWithPodLimit returns the name of the container whose memory limit equals that of the pod's cgroup.
func (p *tablePod) containerWithPodLimit() (string, bool) {
	for _, container := range p.Containers() {
		if memcg.PodLimitMirrorsContainer(p.Pod, container) {
			return container.Name, true
		}
	}
	return "", false
}

// topCPUs returns the containers' exclusive CPUs from the CPU Manager's checkpoint, and whether any container uses the shared pool. It
// returns nil if that is unknown.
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

// higher reports whether share is greater than other. nil means unknown, and is lower than any known share.
func higher(share, other *float64) bool {
	return share != nil && (other == nil || *share > *other)
}
