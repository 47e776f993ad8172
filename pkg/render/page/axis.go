package page

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
)

// extent is the time range that a picture covers.
type extent struct{ from, to time.Time }

// part is where a moment lies, from 0 to 1.
func (e extent) part(t time.Time) float64 {
	if !e.to.After(e.from) {
		return 0
	}
	return min(max(float64(t.Sub(e.from))/float64(e.to.Sub(e.from)), 0), 1)
}

var ticks = []time.Duration{time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
	24 * time.Hour, 2 * 24 * time.Hour, 7 * 24 * time.Hour, 28 * 24 * time.Hour}

// axis writes the time labels for a UTC offset in seconds.
func (w *writer) axis(e extent, offset int) {
	const (
		maxLabels   = 5    // as many as a narrow screen has room for
		lastLabelAt = 0.84 // where the last label may begin
	)
	tick := ticks[len(ticks)-1]
	for _, duration := range ticks {
		if e.to.Sub(e.from) <= duration*maxLabels {
			tick = duration
			break
		}
	}
	shift := time.Duration(offset) * time.Second
	w.Open(markup.SVG, markup.Class.Is("axis"), markup.Hidden.Is("true"))
	first := e.from.Add(shift).UTC().Truncate(tick)
	for local := first; ; local = local.Add(tick) {
		at := local.Add(-shift)
		if at.After(e.to) {
			break
		}
		if at.Before(e.from) || e.part(at) > lastLabelAt {
			continue
		}
		form := "15:04"
		if tick >= 24*time.Hour {
			form = "01-02"
		}
		x := e.part(at)
		w.Put(markup.Line, "", markup.X1.Part(x), markup.X2.Part(x), markup.Y1.Of(0), markup.Y2.Of(16))
		w.Open(markup.SVG, markup.X.Part(x)) // shifts its text by some pixels
		w.Put(markup.SVGText, local.Format(form), markup.X.Of(4), markup.Y.Of(12))
		w.Shut()
	}
	w.Shut()
}
