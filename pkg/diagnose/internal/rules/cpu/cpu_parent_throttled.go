package cpu

import (
	"fmt"
	"path"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuParentThrottled, report.CPUParentThrottled) }

// cpuParentThrottled reports containers that a parent cgroup throttles while their own quota does not: a pod-level limit, a pod's
// total that a neighbor uses up, or a quota that someone set higher up. An idle container is not affected.
func cpuParentThrottled(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.CPU() {
		own := container.OwnLevel()
		if own.Measure().IsThrottled() {
			continue
		}
		worst := mostThrottledAncestor(pod, container, own)
		if worst.Level == nil {
			continue
		}
		byParent, because := cputime.ThrottledByParent(pod.Pod, container)
		if byParent == facts.No {
			continue
		}
		f := check.NewFinding(report.CPUParentThrottled, worst.MaxConfidence, pod.Subject(container.Name),
			fmt.Sprintf("Container %s is throttled by %s, which was throttled in %s; its own quota does not throttle it.", container.Name, worst.Level.Label(), worst.CountsText()),
			slices.Concat(worst.Evidence(), own.Evidence(), because)...)
		if byParent != facts.Yes {
			f.Cap(report.Likely)
		}
		limitName := "a parent cgroup's quota"
		if worst.Level.Kind == cgroup.Pod {
			limitName = "the pod-level limit"
			f.Because = append(f.Because, pod.otherContainersUsageEvidence(container)...)
		}
		cpulimit.DescribeThrottling(pod.Pod, &f, worst.WithContainer(pod.Pod, container), limitName)
		f.Harm *= pod.waitingShare(container) // the parent's counters are the same for all its containers
		f.Because = append(f.Because, pod.scaledPeriodEvidence(worst.Level)...)
		f.Remedies = pod.parentQuotaFixes(worst)
		out = append(out, f)
	}
	return out
}

// mostThrottledAncestor returns the measurement of the container's ancestor cgroup with the most throttling. It skips a pod quota that only
// mirrors own, the container's cgroup. The result has no Level if no ancestor is throttled.
func mostThrottledAncestor(pod *Pod, container Container, own *Level) Measurement {
	var worst Measurement
	for _, l := range container.Levels[1:] {
		if m := l.Measure(); m.IsThrottled() && m.Ratio > worst.Ratio && !cputime.PodQuotaMirrorsContainer(pod.Pod, own, l) {
			worst = m
		}
	}
	return worst
}

// waitingShare returns the fraction of the sample in which a container waited for a CPU, or 1 if that is unknown.
func (p *Pod) waitingShare(container Container) float64 {
	if some, ok := p.GrowthOf(container.OwnLevel().Group, facts.PressureSome); ok {
		return some.Share()
	}
	if local, ok := p.GrowthOf(container.OwnLevel().Group, facts.LocalThrottled); ok {
		return local.Share()
	}
	return 1
}

// parentQuotaFixes returns the fixes for throttling by the parent cgroup in m: a change of limits if it is the pod's cgroup, and otherwise
// a command to find who set the quota.
func (p *Pod) parentQuotaFixes(m Measurement) []check.Remedy {
	if l := m.Level; l.Kind != cgroup.Pod {
		return []check.Remedy{{
			Summary: "Find what set a CPU quota on " + l.Name + ". The kubelet sets none above a pod.",
			Steps:   nodefix.Shell(p.Pod.Node, change.Reads, "systemctl show -p CPUQuotaPerSecUSec -p DropInPaths "+path.Base(l.Group.Path)),
		}}
	}
	r := check.Remedy{
		Alternative: true,
		Summary:     "Set limits.cpu on the busy container.",
		Effect:      "All containers of the pod share this quota, so one busy container throttles the others.",
	}
	for _, container := range p.CPU() {
		if t, sampled := container.OwnLevel().RateOrLifetime(); sampled {
			r.Effect += fmt.Sprintf(" %s used %s.", container.Name, check.Cores(t.UsedCPUs))
		}
	}
	return append(cpulimit.Fixes(p.Pod, m), r)
}

// otherContainersUsageEvidence returns evidence of how much of the pod's quota its other containers used.
func (p *Pod) otherContainersUsageEvidence(container Container) []report.Evidence {
	var out []report.Evidence
	for _, ctr := range p.CPU() {
		t, sampled := ctr.OwnLevel().RateOrLifetime()
		total, ok := ctr.OwnLevel().Stat.UsageUsec()
		if ctr.Name == container.Name || !sampled || !t.HasUsage || !ok {
			continue
		}
		out = append(out, p.FileEvidence(ctr.OwnLevel().Group.File("cpu.stat"), "usage_usec", fmt.Sprint(total),
			fmt.Sprintf("+%d µs in %s: container %s used %s of the same quota", t.UsageUsec, ctr.OwnLevel().Readings.Name(), ctr.Name, check.Cores(t.UsedCPUs))))
	}
	return out
}
