package page

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// maxDrawnContainers keeps the page of a large cluster small enough for a browser.
const maxDrawnContainers = 200

// writeReview writes a review: its action and table, the usage of each container that changes, the fixes, and the reasons.
func (w *writer) writeReview(r report.Report, v render.View) {
	review := r.Review
	w.Open(markup.Article, markup.ID.Is(w.prefix), markup.LabelledBy.Is(w.prefix+"-answer"))
	w.Open(markup.Header, markup.Class.Is("answer"))
	w.writePlanHeading(review.Screen.Title)
	if totals := review.Screen.Headline; totals != "" {
		w.Put(markup.P, totals, markup.Class.Is("remark"))
	}
	w.writeRows("fix", review.Screen.Action...)
	w.writeRows("", append(slices.Clone(review.Screen.Notes), evidenceRow(*review.Screen))...)
	w.writeScreenTable(compose.ReviewTable(review, false), "Requests")
	w.writeFailedReads(r)
	w.writeSubject(r, v)
	w.Shut()
	w.writeUsageCharts(review)
	if len(review.Fixes) > 0 {
		w.openSection("cause", "Fixes")
		if leftOut := compose.LeftOutOfReview(review); !leftOut.IsEmpty() {
			w.writeRows("", leftOut)
		}
		for _, fix := range review.Fixes {
			w.writeFix(compose.FixOf(fix.Remedy))
		}
		w.Shut()
	}
	w.openSection("containers", "All containers")
	w.writeScreenTable(compose.ReviewTable(review, true), "Requests, limits and reasons")
	w.Shut()
	w.writeGaps(r.Gaps, w.level)
	w.Shut()
}

func (w *writer) writeUsageCharts(review *report.Review) {
	changed := slices.DeleteFunc(slices.Clone(review.Rows), func(row report.ReviewRow) bool { return !row.IsChanged() })
	if len(changed) == 0 {
		return
	}
	period := timeRange{review.From.Time, review.Until.Time}
	w.openSection("usage", "Usage")
	w.Put(markup.P, "The bars are the peaks of the busiest replica, in UTC. The dashed line is the old request, and the solid line the new one.", markup.Class.Is("remark"))
	for _, row := range changed[:min(len(changed), maxDrawnContainers)] {
		name := row.Namespace + "/" + row.Name + ", container " + row.Container
		if row.CPU.To != nil {
			w.writeUsageChart(name, "cpu "+compose.RequestChange(row.CPU, compose.MilliCPU)+", P99 "+compose.MilliCPU(*row.CPU.Used), row.CPU, period)
		}
		if row.Memory.To != nil {
			w.writeUsageChart(name, "memory "+compose.RequestChange(row.Memory, compose.MemoryBytes)+", peak "+compose.MemoryBytes(*row.Memory.Used), row.Memory, period)
		}
	}
	if more := len(changed) - maxDrawnContainers; more > 0 {
		w.Put(markup.P, countOf(more, "more container")+" change. Review one namespace to see their usage.", markup.Class.Is("remark"))
	}
	w.Shut()
}

// writeUsageChart draws the usage of one resource with its old and new request. A time without data has no bar.
func (w *writer) writeUsageChart(name, values string, size report.ReviewSize, period timeRange) {
	const headroom = 1.08 // keeps the highest line inside the picture
	highest := slices.Max(append([]int64{*size.To}, size.Peaks...))
	if size.Request != nil {
		highest = max(highest, *size.Request)
	}
	share := func(amount int64) float64 { return float64(amount) / (headroom * float64(highest)) }
	line := func(class string, amount int64) {
		y := 1 - share(amount)
		w.Put(markup.Line, "", markup.Class.Is(class), markup.X1.Part(0), markup.X2.Part(1), markup.Y1.Part(y), markup.Y2.Part(y))
	}
	w.Open(markup.Figure, markup.Class.Is("requests"))
	w.Open(markup.FigCaption)
	w.Put(markup.Strong, name)
	w.Put(markup.Span, " "+values, markup.Class.Is("remark"))
	w.Shut()
	w.Open(markup.SVG, markup.Class.Is("plot"), markup.Role.Is("img"), markup.Label.Is(values))
	w.Put(markup.Rect, "", markup.Class.Is("whole"), markup.Width.Part(1), markup.Height.Part(1))
	parts := float64(len(size.Peaks))
	for first := 0; first < len(size.Peaks); {
		peak := size.Peaks[first]
		end := first + 1
		for end < len(size.Peaks) && size.Peaks[end] == peak { // equal neighbors are one bar
			end++
		}
		if peak >= 0 {
			w.Put(markup.Rect, "", markup.Class.Is("partly"), markup.X.Part(float64(first)/parts), markup.Width.Part(float64(end-first)/parts),
				markup.Y.Part(1-share(peak)), markup.Height.Part(share(peak)))
		}
		first = end
	}
	if size.Request != nil {
		line("old", *size.Request)
	}
	line("new", *size.To)
	w.Shut()
	w.writeTimeAxis(period, 0)
	w.Shut()
}
