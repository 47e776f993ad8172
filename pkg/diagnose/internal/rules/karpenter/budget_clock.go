package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
)

// viewerClock formats the windows of budgets in the viewer's time zone.
type viewerClock struct {
	at   time.Time
	zone *time.Location
	// zoneSpecified is false if the zone is UTC only by default.
	zoneSpecified bool
	name          string
	// offset is the zone's distance from UTC, in minutes.
	offset int
}

// timesText formats times of the week in the viewer's time zone.
func (c viewerClock) timesText(times week.Times) string {
	if times == week.Always {
		return "the whole week"
	}
	return check.Join(week.Summarize(times, c.offset)) + " " + c.name
}

// allowedTimesText describes when the week allows each reason. Reasons with the same times are listed together.
func (c viewerClock) allowedTimesText(w week.Week, reasons []karpenter.Reason) string {
	var parts []string
	for _, reason := range reasons {
		blocked := w.Blocked(reason)
		sameTimes := slices.DeleteFunc(slices.Clone(reasons), func(other karpenter.Reason) bool { return w.Blocked(other) != blocked })
		if sameTimes[0] == reason { // list each group once, at its first reason
			parts = append(parts, joinReasons(sameTimes)+" only "+c.timesText(week.Always.Without(blocked)))
		}
	}
	return strings.Join(parts, ", and ")
}

// windowText formats the current or next window in UTC and in the viewer's zone. It is "" if the window is unknown, or lasts a day or more.
func (c viewerClock) windowText(b *budget.Budget) string {
	w, ok := b.Current(c.at)
	if !ok {
		from, opens := b.NextChange(c.at)
		if !opens {
			return ""
		}
		w, ok = b.Current(from)
		if !ok {
			return ""
		}
	}
	if w.From.IsZero() || w.To.IsZero() || w.To.Sub(w.From) >= 24*time.Hour {
		return ""
	}
	const clock = "15:04"
	text := w.From.UTC().Format(clock) + "-" + w.To.UTC().Format(clock) + " UTC"
	if c.zoneSpecified {
		text += ", " + w.From.In(c.zone).Format(clock) + "-" + w.To.In(c.zone).Format(clock) + " " + c.zone.String()
	}
	return text
}

// nextDates returns the start and length of the budget's next three windows, in the viewer's time zone.
func (c viewerClock) nextDates(e *week.Entry) (dates []string) {
	const maxDates = 3
	for at, more := c.at, true; more && len(dates) < maxDates; at, more = e.NextChange(at) {
		if window, open := e.Current(at); open && !window.From.IsZero() && !window.To.IsZero() {
			dates = append(dates, window.From.In(c.zone).Format("Mon 2 Jan 2006 15:04")+" for "+check.FormatDuration(window.To.Sub(window.From)))
		}
	}
	return dates
}

// utcNote returns a note that shows the first window shorter than a day in both UTC and local time. It returns nil if the viewer's clock is
// on UTC.
func (c viewerClock) utcNote(entries []week.Entry) []string {
	for i, e := range entries {
		if !e.IsWindow() || c.offset == 0 {
			continue
		}
		w, open := e.Current(c.at)
		if next, ok := e.NextChange(c.at); !open && ok {
			w, _ = e.Current(next)
		}
		if shorterThanDay(w) {
			const clock = "15:04"
			return []string{fmt.Sprintf("Schedules are in UTC: budgets[%d] (%s to %s) is %s to %s in %s.", i, w.From.Format(clock), w.To.Format(clock),
				w.From.In(c.zone).Format(clock), w.To.In(c.zone).Format(clock), c.name)}
		}
	}
	return nil
}
