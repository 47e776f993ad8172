package cpu

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
)

// quotaArithmetic returns the calculations that explain the counters of a quota that throttles a container.
func (p *Pod) quotaArithmetic(m Measurement) string {
	parts := slices.Concat([]string{m.CalculationText()}, p.threadsText(m), p.doubleThrottlingText(m))
	for _, ancestor := range p.throttlingAncestors(m) {
		parts = append(parts, fmt.Sprintf("its parent, %s, throttles as well, in %s, at %s", ancestor.Label(), ancestor.Measure().CountsText(), ancestor.Max))
	}
	return strings.Join(slices.Concat(parts, p.unusedQuotaText(m), p.waitBoundsText(m)), "; ")
}

// threadsText explains how T threads share one quota: it lasts quota/T, and then all of them are throttled until the period ends.
func (p *Pod) threadsText(m Measurement) []string {
	var out []string
	quota := float64(m.Max.Quota)
	period := float64(m.Max.Period)
	// If the throttled time per period exceeds the period, several CPUs were throttled together. Allow 10% for clock skew.
	if m.RunQueueFactor > 1.1 {
		cpus := math.Ceil(m.RunQueueFactor)
		out = append(out, fmt.Sprintf("more than one period of %s, so at least %d CPUs were throttled together: %s each",
			check.Usec(period), int(cpus), check.Usec(m.MeanStallUsec/cpus)))
	}
	cpus := cputime.UsableCPUs(p.Pod, m.Container.Name)
	if cpus > 1 {
		out = append(out, fmt.Sprintf("with all %d usable CPUs busy, the quota of %s lasts %s and all threads are throttled for the remaining %s",
			cpus, check.Usec(quota), check.Usec(quota/float64(cpus)), check.Usec(max(0, period-quota/float64(cpus)))))
	}
	if n := cpulimit.ThreadsOf(p.Pod, m.Container.Container).MaxParallel(); n > 1 && (cpus == 0 || n < cpus) {
		run, stall := cgroup.BurstStall(m.Max.Quota, m.Max.Period, n, n)
		out = append(out, fmt.Sprintf("with its %d threads running at once it lasts %s, and they are throttled for up to %s", n, check.Usec(run), check.Usec(stall)))
	}
	return out
}

// doubleThrottlingText explains throttling by both the pod's and the container's quota. Their periods start at different times, so when one
// is refilled the other may still be used up, and each counts only its own part of the wait.
func (p *Pod) doubleThrottlingText(m Measurement) []string {
	var parts []string
	for _, l := range cputime.LevelsEnforcingLimit(p.Pod, m.Container) {
		if measurement := l.Measure(); measurement.IsThrottled() {
			parts = append(parts, fmt.Sprintf("%s %d of %d periods, %s each", l.Label(), measurement.Throttled, measurement.Periods, check.Usec(measurement.MeanStallUsec)))
		}
	}
	if len(parts) < 2 {
		return nil
	}
	return []string{"two controllers in series with the same quota and unaligned periods, each counting only its own throttling: " + strings.Join(parts, ", ")}
}

// unusedQuotaText explains throttling while quota is left, if the time slices that idle CPUs keep can account for the unused part.
// Otherwise it returns nil.
func (p *Pod) unusedQuotaText(m Measurement) []string {
	cpus := cputime.UsableCPUs(p.Pod, m.Container.Name)
	stranded := cgroup.StrandedUsec(cpus)
	if !m.HasUsage || m.AtLimit() || stranded == 0 {
		return nil
	}
	unused := float64(m.Max.Quota) * (1 - m.UsedOfQuota)
	if unused > float64(stranded) || stranded*2 < m.Max.Quota {
		return nil // idle CPUs cannot keep that much, or could keep less than half of the quota
	}
	return []string{fmt.Sprintf("%s of the quota were left per period: each CPU that goes idle may keep 1 ms of it, up to %s on %d CPUs, so that a small quota is never used up", check.Usec(unused), check.Usec(float64(stranded)), cpus)}
}

// waitBoundsText describes how long a throttled thread may have waited: from PSI if that was read, and otherwise from the quota and the
// number of CPUs.
func (p *Pod) waitBoundsText(m Measurement) []string {
	own := m.Container.OwnLevel()
	some, okSome := p.GrowthOf(own.Group, facts.PressureSome)
	full, okFull := p.GrowthOf(own.Group, facts.PressureFull)
	if okSome && okFull && full.Usec <= some.Usec {
		return []string{fmt.Sprintf("of %s all of its runnable threads waited for %s (PSI full), at least one for %s (PSI some): a thread's wait is no longer than that", check.Usec(float64(some.Between.Usec)), check.Usec(float64(full.Usec)), check.Usec(float64(some.Usec)))}
	}
	if cpus := cputime.UsableCPUs(p.Pod, m.Container.Name); cpus > 0 {
		_, stall := cgroup.BurstStall(own.Max.Quota, own.Max.Period, cpus, cpus)
		return []string{fmt.Sprintf("without PSI a thread's wait is only bounded: at most %s in each throttled period", check.Usec(stall))}
	}
	return nil
}
