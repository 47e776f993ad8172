package cputime

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Thresholds of throttling, for every source. They are conventions of this project, not of the kernel.
const (
	// ThrottledShare is the share of throttled CFS periods from which a finding is reported.
	ThrottledShare = 0.01
	// FrequentShare of the periods is significant however short the stalls are.
	FrequentShare = 0.05
	// ReachesQuota is the usage of the quota from which demand is steady, not bursty.
	ReachesQuota = 0.95
	// BeyondQuota is the multiple of the limit that usage cannot reach under a quota, even with imprecise readings.
	BeyondQuota = 1.5
	// BeyondStartup is more throttling than the start of a container explains.
	BeyondStartup = 10 * time.Minute
)

// Window is the time that a measurement covers.
type Window int

// The windows, by source.
const (
	// Lifetime is one reading of the counters, from cgroup files or the kubelet: totals since the cgroup was created.
	Lifetime Window = iota
	// Sample is the time between two readings.
	Sample
	// EarlierRuns are the totals of the pod's cgroup, for its only container while that is not running.
	EarlierRuns
	// HistoryPeak is the most throttled step of a Prometheus history.
	HistoryPeak
	// RecentUsage is the average that kubectl top shows. It has no throttling counters.
	RecentUsage
	// EarlierUsage is the average usage of a container's earlier runs, by the CPU time of its pod. It has no throttling counters.
	EarlierUsage
)

// Measurement is how a CPU quota was used, in the same form from every source.
type Measurement struct {
	cgroup.Throttle
	// Max has no period if the quota is unknown.
	Max    cgroup.CPUMax
	Window Window
	// Ceiling is the highest confidence that the source and the number of periods support.
	Ceiling report.Confidence
	// Stopped means that the counters are totals, and newer data show that the throttling is over.
	Stopped bool
	// Evidence quotes the source. It is a function because top never needs it.
	Evidence func() []report.Evidence

	// Container is the subject. It has no name for a whole pod, and no levels unless cgroup v2 files were read.
	Container Container
	// Level is the cgroup v2 that was measured, nil for other sources.
	Level *Level
}

// FromCounters builds a measurement from the growth of counters during wall, which is 0 for totals. The result has no counters if they
// contradict each other.
func FromCounters(w Window, grown cgroup.CPUCounters, wall time.Duration, limit cgroup.CPUMax, evidence ...report.Evidence) Measurement {
	m := Measurement{Max: limit, Window: w, Ceiling: report.Likely, Evidence: func() []report.Evidence { return slices.Clone(evidence) }}
	if wall > 0 {
		zero := cgroup.CPUCounters{HasBandwidth: grown.HasBandwidth, HasUsage: grown.HasUsage}
		m.Throttle, _ = cgroup.Throttling(zero, grown, uint64(wall.Microseconds()), limit.Quota, limit.Period)
	} else {
		m.Throttle, _ = cgroup.Lifetime(grown, limit.Quota, limit.Period)
	}
	return m
}

// Counters converts the values of cAdvisor's series, each NaN if unknown. Throttled seconds are optional: many setups drop them.
func Counters(periods, throttled, throttledSeconds, usageSeconds float64) cgroup.CPUCounters {
	var c cgroup.CPUCounters
	c.UsageUsec, c.HasUsage = kubeletstats.Usec(usageSeconds)
	if min(periods, throttled) >= 0 && max(periods, throttled) <= math.MaxInt32 {
		c.Periods, c.Throttled, c.HasBandwidth = int64(periods), int64(throttled), true
		c.ThrottledUsec, _ = kubeletstats.Usec(throttledSeconds)
	}
	return c
}

// QuotaFor converts a CPU limit in cores to a CFS quota, using the kubelet's CFS period.
func QuotaFor(c *facts.Pod, cpus float64) cgroup.CPUMax {
	period := cmp.Or(uint64(max(c.Config.CPUCFSQuotaPeriod.Microseconds(), 0)), cgroup.DefaultPeriodUsec)
	return cgroup.CPUMax{Quota: uint64(math.Round(min(max(cpus, 0), 1<<20) * float64(period))), Period: period}
}

// Limited reports whether there is a known quota.
func (m Measurement) Limited() bool { return m.Max.Quota > 0 && m.Max.Period > 0 }

// Limit is the quota in CPUs.
func (m Measurement) Limit() float64 { return float64(m.Max.Quota) / float64(max(m.Max.Period, 1)) }

// Sampled reports whether the counters were read twice.
func (m Measurement) Sampled() bool { return m.Window == Sample }

// OnlyUsage reports whether the source has no throttling counters.
func (m Measurement) OnlyUsage() bool { return m.Window == RecentUsage || m.Window == EarlierUsage }

// OfEarlierRuns reports whether it measures runs that have ended.
func (m Measurement) OfEarlierRuns() bool { return m.Window == EarlierRuns || m.Window == EarlierUsage }

// Conclusive reports whether enough periods were counted to judge by.
func (m Measurement) Conclusive() bool { return m.Periods >= cgroup.LeastPeriods }

