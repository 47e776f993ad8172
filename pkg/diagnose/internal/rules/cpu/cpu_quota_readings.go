package cpu

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// quotaEvidenceFromFiles quotes the cgroup files that affect a measurement, apart from its own counters.
func (p *Pod) quotaEvidenceFromFiles(m Measurement) []report.Evidence {
	container := m.Container
	var out []report.Evidence
	for _, l := range slices.Concat(cputime.LevelsEnforcingLimit(p.Pod, container), p.throttlingAncestors(m)) {
		if l != m.Level {
			out = append(out, l.Evidence()...)
		}
	}
	switch _, limitField := p.LimitField(container.Name, corev1.ResourceCPU); {
	case !facts.IsContainerLimit(limitField):
		out = append(out, p.PodField("spec.resources.limits.cpu", check.QuantityOrNone(p.Object.Spec.Resources.Limits, corev1.ResourceCPU),
			"container "+container.Name+" has no limit, so its cgroup gets the pod-level limit"))
	case m.Level.MaxFromSpec:
		out = append(out, p.PodField(container.Field("spec")+".resources.limits.cpu", check.QuantityOrNone(container.Resources.Limits, corev1.ResourceCPU), "used in place of cpu.max"))
	}
	return slices.Concat(out, p.burstEvidence(m.Level), p.scaledPeriodEvidence(m.Level), p.waitEvidence(container))
}

// throttlingAncestors returns the ancestor cgroups of a container that throttle it with a quota other than its own limit.
func (p *Pod) throttlingAncestors(m Measurement) []*Level {
	above := m.Container.Levels[len(cputime.LevelsEnforcingLimit(p.Pod, m.Container)):]
	return slices.DeleteFunc(slices.Clone(above), func(l *Level) bool { return !l.Measure().IsThrottled() })
}

// burstEvidence returns evidence that a cgroup may spend the unused quota of earlier periods (cpu.max.burst), or nil if it may not.
func (p *Pod) burstEvidence(l *Level) []report.Evidence {
	burst, err := l.Group.CPUMaxBurst()
	if err != nil || burst == 0 {
		return nil
	}
	out := []report.Evidence{p.FileEvidence(l.Group.File("cpu.max.burst"), "", fmt.Sprint(burst), "µs of unused quota that later periods may use on top; the kubelet never sets it")}
	if n, ok := l.Stat.NrBursts(); ok {
		out = append(out, p.FileEvidence(l.Group.File("cpu.stat"), "nr_bursts", fmt.Sprint(n), "periods that used it, since the cgroup was created"))
	}
	return out
}

// scaledPeriodEvidence returns the kernel log line that shows that the kernel scaled a cgroup's period and quota, or nil. The line names no
// cgroup, so it is matched by those values.
func (p *Pod) scaledPeriodEvidence(l *Level) []report.Evidence {
	if e, ok := p.ScaledPeriod(l.Max); ok {
		return []report.Evidence{e}
	}
	return nil
}

// waitEvidence returns the counters that show how long a container waited: its throttled time, and PSI some and full.
func (p *Pod) waitEvidence(container Container) []report.Evidence {
	var out []report.Evidence
	own := container.OwnLevel()
	if local, ok := p.GrowthOf(own.Group, facts.LocalThrottled); ok {
		means := "throttled run-queue time under its own quota or one above, summed over CPUs"
		if ownRate, sampled := own.RateOrLifetime(); sampled && local.Usec > ownRate.ThrottledUsec {
			means += fmt.Sprintf("; %d µs more than its own cpu.stat counts, which is the part of a level above", local.Usec-ownRate.ThrottledUsec)
		}
		out = append(out, local.Evidence(p.Host, means)...)
	}
	if some, ok := p.GrowthOf(own.Group, facts.PressureSome); ok {
		out = append(out, some.Evidence(p.Host, "time in which at least one thread waited for a CPU, for a quota or for other threads: no thread waited longer")...)
	}
	if full, ok := p.GrowthOf(own.Group, facts.PressureFull); ok {
		out = append(out, full.Evidence(p.Host, "time in which all runnable threads waited")...)
	}
	return out
}
