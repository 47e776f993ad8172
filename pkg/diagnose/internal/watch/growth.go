package watch

import (
	"cmp"
	"slices"
	"time"
)

// Trend says how memory usage developed in the second half of a series.
type Trend string

// Trends. The zero value means that there are too few samples.
const (
	Flat Trend = "flat"
	// Rising usage has grown lately, but not evenly: it may be about to level off.
	Rising Trend = "rising"
	// Steady growth has not slowed down.
	Steady Trend = "steady"
)

func (t Trend) rank() int { return slices.Index([]Trend{"", Flat, Rising, Steady}, t) }

// Growth is the trend of a series, with its figures.
type Growth struct {
	Trend Trend
	// PerSecond is the latest rate in bytes, and Now the latest usage.
	PerSecond float64
	Now       uint64
	// Span is the time that the series covers, and Left the time until the limit is reached at this rate.
	Span, Left time.Duration
}

const (
	// noticeableGrowth is more than allocators show at rest. slightGrowth is enough if it is steady and a memory problem is suspected.
	noticeable = 512 << 10
	slight     = 64 << 10
	day        = 24 * time.Hour
)

// growthOf compares the lowest usage in each quarter of a series, which garbage collection and bursts do not move. Growth that takes
// longer than a day to reach the limit is flat, or longer than a week if memory is the suspect.
func growthOf(series []Sample, limit uint64, suspect bool) Growth {
	const quarters = 4
	n := len(series)
	if n < quarters {
		return Growth{}
	}
	var low, high [quarters]float64
	var begins [quarters]time.Time
	for i := range quarters {
		part := series[i*n/quarters : (i+1)*n/quarters]
		low[i] = float64(slices.MinFunc(part, byUsage).Held)
		high[i] = float64(slices.MaxFunc(part, byUsage).Held)
		begins[i] = part[0].At
	}
	rate := func(i int) float64 { return (low[i] - low[i-1]) / max(begins[i].Sub(begins[i-1]).Seconds(), 1) }
	g := Growth{Trend: Flat, Now: series[n-1].Held, Span: series[n-1].At.Sub(series[0].At)}
	minGrowth := float64(noticeable)
	horizon := day
	if suspect {
		minGrowth = slight
		horizon = 7 * day
	}
	lately := max(low[3]-low[2], float64(g.Now)-high[2])
	const minPace = 0.6 // of the previous quarter's rate
	keepsPace := rate(1) > 0 && rate(2) > 0 && rate(3) >= minPace*rate(2)
	switch {
	case keepsPace && low[3]-low[2] >= minGrowth:
		g.Trend = Steady
		g.PerSecond = rate(3)
		if pauses(series[n-max(n/8, 2):], g.PerSecond) {
			g.Trend = Rising
		}
	case lately > max(noticeable, jitter(series[n/quarters:])):
		g.Trend = Rising
		g.PerSecond = lately / max(begins[3].Sub(begins[2]).Seconds(), 1)
	default:
		return g
	}
	left := float64(g.Now) / g.PerSecond // without a limit, the time to double
	if limit > 0 {
		left = float64(limit-min(limit, g.Now)) / g.PerSecond
	}
	if left > horizon.Seconds() {
		return Growth{Trend: Flat, Now: g.Now, Span: g.Span}
	}
	g.Left = time.Duration(left * float64(time.Second))
	return g
}

func byUsage(left, right Sample) int { return cmp.Compare(left.Held, right.Held) }

// pauses reports whether the last samples are much closer together than a rate would make them.
func pauses(last []Sample, perSecond float64) bool {
	spread := slices.MaxFunc(last, byUsage).Held - slices.MinFunc(last, byUsage).Held
	const maxShareOfRate = 0.3
	return float64(spread) < maxShareOfRate*perSecond*last[len(last)-1].At.Sub(last[0].At).Seconds()
}

// jitter is the second largest drop from one sample to the next. The largest may be a single release after the start.
func jitter(series []Sample) float64 {
	var largest, second float64
	for i := 1; i < len(series); i++ {
		drop := float64(series[i-1].Held) - float64(series[i].Held)
		second = max(second, min(largest, drop))
		largest = max(largest, drop)
	}
	return second
}

// explains reports whether this rate since the start accounts for a good part of the usage, as it does for a leak and not for a
// program that is large from the start.
func (g Growth) explains(age time.Duration) bool {
	return g.Trend == Steady && g.PerSecond*age.Seconds() >= 0.3*float64(g.Now)
}
