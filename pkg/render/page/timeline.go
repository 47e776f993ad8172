package page

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const day = 24 * time.Hour

// strip is what budgets allow for one reason or several alike.
type strip struct {
	reasons  []string
	segments []report.CalendarSegment
}

// timeline draws each NodePool's allowed disruptions: a row for each UTC day, with the hours in UTC and in the reader's zone.
func (w *writer) timeline(segments []report.CalendarSegment, zone *report.Zone) {
	for len(segments) > 0 {
		end := slices.IndexFunc(segments, func(s report.CalendarSegment) bool { return s.NodePool != segments[0].NodePool })
		if end < 0 {
			end = len(segments)
		}
		for _, s := range stripsOf(segments[:end]) {
			w.strip(s, zone)
		}
		segments = segments[end:]
	}
}

func stripsOf(pool []report.CalendarSegment) []strip {
	var all []strip
	for _, s := range pool {
		at := slices.IndexFunc(all, func(strip strip) bool { return strip.reasons[0] == s.Reason })
		if at < 0 {
			at = len(all)
			all = append(all, strip{reasons: []string{s.Reason}})
		}
		all[at].segments = append(all[at].segments, s)
	}
	var out []strip
	for _, s := range all {
		at := slices.IndexFunc(out, func(strip strip) bool { return slices.EqualFunc(strip.segments, s.segments, sameSegment) })
		if at < 0 {
			out = append(out, s)
			continue
		}
		out[at].reasons = append(out[at].reasons, s.reasons...)
	}
	return out
}

func sameSegment(left, right report.CalendarSegment) bool {
	sameTimes := left.From.Equal(&right.From) && left.To.Equal(&right.To)
	return sameTimes && left.Nodes == right.Nodes && slices.Equal(left.DecidedBy, right.DecidedBy)
}

func (w *writer) strip(s strip, zone *report.Zone) {
	from := s.segments[0].From.Truncate(day)
	to := s.segments[len(s.segments)-1].To.Time
	w.Open(markup.Figure, markup.Class.Is("timeline"))
	w.Open(markup.FigCaption)
	w.Put(markup.Strong, strings.Join(s.reasons, ", "))
	w.Put(markup.Span, " allowed disruptions in "+s.segments[0].NodePool+": colored while allowed, gray while blocked", markup.Class.Is("remark"))
	w.Shut()
	shown := -1 // how far the zone is ahead in the axis above
	for start := from; start.Before(to); start = start.Add(day) {
		e := extent{start, start.Add(day)}
		if offset := render.UTCOffsetAt(zone, start); offset != shown {
			shown = offset
			w.zoneAxis("UTC", e, 0)
			if zone != nil {
				w.zoneAxis(zone.Name, e, offset)
			}
		}
		w.Open(markup.Div, markup.Class.Is("row"))
		w.Put(markup.Span, start.UTC().Format("Mon 01-02"))
		w.Open(markup.SVG, markup.Class.Is("strip"), markup.Role.Is("img"), markup.Label.Is("one day of the calendar; the times are listed below"))
		for _, segment := range s.segments {
			if segment.From.Before(&segment.To) && segment.To.After(e.from) && segment.From.Time.Before(e.to) {
				w.allowed(e, segment)
			}
		}
		w.Shut()
		w.Shut()
	}
	w.fold("All times", "")
	w.tables([]render.Table{timesOf(s, zone)}, "")
	w.Shut()
	w.Shut()
}

func (w *writer) zoneAxis(name string, e extent, offset int) {
	w.Open(markup.Div, markup.Class.Is("row"))
	w.Put(markup.Span, name)
	w.axis(e, offset)
	w.Shut()
}

// allowed draws a segment, filled if disruptions are allowed, with their number if it fits.
func (w *writer) allowed(e extent, s report.CalendarSegment) {
	from := e.part(s.From.Time)
	to := e.part(s.To.Time)
	class := "open"
	label := s.Nodes
	switch s.Nodes {
	case "unlimited":
		label = "any"
	case "0":
		class = "shut"
	}
	w.Open(markup.G, markup.Class.Is(class))
	w.Put(markup.Rect, "", markup.X.Part(from), markup.Width.Part(to-from), markup.Height.Part(1))
	if to-from > 0.03*float64(len(label)) {
		w.Put(markup.SVGText, label, markup.X.Part((from+to)/2), markup.Y.Of(15), markup.Anchor.Is("middle"))
	}
	w.Shut()
}

// timesOf has the segments of a strip, a row each.
func timesOf(s strip, zone *report.Zone) render.Table {
	t := render.Table{Title: "Allowed disruptions for " + strings.Join(s.reasons, ", "), Heads: []string{"FROM (UTC)", "TO (UTC)"}, Keys: 1}
	if zone != nil {
		t.Heads = append(t.Heads, "FROM ("+zone.Name+")", "TO ("+zone.Name+")")
	}
	t.Heads = append(t.Heads, "ALLOWED", "DECIDED BY")
	for _, segment := range s.segments {
		row := []string{utc(segment.From), utc(segment.To)}
		if zone != nil {
			for _, at := range []time.Time{segment.From.Time, segment.To.Time} {
				row = append(row, at.UTC().Add(time.Duration(render.UTCOffsetAt(zone, at))*time.Second).Format(time.DateTime))
			}
		}
		var by []string
		for _, i := range segment.DecidedBy {
			by = append(by, "budgets["+strconv.Itoa(i)+"]")
		}
		t.Rows = append(t.Rows, append(row, render.Escape(segment.Nodes), strings.Join(by, ", ")))
	}
	return t
}