// Throttles reports whether the quota throttles enough for a finding.
func (m Measurement) Throttles() bool {
	if m.OnlyUsage() {
		return m.UsedOfQuota >= ReachesQuota && m.UsedOfQuota < BeyondQuota
	}
	return m.Conclusive() && Significant(m.Throttle) && !m.Stopped
}

// Significant reports whether throttling matters: it is frequent, or its stalls are longer than a few milliseconds.
func Significant(t cgroup.Throttle) bool {
	const longStall = 5000                                               // µs
	mayStallLong := t.ThrottledUsec == 0 || t.MeanStallUsec >= longStall // 0 if the source lacks the time
	return t.Ratio >= ThrottledShare && (t.Ratio >= FrequentShare || mayStallLong)
}

// Intermittent reports that the container was idle for most of the window. The kernel counts only the periods in which it runs, so
// those alone would show it at its limit.
func (m Measurement) Intermittent() bool {
	return m.HasUsage && m.ActiveShare > 0 && m.ActiveShare < 0.4
}

// AtLimit reports whether usage reaches the quota in the periods in which the container ran.
func (m Measurement) AtLimit() bool { return m.HasUsage && m.UsedOfQuota >= ReachesQuota }

// Steady reports whether demand is continuous and not bursty.
func (m Measurement) Steady() bool {
	return !m.Intermittent() && (m.AtLimit() || m.Ratio >= ReachesQuota)
}

// Reason classifies throttling as sustained, which can make probes fail, or occasional. It is empty if only recent usage is known.
func (m Measurement) Reason() report.Reason {
	switch {
	case m.Window == RecentUsage:
		return ""
	case m.Window == EarlierUsage: // it was at its limit, and waited
		return check.ReasonSustainedThrottling
	case m.Ratio >= 0.5, m.AtLimit() && m.Ratio >= 0.25: // the container's and the pod's quota then each count about half of the periods
		return check.ReasonSustainedThrottling
	}
	return check.ReasonOccasionalThrottling
}

// Harm is the share of the time in which threads were stalled by the quota. Unknown values count at their upper bound.
func (m Measurement) Harm() float64 {
	harm, period := m.Ratio, float64(m.Max.Period)
	if m.OnlyUsage() {
		return min(m.UsedOfQuota, 1)
	}
	if m.WallUsec > 0 && period > 0 {
		harm = min(float64(m.Throttled)*period/float64(m.WallUsec), 1)
	}
	if m.MeanStallUsec > 0 && period > 0 {
		harm *= min(m.MeanStallUsec/period, 1)
	}
	return harm
}

// CountsText formats the throttled periods and their time window, such as "3 of 10 periods (30%) at the peak".
func (m Measurement) CountsText() string {
	when := "since its cgroup was created"
	switch m.Window {
	case Sample:
		when = "within " + check.Usec(float64(m.WallUsec))
	case EarlierRuns:
		when = "in its earlier runs"
	case HistoryPeak:
		when = "at the peak"
	}
	return fmt.Sprintf("%d of %s (%s) %s", m.Throttled, check.Plural(m.Periods, "period"), check.Percent(m.Ratio), when)
}

// Arithmetic returns text that shows how the throttling ratio, quota usage and mean stall follow from the counters.
func (m Measurement) Arithmetic() string {
	if m.Periods == 0 {
		return ""
	}
	text := fmt.Sprintf("%d / %d = %s", m.Throttled, m.Periods, check.Percent(m.Ratio))
	if m.HasUsage && m.Limited() {
		text += fmt.Sprintf("; %d µs used / (%d × %d µs) = %s of the quota", m.UsageUsec, m.Periods, m.Max.Quota, check.Percent(m.UsedOfQuota))
	}
	if m.MeanStallUsec > 0 {
		text += fmt.Sprintf("; %d µs / %d = %s of run-queue time per throttled period", m.ThrottledUsec, m.Throttled, check.Usec(m.MeanStallUsec))
	}
	return text
}

// WithContainer returns a copy of the measurement that belongs to container k. Lifetime totals count only the periods in which it ran, so
// its uptime becomes their wall time.
func (m Measurement) WithContainer(c *facts.Pod, k Container) Measurement {
	m.Container = k
	hasUptime := k.Running() && !k.Status.State.Running.StartedAt.IsZero()
	if m.Window != Lifetime || !m.HasUsage || !hasUptime {
		return m
	}
	uptime := c.Snap.Manifest().CapturedAt.Sub(k.Status.State.Running.StartedAt.Time).Microseconds()
	if uptime > 0 && float64(uptime) >= float64(m.Periods)*float64(m.Max.Period) {
		m.WallUsec = uint64(uptime)
		m.UsedCPUs = facts.Share(m.UsageUsec, m.WallUsec)
		if m.Level != nil && m.Level.RateErr == nil { // the sample was idle, so its demand is not steady
			m.ActiveShare = float64(m.Periods) * float64(m.Max.Period) / float64(uptime)
		}
	}
	return m
}
