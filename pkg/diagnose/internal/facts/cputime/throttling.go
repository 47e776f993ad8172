package cputime

import (
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RequestDiffersFromUsage is the reason of a finding that nothing throttles a container, with a request to settle on in SettleFigure.
const RequestDiffersFromUsage report.Reason = "RequestDiffersFromUsage"

// SettleFigure names the figure with that request.
const SettleFigure = "cpu"

// HeldByQuota says whether the level has cut any period short; [Measurement.Throttles] says
// whether enough of them to matter. known is false where its counters do not tell.
func (l *Level) HeldByQuota() (held, known bool) {
	t, _ := l.RateOrLifetime()
	switch {
	case l.MaxErr == nil && l.Max.Max:
		return false, true
	case !t.HasBandwidth:
		return false, false
	case t.Periods < cgroup.LeastPeriods:
		return false, t.Throttled == 0
	}
	return t.Ratio >= ThrottledShare, true
}

// QuotaWait bounds the share of the time in which a thread waited for a quota, on kernels without cpu.stat.local: no wait is
// longer than the period that was cut short.
func (k *Container) QuotaWait() float64 {
	sum := 0.0
	for _, l := range k.Levels {
		t, sampled := l.RateOrLifetime()
		if t.Throttled > 0 && !sampled {
			return 1 // all periods of its life that were cut short may have been the last ones
		}
		sum += t.Ratio
	}
	return sum
}

// HeldBack says whether the container had something to run that an ancestor's
// quota kept waiting: cpu.stat.local counts that (6.12 has it, 6.1 does not), PSI
// counts waiting of any cause.
func HeldBack(c *facts.Pod, k Container) (facts.Answer, []report.Evidence) {
	if local, ok := c.GrowthOf(k.Own().Group, facts.LocalThrottled); ok {
		if local.Share() >= ThrottledShare {
			return facts.Yes, local.Evidence(c.Node, "throttled run-queue time under a quota, its own or one above, summed over CPUs")
		}
		return facts.No, nil
	}
	if some, ok := c.GrowthOf(k.Own().Group, facts.PressureSome); ok {
		if some.Share() >= ThrottledShare {
			return facts.Unknown, some.Evidence(c.Node, "time in which at least one of its threads waited for a CPU, for whatever cause")
		}
		return facts.No, nil
	}
	if t, sampled := k.Own().RateOrLifetime(); sampled && t.UsageUsec == 0 {
		return facts.No, nil
	}
	return facts.Unknown, nil
}

// OneConstraint says whether the pod's slice only repeats the container's own
// quota: the same value, and no other container of the pod that could use it.
// The two then are one limit with two meters.
func OneConstraint(c *facts.Pod, own, pod *Level) bool {
	if pod.Kind != cgroup.Pod || !own.Limited() || !pod.Limited() || own.Max != pod.Max {
		return false
	}
	running := 0
	for _, k := range c.Containers() {
		if _, stands := c.ContainerGroup(k.Name); stands {
			running++
		}
	}
	return running == 1
}
