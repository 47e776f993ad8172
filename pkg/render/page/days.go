package page

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// span is a part of a UTC day in which the budgets allow the same.
type span struct {
	from, to time.Duration
	nodes    string
}

// dayRun is a run of consecutive days that have the same spans. offset is how far the reader's zone is ahead of UTC, in seconds.
type dayRun struct {
	first, last time.Time
	offset      int
	spans       []span
}

// dayRuns splits a calendar into UTC days, and merges each day that repeats the one before.
func dayRuns(segments []report.CalendarSegment, zone *report.Zone) (runs []dayRun) {
	end := segments[len(segments)-1].To.Time
	for start := segments[0].From.UTC().Truncate(day); start.Before(end); start = start.Add(day) {
		today := dayRun{first: start, last: start, offset: render.UTCOffsetAt(zone, start), spans: spansOfDay(segments, start)}
		if n := len(runs); n > 0 && runs[n-1].agreesWith(today) {
			runs[n-1].last = start
			runs[n-1].spans = mergeSpans(append(runs[n-1].spans, today.spans...))
			continue
		}
		runs = append(runs, today)
	}
	return runs
}

func spansOfDay(segments []report.CalendarSegment, start time.Time) (spans []span) {
	for _, segment := range segments {
		s := span{from: max(segment.From.Sub(start), 0), to: min(segment.To.Sub(start), day), nodes: segment.Nodes}
		if s.from < s.to {
			spans = append(spans, s)
		}
	}
	return mergeSpans(spans)
}

// agreesWith reports whether two days have the same UTC offset and allow the same disruptions wherever both have data. A calendar covers
// only part of its first and last day.
func (r dayRun) agreesWith(other dayRun) bool {
	for _, own := range r.spans {
		contradicts := func(s span) bool { return s.from < own.to && own.from < s.to && s.nodes != own.nodes }
		if slices.ContainsFunc(other.spans, contradicts) {
			return false
		}
	}
	return r.offset == other.offset
}

// mergeSpans sorts spans, and merges those that touch or overlap and allow the same number of nodes.
func mergeSpans(spans []span) (joined []span) {
	slices.SortFunc(spans, func(left, right span) int { return cmp.Compare(left.from, right.from) })
	for _, s := range spans {
		if n := len(joined); n > 0 && joined[n-1].nodes == s.nodes && joined[n-1].to >= s.from {
			joined[n-1].to = max(joined[n-1].to, s.to)
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

func (r dayRun) label() string {
	const layout = "Mon 2 Jan"
	if r.last.Equal(r.first) {
		return r.first.Format(layout)
	}
	return r.first.Format(layout) + " to " + r.last.Format(layout)
}

// spansText is the alternative text of a day's picture.
func spansText(spans []span) string {
	var parts []string
	for _, s := range spans {
		parts = append(parts, s.nodes+" from "+time.Time{}.Add(s.from).Format("15:04")+" UTC")
	}
	return strings.Join(parts, ", ")
}
