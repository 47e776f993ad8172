package cputime

import (
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RequestDiffersFromUsage is the reason of a finding that a container is not throttled, with a suggested request in SettleFigure.
const RequestDiffersFromUsage report.Reason = "RequestDiffersFromUsage"

// SettleFigure is the kind of the figure with that request.
const SettleFigure report.FigureKind = "settle"

// ThrottledByQuota reports whether at least ThrottledShare of the cgroup's CFS periods were throttled, whether or not that is significant.
// known is false without counters, or if there was throttling in too few periods to be conclusive.
func (l *Level) ThrottledByQuota() (throttled, known bool) {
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

// MaxThrottledShare returns an upper bound of the share of time in which a thread was throttled by the container's or any parent's quota,
// for kernels without cpu.stat.local. It assumes that a thread waits for the whole of each throttled period.
func (c *Container) MaxThrottledShare() float64 {
	sum := 0.0
	for _, l := range c.Levels {
		t, sampled := l.RateOrLifetime()
		if t.Throttled > 0 && !sampled {
			return 1 // without a sample, all throttled periods may be recent
		}
		sum += t.Ratio
	}
	return sum
}

// ThrottledByParent reports whether a parent cgroup's quota throttled the container. Only cpu.stat.local, which Linux 6.12 has and 6.1
// does not, can prove that. PSI counts waiting for any reason, so it can only rule it out. A container that used no CPU was not throttled
// either.
func ThrottledByParent(pod *facts.Pod, container Container) (facts.Answer, []report.Evidence) {
	if local, ok := pod.GrowthOf(container.OwnLevel().Group, facts.LocalThrottled); ok {
		if local.Share() >= ThrottledShare {
			return facts.Yes, local.Evidence(pod.Node, "throttled run-queue time under a quota, its own or one above, summed over CPUs")
		}
		return facts.No, nil
	}
	if some, ok := pod.GrowthOf(container.OwnLevel().Group, facts.PressureSome); ok {
		if some.Share() >= ThrottledShare {
			return facts.Unknown, some.Evidence(pod.Node, "time in which at least one of its threads waited for a CPU, for whatever cause")
		}
		return facts.No, nil
	}
	if t, sampled := container.OwnLevel().RateOrLifetime(); sampled && t.UsageUsec == 0 {
		return facts.No, nil
	}
	return facts.Unknown, nil
}

// PodQuotaMirrorsContainer reports whether the pod's cgroup has the same CPU quota as the container's, and no other container runs.
func PodQuotaMirrorsContainer(podFacts *facts.Pod, containerLevel, podLevel *Level) bool {
	sameQuota := containerLevel.HasQuota() && podLevel.HasQuota() && containerLevel.Max == podLevel.Max
	if podLevel.Kind != cgroup.Pod || !sameQuota {
		return false
	}
	running := 0
	for _, container := range podFacts.Containers() {
		if _, exists := podFacts.ContainerGroup(container.Name); exists {
			running++
		}
	}
	return running == 1
}
