package render

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Calendar returns what the budgets allow over time: as a number of nodes if the pool's size is known, and otherwise as the budgets' own
// values.
func (v View) Calendar() []report.CalendarSegment {
	segments := slices.Clone(v.r.Calendar)
	for _, s := range v.r.Timeline {
		segments = append(segments, report.CalendarSegment{NodePool: s.NodePool, Reason: s.Reason, From: s.From, To: s.To, Nodes: limitText(&s.Allowed), DecidedBy: s.DecidedBy})
	}
	return segments
}

const (
	stripCell = 30 * time.Minute
	stripDay  = 24 * time.Hour
	// outside marks a cell before or after the calendar.
	outside = " "
)

// timeline writes the timeline of allowed disruptions for each NodePool in the report.
func (p *page) timeline(v View) {
	for segments := v.Calendar(); len(segments) > 0; {
		end := slices.IndexFunc(segments, func(s report.CalendarSegment) bool { return s.NodePool != segments[0].NodePool })
		if end < 0 {
			end = len(segments)
		}
		p.poolTimeline(segments[:end], v.r.Zone)
		segments = segments[end:]
	}
}

// poolTimeline writes the timeline of one NodePool. Each group of identical days has a line per reason, with a cell for each half hour.
func (p *page) poolTimeline(pool []report.CalendarSegment, zone *report.Zone) {
	marks := p.style.stripMarks()
	zoneName := "UTC"
	if zone != nil {
		zoneName = Escape(zone.Name)
	}
	p.section("TIMELINE OF "+Escape(pool[0].NodePool), "allowed disruptions per 30m, "+zoneName)
	var reasons []string
	for _, s := range pool {
		if !slices.Contains(reasons, s.Reason) {
			reasons = append(reasons, s.Reason)
		}
	}
	runs := groupEqualDays(pool, reasons, zone, marks)
	widest := 0
	for _, run := range runs {
		widest = max(widest, len(run.label()))
	}
	for _, reason := range reasons {
		widest = max(widest, len(Escape(reason)))
	}
	for _, run := range runs {
		p.line(2, p.palette.faint, pad(run.label(), widest, false)+"  00:00       06:00       12:00       18:00")
		for i, reason := range reasons {
			p.line(2, p.palette.plain, pad(Escape(reason), widest, false)+"  "+strings.Join(run.strips[i], ""))
		}
	}
	legend := marks.blocked + " none, + 10 or more, " + marks.unlimited + " no limit"
	if slices.ContainsFunc(pool, func(s report.CalendarSegment) bool { return strings.Contains(s.Nodes, "%") }) {
		legend += ", % a percentage of the nodes"
	}
	p.line(2, p.palette.faint, legend)
}

// dayRun is a run of consecutive days that have the same cells for each reason.
type dayRun struct {
	first, last time.Time
	strips      [][]string
}

func (r dayRun) label() string {
	const layout = "Mon 2 Jan"
	if r.last.Equal(r.first) {
		return r.first.Format(layout)
	}
	return r.first.Format(layout) + " to " + r.last.Format(layout)
}

// tryExtend adds a day to the run if their cells are equal wherever both are within the calendar. It reports whether it did.
func (r *dayRun) tryExtend(day time.Time, strips [][]string) bool {
	agree := func(a, b string) bool { return a == b || a == outside || b == outside }
	if !slices.EqualFunc(r.strips, strips, func(a, b []string) bool { return slices.EqualFunc(a, b, agree) }) {
		return false
	}
	for i, cells := range strips {
		for k, mark := range cells {
			if mark != outside {
				r.strips[i][k] = mark
			}
		}
	}
	r.last = day
	return true
}

// groupEqualDays splits a timeline into the days of a zone, and merges those that repeat the day before.
func groupEqualDays(pool []report.CalendarSegment, reasons []string, zone *report.Zone, marks stripMarks) (runs []dayRun) {
	to := wallClock(zone, pool[len(pool)-1].To.Time)
	for day := wallClock(zone, pool[0].From.Time).Truncate(stripDay); day.Before(to); day = day.Add(stripDay) {
		var strips [][]string
		for _, reason := range reasons {
			strips = append(strips, dayCells(pool, reason, day, zone, marks))
		}
		if n := len(runs); n == 0 || !runs[n-1].tryExtend(day, strips) {
			runs = append(runs, dayRun{day, day, strips})
		}
	}
	return runs
}

// dayCells returns the half-hour cells of one local day for a reason. A cell shows the lowest allowance within it.
func dayCells(pool []report.CalendarSegment, reason string, day time.Time, zone *report.Zone, marks stripMarks) []string {
	// The marks are sorted by allowance. The rank of a percentage is a guess, which matters only in a cell that it shares with a number.
	order := []string{marks.blocked, "1", "2", "3", "4", "5", "6", "7", "8", "9", "%", "+", marks.unlimited, outside}
	cells := slices.Repeat([]string{outside}, int(stripDay/stripCell))
	for _, s := range pool {
		if s.Reason != reason {
			continue
		}
		// from and to are the first and the last instant of the segment, measured from the start of the day.
		from := wallClock(zone, s.From.Time).Sub(day)
		to := wallClock(zone, s.To.Add(-1)).Sub(day)
		if to < 0 {
			continue
		}
		firstCell := max(0, int(from/stripCell))
		lastCell := min(int(to/stripCell), len(cells)-1)
		for i := firstCell; i <= lastCell; i++ {
			if mark := marks.markFor(s.Nodes); slices.Index(order, mark) < slices.Index(order, cells[i]) {
				cells[i] = mark
			}
		}
	}
	return cells
}

// UTCOffsetAt returns how many seconds a zone is ahead of UTC at time t. A nil zone is UTC.
func UTCOffsetAt(zone *report.Zone, t time.Time) (seconds int) {
	if zone == nil {
		return 0
	}
	for i, o := range zone.Offsets {
		if i == 0 || !o.From.After(t) {
			seconds = o.Seconds
		}
	}
	return seconds
}

// wallClock is the time that a zone's clocks show, as if it were UTC.
func wallClock(zone *report.Zone, t time.Time) time.Time {
	return t.UTC().Add(time.Duration(UTCOffsetAt(zone, t)) * time.Second)
}

type stripMarks struct{ blocked, unlimited string }

// markFor returns the character that stands for a number of allowed disruptions in a timeline.
func (m stripMarks) markFor(nodes string) string {
	switch n, err := strconv.Atoi(nodes); {
	case strings.Contains(nodes, "%"):
		return "%"
	case err != nil:
		return m.unlimited
	case n <= 0:
		return m.blocked
	case n > 9:
		return "+"
	}
	return nodes
}

func (s Style) stripMarks() stripMarks {
	if s.Unicode {
		return stripMarks{"·", "█"}
	}
	return stripMarks{".", "#"}
}
