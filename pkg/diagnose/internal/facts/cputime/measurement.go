package cputime

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Thresholds of throttling, for every source. They are conventions of this project, not of the kernel.
const (
	// ThrottledShare is the share of throttled CFS periods from which a finding is reported.
	ThrottledShare = 0.01
	// FrequentShare of the periods is significant however short the stalls are.
	FrequentShare = prometheus.EpisodeShare
	// AtQuotaShare is the usage of the quota from which demand is steady, not bursty.
	AtQuotaShare = 0.95
	// ImpossibleQuotaShare is the multiple of the limit that usage cannot reach under a quota, even with imprecise readings.
	ImpossibleQuotaShare = 1.5
	// MaxStartupThrottling is the throttled time from which the start of a container cannot explain it.
	MaxStartupThrottling = prometheus.MinEpisode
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
	// PastedReadings is the time between two readings that the user has pasted. Its length is not known.
	PastedReadings
)

// Measurement is how a CPU quota was used, in the same form from every source.
type Measurement struct {
	cgroup.Throttle
	// Max has no period if the quota is unknown.
	Max    cgroup.CPUMax
	Window Window
	// MaxConfidence is the highest confidence that the source and the number of periods support.
	MaxConfidence report.Confidence
	// ThrottlingEnded means that the counters are totals, and newer data show that the throttling is over.
	ThrottlingEnded bool
	// NeverSlept means that enough threads to use the quota were runnable throughout the sample.
	NeverSlept bool
	// Evidence quotes the source. It is a function because top never needs it.
	Evidence func() []report.Evidence

	// Container is the subject. It has no name for a whole pod, and no levels unless cgroup v2 files were read.
	Container Container
	// Level is the cgroup v2 that was measured, nil for other sources.
	Level *Level
}

// NewMeasurement builds a throttling measurement from the increase of CPU counters during elapsed, or from their totals if elapsed is 0.
// The result has no counters if they contradict each other.
func NewMeasurement(w Window, counters cgroup.CPUCounters, elapsed time.Duration, limit cgroup.CPUMax, evidence ...report.Evidence) Measurement {
	m := Measurement{Max: limit, Window: w, MaxConfidence: report.Likely, Evidence: func() []report.Evidence { return slices.Clone(evidence) }}
	if elapsed > 0 {
		zero := cgroup.CPUCounters{HasBandwidth: counters.HasBandwidth, HasUsage: counters.HasUsage}
		m.Throttle, _ = cgroup.Throttling(zero, counters, uint64(elapsed.Microseconds()), limit.Quota, limit.Period)
	} else {
		m.Throttle, _ = cgroup.Lifetime(counters, limit.Quota, limit.Period)
	}
	return m
}

// CountersFromCadvisor converts the values of cAdvisor's CPU series, each NaN if unknown, to cgroup counters. Throttled seconds are
// optional, because many setups drop that series.
func CountersFromCadvisor(periods, throttled, throttledSeconds, usageSeconds float64) cgroup.CPUCounters {
	var c cgroup.CPUCounters
	c.UsageUsec, c.HasUsage = kubeletstats.Usec(usageSeconds)
	if min(periods, throttled) >= 0 && max(periods, throttled) <= math.MaxInt32 { // false if either is NaN
		c.Periods = int64(periods)
		c.Throttled = int64(throttled)
		c.HasBandwidth = true
		c.ThrottledUsec, _ = kubeletstats.Usec(throttledSeconds)
	}
	return c
}

// QuotaFor converts a CPU limit in cores to a CFS quota, using the kubelet's CFS period.
func QuotaFor(pod *facts.Pod, cpus float64) cgroup.CPUMax {
	period := cmp.Or(uint64(max(pod.Config.CPUCFSQuotaPeriod.Microseconds(), 0)), cgroup.DefaultPeriodUsec)
	return cgroup.CPUMax{Quota: uint64(math.Round(min(max(cpus, 0), 1<<20) * float64(period))), Period: period}
}

// Limited reports whether the measured cgroup has a known CPU quota.
func (m Measurement) Limited() bool { return m.Max.Quota > 0 && m.Max.Period > 0 }

// LimitCPUs returns the CFS quota as a number of CPUs.
func (m Measurement) LimitCPUs() float64 { return float64(m.Max.Quota) / float64(max(m.Max.Period, 1)) }

// Sampled reports whether the measurement covers the time between two readings of the counters.
func (m Measurement) Sampled() bool { return m.Window == Sample }

// HasOnlyUsage reports whether the measurement comes from a source that has CPU usage but no throttling counters.
func (m Measurement) HasOnlyUsage() bool { return m.Window == RecentUsage || m.Window == EarlierUsage }

// CoversEarlierRuns reports whether the measurement is of container runs that have already exited.
func (m Measurement) CoversEarlierRuns() bool {
	return m.Window == EarlierRuns || m.Window == EarlierUsage
}

// Conclusive reports whether enough CFS periods were counted to decide whether the container is throttled.
func (m Measurement) Conclusive() bool { return m.Periods >= cgroup.LeastPeriods }

// IsThrottled reports whether the measurement shows enough throttling to report. Without throttling counters, usage at the limit suffices.
func (m Measurement) IsThrottled() bool {
	if m.HasOnlyUsage() {
		return m.UsedOfQuota >= AtQuotaShare && m.UsedOfQuota < ImpossibleQuotaShare
	}
	return m.Conclusive() && m.Significant() && !m.ThrottlingEnded
}

