package page

import (
	"fmt"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// writeLastRun plots the memory of a recorded run up to its limit, and below it the throttled periods.
func (w *writer) writeLastRun(r *report.Run) {
	if r == nil || len(r.Points) == 0 {
		return
	}
	w.openSection("run", "Last run")
	w.Open(markup.Figure, markup.Class.Is("run"))
	w.Open(markup.FigCaption)
	w.Put(markup.Strong, "Memory of container "+r.Container+" in pod "+r.Pod)
	w.Put(markup.Span, " "+render.RunSummary(*r), markup.Class.Is("remark"))
	w.Shut()
	top := float64(max(r.LimitBytes, r.PeakBytes, 1))
	w.writePlot(r, "plot", "memory over time; the samples are listed below", func(p report.RunPoint) float64 { return float64(p.Bytes) / top })
	if r.Throttled != nil && *r.Throttled > 0 {
		w.Put(markup.Span, "Throttled CFS periods, from 0 to 100%", markup.Class.Is("remark"))
		w.writePlot(r, "strip", "throttling over time; the samples are listed below", func(p report.RunPoint) float64 {
			if p.Throttled == nil {
				return 0
			}
			return *p.Throttled
		})
	}
	w.writeSecondsAxis(r.Seconds)
	w.openDetails("All samples", strconv.Itoa(len(r.Points))+" points")
	w.writeTables([]render.Table{render.RunTable(*r)}, "")
	w.Shut()
	w.Shut()
	w.Shut()
}

// writePlot draws a bar for each sample of a run, reaching back to the previous sample. height returns a bar's height, from 0 to 1.
func (w *writer) writePlot(r *report.Run, class, label string, height func(report.RunPoint) float64) {
	const (
		minSeconds    = 0.001 // avoids a division by zero
		firstBarWidth = 0.005 // the first sample has no previous one
		failureLineAt = 0.998 // just inside the right edge
	)
	totalSeconds := max(r.Seconds, r.Points[len(r.Points)-1].Seconds, minSeconds)
	w.Open(markup.SVG, markup.Class.Is(class), markup.Role.Is("img"), markup.Label.Is(label))
	w.Put(markup.Rect, "", markup.Class.Is("whole"), markup.Width.Part(1), markup.Height.Part(1))
	from := max(r.Points[0].Seconds/totalSeconds-firstBarWidth, 0)
	for _, p := range r.Points {
		to := p.Seconds / totalSeconds
		share := min(max(height(p), 0), 1)
		if share > 0 && to > from {
			w.Put(markup.Rect, "", markup.Class.Is("mostly"), markup.X.Part(from), markup.Y.Part(1-share), markup.Width.Part(to-from), markup.Height.Part(share))
		}
		from = to
	}
	if r.Failed {
		w.Put(markup.Line, "", markup.Class.Is("killed"), markup.X1.Part(failureLineAt), markup.X2.Part(failureLineAt), markup.Y1.Part(0), markup.Y2.Part(1))
	}
	w.Shut()
}

func (w *writer) writeSecondsAxis(seconds float64) {
	const labels = 4
	w.Open(markup.SVG, markup.Class.Is("axis"), markup.Hidden.Is("true"))
	for i := range labels {
		x := float64(i) / labels
		w.Put(markup.Line, "", markup.X1.Part(x), markup.X2.Part(x), markup.Y1.Of(0), markup.Y2.Of(16))
		w.Open(markup.SVG, markup.X.Part(x)) // shifts its text by some pixels
		w.Put(markup.SVGText, fmt.Sprintf("%.1f s", x*seconds), markup.X.Of(4), markup.Y.Of(12))
		w.Shut()
	}
	w.Shut()
}
