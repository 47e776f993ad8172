package usage

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

const mebibyte = 1 << 20

// DataFrom returns the start of the first step that has data, or else that of the period.
func (h *History) DataFrom() time.Time {
	first, _ := h.stepsWithData()
	return h.From.Add(time.Duration(first) * h.Step())
}

// Covered returns the time from the first to the last step that has data. A server can keep less than was asked for.
func (h *History) Covered() time.Duration {
	first, end := h.stepsWithData()
	return time.Duration(end-first) * h.Step()
}

// stepsWithData returns the first step that any container has data for, and the step after the last. Both are 0 without data.
func (h *History) stepsWithData() (first, end int) {
	first = h.stepCount()
	for _, w := range h.Workloads {
		for _, c := range w.Containers {
			for _, steps := range []Steps{c.MilliCPU, c.MemoryMiB} {
				if i := slices.IndexFunc(steps, isMeasured); i >= 0 {
					first = min(first, i)
					end = max(end, len(steps)-steps.MissingAtEnd())
				}
			}
		}
	}
	return min(first, end), end
}

func isMeasured(value int32) bool { return value >= 0 }

// MissingAtEnd counts the steps after the last one that has data.
func (s Steps) MissingAtEnd() (count int) {
	for count < len(s) && !isMeasured(s[len(s)-1-count]) {
		count++
	}
	return count
}

// Growth returns the steady rise of a container's working set that lasts until its last sample. c may be nil.
func (h *History) Growth(c *Container) (prometheus.Rise, bool) {
	if c == nil {
		return prometheus.Rise{}, false
	}
	points := make([]prometheus.Point, 0, len(c.MemoryMiB))
	for i, value := range c.MemoryMiB {
		if isMeasured(value) {
			points = append(points, prometheus.Point{Millis: h.From.Add(time.Duration(i+1) * h.Step()).UnixMilli(), Value: float64(value) * mebibyte})
		}
	}
	return prometheus.RiseOf(points)
}

// HadEpisode reports whether a container had an episode of throttling, and whether that is known. c may be nil.
func (c *Container) HadEpisode() (had, isKnown bool) {
	// An older record has only the share of a whole step, in which a short episode of one replica is diluted.
	const negligibleShare = 0.01
	switch {
	case c == nil || c.Throttled == nil:
		return false, false
	case c.ThrottlingEpisode != nil:
		return *c.ThrottlingEpisode, true
	case *c.Throttled >= prometheus.EpisodeShare:
		return true, true
	}
	return false, *c.Throttled < negligibleShare
}

// NearLimit reports whether a container's memory came near a limit in bytes, and page cache is not known to explain that. c may be nil,
// and a limit of 0 is none.
func (c *Container) NearLimit(limit float64) bool {
	if c == nil || limit <= 0 {
		return false
	}
	isNear := func(mebibytes int32) bool { return float64(mebibytes)*mebibyte >= prometheus.NearLimitShare*limit }
	return slices.ContainsFunc(c.MemoryMiB, isNear) && (c.AnonPeakMiB == nil || isNear(*c.AnonPeakMiB))
}
