package page

import (
	"cmp"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// writePeriod draws the problems of a scan's period on one time axis, so that a common start shows.
func (w *writer) writePeriod(r report.Report, lines []render.ScanLine) {
	period := r.Scan.Period
	if period == nil {
		return
	}
	axis := timeRange{period.From.Time, period.Until.Time}
	w.Open(markup.Figure, markup.Class.Is("period"))
	w.Open(markup.FigCaption)
	w.Put(markup.Strong, "When they happened")
	w.Put(markup.Span, " from "+utc(period.From)+" to "+utc(period.Until)+" UTC; a line is an event, and a band is a time", markup.Class.Is("remark"))
	w.Shut()
	for i, row := range r.Scan.Rows[:min(len(lines), maxDetailedRows)] {
		if len(row.KeptBy) > 0 {
			continue
		}
		w.Open(markup.Div, markup.Class.Is("row"))
		w.Put(markup.Span, lines[i].Subject+": "+lines[i].State)
		w.writeStripOfSpans(spansOf(row, *period), axis, lines[i].Since)
		w.Shut()
	}
	w.writeZoneAxis("UTC", axis, 0)
	w.Shut()
}

// spansOf returns the times of a row. One that no history shows has only its first and last time.
func spansOf(row report.ScanRow, period report.ScanPeriod) []report.Span {
	if row.Episode != nil {
		return row.Episode.Spans
	}
	last := row.Last
	if row.Phase == report.PhaseNow {
		last = period.Until
	}
	if last.Before(&period.From) {
		return nil
	}
	return []report.Span{{From: cmp.Or(row.Since, last), To: last, What: report.SpanPartly}, {From: last, To: last, What: report.SpanEnded}}
}
