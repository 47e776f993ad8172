package prometheus

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Growth is what a counter grew by between two of its values.
type Growth struct {
	From, Until time.Time
	By          float64
	// Of is the cgroup, where the server keeps its path.
	Of string
	// Starting is true in the first minutes of a cgroup.
	Starting bool
}

// startUp is how long a container may need more than later on.
const startUp = 5 * time.Minute

// Span is its length.
func (g Growth) Span() time.Duration { return g.Until.Sub(g.From) }

// Silence is the longest time between two samples that does not count as a gap, given the step and the scrape interval.
func (h *History) Silence() time.Duration { return max(3*h.Step, 5*time.Minute, 2*h.interval) }

// Growths returns the increases of a container's counter in chronological order, or of the pod's cgroup if container is "". A counter
// restarts from 0 after a reset and in each new cgroup of the container. The increase before the very first sample is unknown.
func (h *History) Growths(metric string, pod types.NamespacedName, container string) []Growth {
	tracks := h.tracks[metric][key{pod, container}]
	var sampleTimes []int64
	for _, t := range tracks {
		for _, p := range t.Points {
			sampleTimes = append(sampleTimes, p.Millis)
		}
	}
	slices.Sort(sampleTimes)
	var out []Growth
	for _, t := range tracks {
		first := t.Points[0]
		if i, _ := slices.BinarySearch(sampleTimes, first.Millis); i > 0 { // a new cgroup, which counted from 0 after the previous sample
			out = append(out, Growth{time.UnixMilli(sampleTimes[i-1]).UTC(), first.At(), first.Value, t.Of, true})
		}
		out = append(out, h.growthsOfTrack(t)...)
	}
	slices.SortStableFunc(out, func(left, right Growth) int { return left.Until.Compare(right.Until) })
	return out
}

// growthsOfTrack returns the increases between consecutive samples of one counter. It marks those in the first minutes of a run as
// Starting. A run starts when the counter is reset, or when it first appears well after the start of the window.
func (h *History) growthsOfTrack(t Track) (out []Growth) {
	var runStart time.Time
	if first := t.Points[0].At(); first.After(h.From.Add(h.Silence())) {
		runStart = first
	}
	for i, p := range t.Points[1:] {
		previous := t.Points[i]
		by := p.Value - previous.Value
		if by < 0 { // the counter was reset
			by = p.Value
			runStart = p.At()
		}
		starting := !runStart.IsZero() && previous.At().Before(runStart.Add(startUp))
		out = append(out, Growth{From: previous.At(), Until: p.At(), By: by, Of: t.Of, Starting: starting})
	}
	return out
}

// Share is a part of a whole in some time: periods throttled of all, or seconds waited of those that passed.
type Share struct {
	From, Until time.Time
	Part, Whole float64
	// Starting is true in the first minutes of a container, when its usage is higher.
	Starting bool
}

// Ratio is Part/Whole, or 0 if Whole is 0.
func (s Share) Ratio() float64 {
	if s.Whole <= 0 {
		return 0
	}
	return min(s.Part/s.Whole, 1)
}

// Throttled returns the throttled and the total CFS periods of each step. It is nil without a CPU limit.
func (h *History) Throttled(pod types.NamespacedName, container string) []Share {
	type interval struct {
		of          string
		from, until int64
	}
	throttled := map[interval]float64{}
	for _, g := range h.Growths(ThrottledPeriods, pod, container) {
		throttled[interval{g.Of, g.From.UnixMilli(), g.Until.UnixMilli()}] = g.By
	}
	var out []Share
	for _, g := range h.Growths(Periods, pod, container) {
		if part, ok := throttled[interval{g.Of, g.From.UnixMilli(), g.Until.UnixMilli()}]; ok {
			out = append(out, Share{g.From, g.Until, part, g.By, g.Starting})
		}
	}
	return out
}

// Waited returns, for each step, the seconds in which some task stalled and the seconds that elapsed. metric is a pressure stall (PSI)
// counter.
func (h *History) Waited(metric string, pod types.NamespacedName, container string) []Share {
	var out []Share
	for _, g := range h.Growths(metric, pod, container) {
		out = append(out, Share{g.From, g.Until, g.By, g.Span().Seconds(), g.Starting})
	}
	return out
}

// Join distributes shares over equal time cells of the window, in proportion to their overlap. A cell without data has a Whole of 0,
// because an increase across a gap cannot be dated.
func (h *History) Join(shares []Share, cells int) []Share {
	out := make([]Share, cells)
	width := h.Until.Sub(h.From) / time.Duration(cells)
	for i := range out {
		out[i].From = h.From.Add(time.Duration(i) * width)
		out[i].Until = out[i].From.Add(width)
	}
	for _, s := range shares {
		span := s.Until.Sub(s.From)
		if span <= 0 || width <= 0 || span > h.Silence() {
			continue
		}
		first := max(0, int(s.From.Sub(h.From)/width))
		for i := first; i < cells && out[i].From.Before(s.Until); i++ {
			overlap := min(s.Until.Sub(out[i].From), width, out[i].Until.Sub(s.From), span)
			if overlap <= 0 {
				continue
			}
			fraction := float64(overlap) / float64(span)
			out[i].Part += s.Part * fraction
			out[i].Whole += s.Whole * fraction
		}
	}
	return out
}

// scrapeInterval returns the median time between consecutive samples of the counters, capped at 10 minutes, or 0 without samples.
func (h *History) scrapeInterval() time.Duration {
	const longest = 10 * time.Minute
	var intervals []int64
	for _, metric := range []string{Restarts, CPUSeconds} {
		for _, tracks := range h.tracks[metric] {
			for _, t := range tracks {
				for i, p := range t.Points[1:] {
					intervals = append(intervals, p.Millis-t.Points[i].Millis)
				}
			}
		}
	}
	if len(intervals) == 0 {
		return 0
	}
	slices.Sort(intervals)
	return time.Duration(min(intervals[len(intervals)/2], longest.Milliseconds())) * time.Millisecond
}