// Significant is [IsSignificantThrottling] for a known quota. If usage was not read, it counts the least that is possible: each throttled
// period has used its whole quota.
func (m Measurement) Significant() bool {
	t := m.Throttle
	if !t.HasUsage {
		t.UsageUsec = t.Throttled * min(m.Max.Quota, math.MaxUint32)
	}
	return IsSignificantThrottling(t)
}

// IsSignificantThrottling reports whether throttling matters: at least 1% of the periods are throttled, with stalls that average 5 ms or
// more, or are of unknown length. Shorter stalls must hit 5% of the periods and add 1% to the CPU time, because even one busy thread under
// a limit of one CPU has them.
func IsSignificantThrottling(t cgroup.Throttle) bool {
	const longStall = 5000                                               // µs
	mayStallLong := t.ThrottledUsec == 0 || t.MeanStallUsec >= longStall // 0 if the source lacks the time
	addsUp := t.Ratio >= FrequentShare && t.ThrottledUsec >= t.UsageUsec/100
	return t.Ratio >= ThrottledShare && (mayStallLong || addsUp)
}

// Intermittent reports whether the container was idle for most of the measured time. The kernel counts only the CFS periods in which a
// container runs, so the counters alone would show it at its limit.
func (m Measurement) Intermittent() bool {
	const busyActiveShare = 0.4
	return m.HasUsage && m.ActiveShare > 0 && m.ActiveShare < busyActiveShare
}

// AtLimit reports whether usage reaches the quota, in the periods in which the container ran or over the elapsed time. The two differ if
// the counters and the clock were read at different moments.
func (m Measurement) AtLimit() bool {
	averagesLimit := m.Limited() && m.UsedCPUs >= AtQuotaShare*m.LimitCPUs()
	return m.HasUsage && (m.UsedOfQuota >= AtQuotaShare || averagesLimit)
}

// Steady reports whether the container's CPU demand is continuously at its quota, rather than bursty.
func (m Measurement) Steady() bool {
	return !m.Intermittent() && (m.AtLimit() || m.Ratio >= AtQuotaShare || m.NeverSlept)
}

// Reason classifies throttling as sustained, which can make probes fail, or occasional. It is empty if only recent usage is known.
func (m Measurement) Reason() report.Reason {
	switch {
	case m.Window == RecentUsage:
		return ""
	case m.Window == EarlierUsage: // this window is used only if the container was at its limit and waited
		return check.ReasonSustainedThrottling
		// At the limit, the container's and the pod's cgroup each count only about half of the throttled periods.
	case m.Ratio >= 0.5, m.AtLimit() && m.Ratio >= 0.25:
		return check.ReasonSustainedThrottling
	}
	return check.ReasonOccasionalThrottling
}

// Lasts reports whether throttling is sustained for longer than a start or one burst of work explains.
func (m Measurement) Lasts() bool {
	const periodsOfHalfMinute = 300
	whole := m
	if m.Window == Sample && m.Periods < periodsOfHalfMinute && m.Level != nil {
		whole.Periods = m.Level.Lifetime.Periods
		whole.Ratio = min(m.Ratio, m.Level.Lifetime.Ratio)
	}
	return whole.Reason() == check.ReasonSustainedThrottling && whole.Periods >= periodsOfHalfMinute
}

// Harm returns the fraction of time in which the CPU quota stalled threads. Unknown values count at their upper bound.
func (m Measurement) Harm() float64 {
	harm := m.Ratio
	period := float64(m.Max.Period)
	if m.HasOnlyUsage() {
		return min(m.UsedOfQuota, 1)
	}
	if m.WallUsec > 0 && period > 0 {
		// Count the throttled periods as a share of the elapsed time, which includes idle time.
		harm = min(float64(m.Throttled)*period/float64(m.WallUsec), 1)
	}
	if m.MeanStallUsec > 0 && period > 0 {
		// A stall may last for only a part of its period.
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
	case PastedReadings:
		when = "between the readings"
	case EarlierRuns:
		when = "in its earlier runs"
	case HistoryPeak:
		when = "at the peak"
	}
	return fmt.Sprintf("%d of %s (%s) %s", m.Throttled, check.Plural(m.Periods, "period"), check.Percent(m.Ratio), when)
}

// CalculationText returns text that shows how the throttling ratio, quota usage and mean stall follow from the counters.
func (m Measurement) CalculationText() string {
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

// WithContainer returns a copy of the measurement that is attributed to a container. For lifetime totals, which count only the periods
// in which the container ran, it also uses the container's uptime as the wall time and recomputes the average usage.
func (m Measurement) WithContainer(pod *facts.Pod, container Container) Measurement {
	m.Container = container
	hasUptime := container.Running() && !container.Status.State.Running.StartedAt.IsZero()
	if m.Window != Lifetime || !m.HasUsage || !hasUptime {
		return m
	}
	uptime := pod.Snap.Manifest().CapturedAt.Sub(container.Status.State.Running.StartedAt.Time).Microseconds()
	activeUsec := float64(m.Periods) * float64(m.Max.Period)
	if uptime <= 0 || float64(uptime) < activeUsec { // the uptime contradicts the counters
		return m
	}
	m.WallUsec = uint64(uptime)
	m.UsedCPUs = facts.TimeFraction(m.UsageUsec, m.WallUsec)
	// Totals are used despite a valid sample only if that sample was idle. Demand is then not steady, which ActiveShare shows.
	if m.Level != nil && m.Level.RateErr == nil {
		m.ActiveShare = activeUsec / float64(uptime)
	}
	return m
}
