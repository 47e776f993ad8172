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
func cpuParentThrottled(c *Pod) []check.Finding {
	var out []check.Finding
	for _, k := range c.CPU() {
		own := k.OwnLevel()
		if own.Measure().IsThrottled() {
			continue
		}
		var worst Measurement
		for _, l := range k.Levels[1:] {
			if m := l.Measure(); m.IsThrottled() && m.Ratio > worst.Ratio && !cputime.PodQuotaMirrorsContainer(c.Pod, own, l) {
				worst = m
			}
		}
		if worst.Level == nil {
			continue
		}
		held, because := cputime.ThrottledByParent(c.Pod, k)
		if held == facts.No {
			continue
		}
		f := check.NewFinding(report.CPUParentThrottled, worst.Ceiling, c.Subject(k.Name),
			fmt.Sprintf("Container %s is throttled by %s, which was throttled in %s; its own quota does not throttle it.", k.Name, worst.Level.Label(), worst.CountsText()),
			slices.Concat(worst.Evidence(), own.Evidence(), because)...)
		if held != facts.Yes {
			f.Cap(report.Likely)
		}
		by := "a parent cgroup's quota"
		if worst.Level.Kind == cgroup.Pod {
			by, f.Because = "the pod-level limit", append(f.Because, c.sharersEvidence(k)...)
		}
		cpulimit.DescribeThrottling(c.Pod, &f, worst.WithContainer(c.Pod, k), by)
		f.Harm *= c.waitingShare(k) // the parent's counters are the same for all its containers
		f.Because = append(f.Because, c.scaledEvidence(worst.Level)...)
		f.Remedies = c.parentRemedies(worst)
		out = append(out, f)
	}
	return out
}

// waitingShare is the share of the sample in which a container waited for a CPU, or 1 if that is unknown.
func (c *Pod) waitingShare(k Container) float64 {
	if some, ok := c.GrowthOf(k.OwnLevel().Group, facts.PressureSome); ok {
		return some.Share()
	}
	if local, ok := c.GrowthOf(k.OwnLevel().Group, facts.LocalThrottled); ok {
		return local.Share()
	}
	return 1
}

func (c *Pod) parentRemedies(m Measurement) []check.Remedy {
	if l := m.Level; l.Kind != cgroup.Pod {
		return []check.Remedy{{
			Summary: "Find what set a CPU quota on " + l.Name + ". The kubelet sets none above a pod.",
			Steps:   nodefix.Shell(c.Pod.Node, change.Reads, "systemctl show -p CPUQuotaPerSecUSec -p DropInPaths "+path.Base(l.Group.Path)),
		}}
	}
	r := check.Remedy{
		Alternative: true,
		Summary:     "Set limits.cpu on the busy container.",
		Effect:      "All containers of the pod share this quota, so one busy container throttles the others.",
	}
	for _, k := range c.CPU() {
		if t, sampled := k.OwnLevel().RateOrLifetime(); sampled {
			r.Effect += fmt.Sprintf(" %s used %s.", k.Name, check.Cores(t.UsedCPUs))
		}
	}
	return append(cpulimit.Remedies(c.Pod, m), r)
}

// sharersEvidence says what the pod's other containers used of its quota.
func (c *Pod) sharersEvidence(k Container) []report.Evidence {
	var out []report.Evidence
	for _, o := range c.CPU() {
		t, sampled := o.OwnLevel().RateOrLifetime()
		total, ok := o.OwnLevel().Stat.UsageUsec()
		if o.Name == k.Name || !sampled || !t.HasUsage || !ok {
			continue
		}
		out = append(out, c.FileEvidence(o.OwnLevel().Group.File("cpu.stat"), "usage_usec", fmt.Sprint(total),
			fmt.Sprintf("+%d µs in %s: container %s used %s of the same quota", t.UsageUsec, o.OwnLevel().Between.Name(), o.Name, check.Cores(t.UsedCPUs))))
	}
	return out
}
