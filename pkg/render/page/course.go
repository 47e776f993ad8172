package page

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// spanWords are the CSS class and legend text of each kind of span, in legend order.
var spanWords = []struct {
	kind  report.SpanKind
	class string
	words string
}{
	{report.SpanKilled, "killed", "killed"},
	{report.SpanEnded, "ended", "exited"},
	{report.SpanRemoved, "ended", "removed"},
	{report.SpanMostly, "mostly", "throttled or stalled at least half of the time"},
	{report.SpanPartly, "partly", "throttled or stalled less than half of the time"},
	{report.SpanGrowing, "partly", "growing"},
	{report.SpanUnknown, "unknown", "not known"},
}

// writeHistories writes the History section, with the timeline and the removals of each finding that has a timeline.
func (w *writer) writeHistories(r report.Report, v render.View) {
	open := false
	for _, f := range r.Findings {
		if f.Course == nil || len(f.Course.Spans) == 0 || !f.Course.To.After(f.Course.From.Time) {
			continue
		}
		if !open {
			w.openSection("courses", "History")
			open = true
		}
		w.writeHistory(*f.Course, joinWithColon(v.Subject(f), f.Heading()))
		w.writeRemovals(f.Removals)
	}
	if open {
		w.Shut()
	}
}

// writeHistory draws the timeline of one finding, with lines for events and bands for periods, followed by a collapsed table of their
// times.
func (w *writer) writeHistory(c report.Course, name string) {
	r := timeRange{c.From.Time, c.To.Time}
	w.Open(markup.Figure, markup.Class.Is("course"))
	w.Open(markup.FigCaption)
	w.Put(markup.Strong, name)
	w.Put(markup.Span, " from "+utc(c.From)+" to "+utc(c.To)+" UTC", markup.Class.Is("remark"))
	w.Shut()
	w.writeStripOfSpans(c.Spans, r, "timeline; the times are listed below")
	w.writeTimeAxis(r, 0)
	w.writeHistoryTimes(c)
	w.Shut()
}

// writeStripOfSpans draws a band for each period of a history, and a line for each kill, exit or removal.
func (w *writer) writeStripOfSpans(spans []report.Span, r timeRange, label string) {
	w.Open(markup.SVG, markup.Class.Is("strip"), markup.Role.Is("img"), markup.Label.Is(label))
	w.Put(markup.Rect, "", markup.Class.Is("whole"), markup.Width.Part(1), markup.Height.Part(1))
	var moments []moment
	for _, s := range spans {
		class := spanClass(s.What)
		from := r.position(s.From.Time)
		to := r.position(s.To.Time)
		if s.What == report.SpanKilled || s.What == report.SpanEnded || s.What == report.SpanRemoved {
			moments = append(moments, moment{at: (from + to) / 2, class: class})
			continue
		}
		w.Put(markup.Rect, "", markup.Class.Is(class), markup.X.Part(from), markup.Width.Part(to-from), markup.Height.Part(1))
	}
	for _, m := range spreadOut(moments) {
		w.Put(markup.Line, "", markup.Class.Is(m.class), markup.X1.Part(m.at), markup.X2.Part(m.at), markup.Y1.Part(0), markup.Y2.Part(1))
	}
	w.Shut()
}

// spanClass returns the CSS class for a kind of span.
func spanClass(kind report.SpanKind) string {
	for _, word := range spanWords {
		if word.kind == kind {
			return word.class
		}
	}
	return "unknown"
}

// writeHistoryTimes writes a collapsed table with the times of a history's spans. Its summary lists the kinds of span that occur.
func (w *writer) writeHistoryTimes(c report.Course) {
	seen := map[report.SpanKind]bool{}
	for _, s := range c.Spans {
		seen[s.What] = true
	}
	w.openDetails("All times", legend(seen))
	t := render.Table{Title: "Times in UTC", Heads: []string{"FROM", "TO", "EVENT"}}
	for _, s := range c.Spans {
		to := utc(s.To)
		if s.To.Equal(&s.From) {
			to = ""
		}
		t.Rows = append(t.Rows, []string{utc(s.From), to, spanText(s.What)})
	}
	w.writeTables([]render.Table{t}, "")
	w.Shut()
}

// moment is an event without a length, at a position from 0 to 1.
type moment struct {
	at    float64
	class string
}

// spreadOut moves the marks of events just far enough apart that they do not overlap, and keeps them within the timeline.
func spreadOut(moments []moment) []moment {
	const (
		margin      = 0.004
		wantedGap   = 0.008
		maxTotalGap = 0.25 // limits the sum of the gaps, so that a mark stays near its time
	)
	gap := min(wantedGap, maxTotalGap/float64(len(moments)))
	slices.SortStableFunc(moments, func(left, right moment) int { return cmp.Compare(left.at, right.at) })
	earliest := margin
	for i := range moments {
		moments[i].at = max(moments[i].at, earliest)
		earliest = moments[i].at + gap
	}
	latest := 1 - margin
	for i := range slices.Backward(moments) {
		moments[i].at = min(moments[i].at, latest)
		latest = moments[i].at - gap
	}
	return moments
}

// writeRemovals writes a collapsed table of the removed pods or nodes, with the cause of each removal.
func (w *writer) writeRemovals(all []report.Removal) {
	if len(all) == 0 {
		return
	}
	t := render.Table{Title: "Removals, with times in UTC", Heads: []string{"TIME", "NAME", "NODE", "CAUSE", "CONFIDENCE"}}
	for _, r := range all {
		t.Rows = append(t.Rows, []string{utc(r.At), r.Subject.Name, r.Node, r.Summary, string(r.Confidence)})
	}
	w.openDetails("Each removal, with its cause and confidence", "")
	w.writeTables([]render.Table{t}, "")
	w.Shut()
}

// legend returns the comma-separated descriptions of the given kinds of span.
func legend(seen map[report.SpanKind]bool) string {
	text := ""
	for _, w := range spanWords {
		if seen[w.kind] {
			if text != "" {
				text += ", "
			}
			text += w.words
		}
	}
	return text
}

func utc(t metav1.Time) string { return t.UTC().Format(time.DateTime) }

func spanText(kind report.SpanKind) string {
	return cmp.Or(legend(map[report.SpanKind]bool{kind: true}), string(kind))
}
