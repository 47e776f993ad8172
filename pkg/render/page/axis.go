package page

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
)

// timeRange is the time range that a picture covers.
type timeRange struct{ from, to time.Time }

// position returns the position of t in the range, from 0 to 1.
func (r timeRange) position(t time.Time) float64 {
	if !r.to.After(r.from) {
		return 0
	}
	return min(max(float64(t.Sub(r.from))/float64(r.to.Sub(r.from)), 0), 1)
}

var ticks = []time.Duration{time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
	24 * time.Hour, 2 * 24 * time.Hour, 3 * 24 * time.Hour, 7 * 24 * time.Hour, 28 * 24 * time.Hour}

// writeTimeAxis draws a time axis for the range. Its labels are in the zone that is offset seconds ahead of UTC.
func (w *writer) writeTimeAxis(r timeRange, offset int) {
	const (
		maxLabels   = 5    // as many as a narrow screen has room for
		lastLabelAt = 0.84 // where the last label may begin
	)
	tick := ticks[len(ticks)-1]
	for _, duration := range ticks {
		if r.to.Sub(r.from) <= duration*maxLabels {
			tick = duration
			break
		}
	}
	shift := time.Duration(offset) * time.Second
	w.Open(markup.SVG, markup.Class.Is("axis"), markup.Hidden.Is("true"))
	first := r.from.Add(shift).UTC().Truncate(tick)
	for local := first; ; local = local.Add(tick) {
		at := local.Add(-shift)
		if at.After(r.to) {
			break
		}
		if at.Before(r.from) || r.position(at) > lastLabelAt {
			continue
		}
		form := "15:04"
		if tick >= 24*time.Hour {
			form = "01-02"
		}
		x := r.position(at)
		w.Put(markup.Line, "", markup.X1.Part(x), markup.X2.Part(x), markup.Y1.Of(0), markup.Y2.Of(16))
		w.Open(markup.SVG, markup.X.Part(x)) // shifts its text by some pixels
		w.Put(markup.SVGText, local.Format(form), markup.X.Of(4), markup.Y.Of(12))
		w.Shut()
	}
	w.Shut()
}
