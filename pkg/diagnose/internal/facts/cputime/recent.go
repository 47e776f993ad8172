package cputime

import (
	"math"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
)

// Recurrence says whether throttling that appears in a container's totals, but not in its sample, is still going on.
type Recurrence int

// A sample of a few seconds can fall between two bursts, however many periods it has. PSI's averages cover the last minutes.
const (
	// Over: there is no such throttling, or it has ended.
	Over Recurrence = iota
	// Undecided: the data fit both throttling that ended and throttling that recurs.
	Undecided
	// Recurs: the container has recently waited for its quota about as much as in its whole life.
	Recurs
)

// minWaitShare is the share of time below which an average of PSI is noise.
const minWaitShare = 0.001

// Recurrence uses PSI to decide whether throttling that appears in a container's lifetime counters, but not between the two latest
// readings, still recurs.
func (l *Level) Recurrence() Recurrence {
	if !l.throttledOnlyBeforeSample() || l.noRecentWait() {
		return Over
	}
	beyondStartup := l.throttledTime() >= MaxStartupThrottling
	p, err := l.Group.Pressure("cpu")
	if hasPSI := err == nil && p.Some != nil && p.Some.Total > 0; hasPSI && l.uptime() > 0 {
		return l.recurrenceFromPressure(p.Some, beyondStartup)
	}
	switch idle := l.Rate.Periods < cgroup.LeastPeriods; {
	case !beyondStartup: // the container's startup can explain all of the throttling
		return Over
	case idle: // the sample shows nothing, so the totals are all that is known
		return Recurs
	}
	return Undecided
}

// recurrenceFromPressure decides whether throttling recurs by comparing the container's recent CPU waiting with its lifetime average. The
// closer they are, the more likely the throttling continues. beyondStartup says that startup cannot explain all of the throttling, in which
// case less recent waiting is enough.
func (l *Level) recurrenceFromPressure(some *cgroup.PressureLine, beyondStartup bool) Recurrence {
	waited := time.Duration(min(some.Total, math.MaxInt64/1000)) * time.Microsecond
	mostlyWaitedForQuota := l.Lifetime.ThrottledUsec >= some.Total/2
	lifetimeWaitShare := waited.Seconds() / l.uptime().Seconds()
	recentWaitShare, _ := l.RecentWaitShare()
	switch {
	case mostlyWaitedForQuota && beyondStartup && recentWaitShare >= 0.25*lifetimeWaitShare:
		return Recurs
	case mostlyWaitedForQuota && l.recentWaitMatchesLifetime(some, lifetimeWaitShare):
		return Recurs
	case l.throttledTime() < waited/4: // most waiting has another cause
		return Over
	case beyondStartup && recentWaitShare >= 0.1*lifetimeWaitShare, recentWaitShare >= 0.5*lifetimeWaitShare:
		return Undecided
	}
	return Over
}

// throttledOnlyBeforeSample reports whether the lifetime counters show throttling by the current quota, and the sample does not.
func (l *Level) throttledOnlyBeforeSample() bool {
	if l.Kind != cgroup.Container || !l.HasQuota() || l.RateErr != nil {
		return false
	}
	if l.Rate.Periods >= cgroup.LeastPeriods && IsSignificantThrottling(l.Rate) {
		return false
	}
	lifetime := l.Lifetime
	// A throttled period spends about one quota. With less usage than that, the periods were counted before the limit was raised.
	sameQuota := float64(lifetime.UsageUsec) >= 0.8*float64(lifetime.Throttled)*float64(l.Max.Quota)
	return IsSignificantThrottling(lifetime) && sameQuota && !l.totalsSpanResize()
}

// throttledTime returns the combined length of all CFS periods in which the cgroup was throttled since its creation.
func (l *Level) throttledTime() time.Duration {
	return time.Duration(min(float64(l.Lifetime.Throttled)*float64(l.Max.Period), math.MaxInt64/2000)) * time.Microsecond
}

// recentWaitMatchesLifetime reports whether a recent PSI average of CPU waiting is near lifetimeShare, the share over the container's life.
// The averages decay within minutes, so if only startup was throttled they are less than half of that share.
func (l *Level) recentWaitMatchesLifetime(some *cgroup.PressureLine, lifetimeShare float64) bool {
	const (
		minPeriods = 30
		minShare   = 0.6
	)
	age := l.uptime()
	// An average counts only once the container is twice as old as its window, so that startup has decayed from it.
	near := func(percent float64, window time.Duration) bool {
		return age >= 2*window && percent/100 >= minShare*lifetimeShare
	}
	enoughPeriods := l.Lifetime.Throttled >= minPeriods
	mostlyUnthrottled := l.throttledTime() <= age/2
	return enoughPeriods && mostlyUnthrottled && (near(some.Avg60, time.Minute) || near(some.Avg300, 5*time.Minute))
}

// RecentWaitShare returns the larger of PSI's 1- and 5-minute averages of CPU waiting, as a fraction, and the window of that average.
// An average counts only if waiting during the container's startup cannot explain it.
func (l *Level) RecentWaitShare() (share float64, window time.Duration) {
	p, err := l.Group.Pressure("cpu")
	age := l.uptime().Seconds()
	if err != nil || p.Some == nil || age <= 0 {
		return 0, 0
	}
	secondsSinceStartup := max(age-longestStartupSeconds(l.throttledTime()), 0)
	for _, average := range []struct {
		percent float64
		window  time.Duration
	}{{p.Some.Avg60, time.Minute}, {p.Some.Avg300, 5 * time.Minute}} {
		windowSeconds := average.window.Seconds()
		current := average.percent / 100
		explainedByStartup := pressureLeftFromStartup(p.Some.Total, secondsSinceStartup, windowSeconds)
		warmUp := 1 - math.Exp(-age/windowSeconds) // a PSI average starts at 0, so it is too low in a young container
		if current >= minWaitShare && current > explainedByStartup && current/warmUp > share {
			share = min(current/warmUp, 1)
			window = average.window
		}
	}
	return share, window
}

// longestStartupSeconds estimates how long a container's startup can have lasted, given its total throttled time. Startup is throttled in
// most of its CFS periods, so it is not much longer than that time.
func longestStartupSeconds(throttled time.Duration) float64 {
	const (
		marginSeconds             = 10
		secondsPerThrottledSecond = 1.5
	)
	return min(marginSeconds+secondsPerThrottledSecond*throttled.Seconds(), MaxStartupThrottling.Seconds())
}

// pressureLeftFromStartup returns the highest PSI average, as a fraction, that waiting during startup can explain now. It assumes that all
// waiting happened at the very end of startup. The average has decayed exponentially since then, by a factor of e in each window.
func pressureLeftFromStartup(totalWaitUsec uint64, secondsSinceStartup, windowSeconds float64) float64 {
	atEndOfStartup := min(float64(totalWaitUsec)/1e6/windowSeconds, 1)
	return atEndOfStartup * math.Exp(-secondsSinceStartup/windowSeconds)
}
