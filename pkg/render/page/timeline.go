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
func (d *writer) timeline(segments []report.CalendarSegment, zone *report.Zone) {
	for len(segments) > 0 {
		end := slices.IndexFunc(segments, func(s report.CalendarSegment) bool { return s.NodePool != segments[0].NodePool })
		if end < 0 {
			end = len(segments)
		}
		for _, s := range stripsOf(segments[:end]) {
			d.strip(s, zone)
		}
		segments = segments[end:]
	}
}

func stripsOf(pool []report.CalendarSegment) []strip {
	var all []strip
	for _, s := range pool {
		at := slices.IndexFunc(all, func(x strip) bool { return x.reasons[0] == s.Reason })
		if at < 0 {
			at = len(all)
			all = append(all, strip{reasons: []string{s.Reason}})
		}
		all[at].segments = append(all[at].segments, s)
	}
	var out []strip
	for _, s := range all {
		at := slices.IndexFunc(out, func(x strip) bool { return slices.EqualFunc(x.segments, s.segments, sameSegment) })
		if at < 0 {
			out = append(out, s)
			continue
		}
		out[at].reasons = append(out[at].reasons, s.reasons...)
	}
	return out
}

func sameSegment(a, b report.CalendarSegment) bool {
	sameTimes := a.From.Equal(&b.From) && a.To.Equal(&b.To)
	return sameTimes && a.Nodes == b.Nodes && slices.Equal(a.DecidedBy, b.DecidedBy)
}

func (d *writer) strip(s strip, zone *report.Zone) {
	from, to := s.segments[0].From.Truncate(day), s.segments[len(s.segments)-1].To.Time
	d.Open(markup.Figure, markup.Class.Is("timeline"))
	d.Open(markup.FigCaption)
	d.Put(markup.Strong, strings.Join(s.reasons, ", "))
	d.Put(markup.Span, " allowed disruptions in "+s.segments[0].NodePool+": colored while allowed, gray while blocked", markup.Class.Is("remark"))
	d.Shut()
	shown := -1 // how far the zone is ahead in the axis above
	for start := from; start.Before(to); start = start.Add(day) {
		e := extent{start, start.Add(day)}
		if offset := render.UTCOffsetAt(zone, start); offset != shown {
			shown = offset
			d.zoneAxis("UTC", e, 0)
			if zone != nil {
				d.zoneAxis(zone.Name, e, offset)
			}
		}
		d.Open(markup.Div, markup.Class.Is("row"))
		d.Put(markup.Span, start.UTC().Format("Mon 01-02"))
		d.Open(markup.SVG, markup.Class.Is("strip"), markup.Role.Is("img"), markup.Label.Is("one day of the calendar; the times are listed below"))
		for _, segment := range s.segments {
			if segment.From.Before(&segment.To) && segment.To.After(e.from) && segment.From.Time.Before(e.to) {
				d.allowed(e, segment)
			}
		}
		d.Shut()
		d.Shut()
	}
	d.fold("All times", "")
	d.tables([]render.Table{timesOf(s, zone)}, "")
	d.Shut()
	d.Shut()
}

func (d *writer) zoneAxis(name string, e extent, offset int) {
	d.Open(markup.Div, markup.Class.Is("row"))
	d.Put(markup.Span, name)
	d.axis(e, offset)
	d.Shut()
}

// allowed draws a segment, filled if disruptions are allowed, with their number if it fits.
func (d *writer) allowed(e extent, s report.CalendarSegment) {
	from, to := e.part(s.From.Time), e.part(s.To.Time)
	class, label := "open", s.Nodes
	switch s.Nodes {
	case "unlimited":
		label = "any"
	case "0":
		class = "shut"
	}
	d.Open(markup.G, markup.Class.Is(class))
	d.Put(markup.Rect, "", markup.X.Part(from), markup.Width.Part(to-from), markup.Height.Part(1))
	if to-from > 0.03*float64(len(label)) {
		d.Put(markup.SVGText, label, markup.X.Part((from+to)/2), markup.Y.Of(15), markup.Anchor.Is("middle"))
	}
	d.Shut()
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
