package karpenter

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetScheduleMismatch, report.BudgetScheduleMismatch) }

// budgetScheduleMismatch reports a budget that is active at other times than its schedule suggests.
func budgetScheduleMismatch(p *Pool) (out []check.Finding) {
	if p.budgets.hasInvalid() {
		return nil
	}
	w := p.Week()
	for i := range w.Entries {
		e := &w.Entries[i]
		if len(e.Unknown) > 0 {
			out = append(out, p.unknownFieldFinding(i, e))
		}
		if s, ok := hourRangeScheduleOf(e); ok {
			out = append(out, p.hourRangeFinding(i, e, s))
		} else if e.Schedule != nil && e.Times == week.Always && !e.NeverFires() && !p.isReportedAsAlwaysZero(e) {
			out = append(out, p.neverClosesFinding(i, e))
		}
	}
	return out
}

func (p *Pool) scheduleMismatchFinding(i int, reason report.Reason, headline, detail string, because report.Evidence) check.Finding {
	f := check.NewFinding(report.BudgetScheduleMismatch, report.Proven, p.Subject(), fmt.Sprintf("In NodePool %s, %s: %s.", p.Object.Name, headline, detail), because)
	f.Reason = reason
	f.Key = budgetPath(i, "")
	f.Headline = headline
	f.Figures = []report.Figure{report.FigureCause.Row(detail)}
	return f
}

// hourRangeSchedule is a schedule with a range of hours, each of which starts a window of more than an hour.
type hourRangeSchedule struct {
	// firstStartOnly is the entry reduced to its first start. span is the time from that start to the last hour of the range.
	firstStartOnly week.Entry
	span           time.Duration
}

// hasClearIntent reports whether the duration matches the length of the hour range, so that both describe the same hours.
func (s hourRangeSchedule) hasClearIntent() bool {
	return s.firstStartOnly.Duration.Duration >= s.span && s.firstStartOnly.Duration.Duration <= s.span+time.Hour
}

// hourRangeScheduleOf parses a schedule whose hour field is a range, such as "0 9-17 * * *". ok is true if the repeated starts stretch the
// window beyond what its first start alone would cover.
func hourRangeScheduleOf(e *week.Entry) (s hourRangeSchedule, ok bool) {
	minutes, hours := e.Starts()
	fields := strings.Fields(e.ScheduleText())
	if len(hours) < 2 || len(fields) != 5 || e.Duration == nil || e.Duration.Duration <= time.Hour {
		return s, false
	}
	// An hour starts a range if the hour before it is not listed. The range may cross midnight, as in 22-23,0-5.
	rangeStarts := slices.DeleteFunc(slices.Clone(hours), func(hour int) bool { return slices.Contains(hours, (hour+23)%24) })
	if len(rangeStarts) > 1 {
		return s, false
	}
	first := 0 // a range of all 24 hours has no start, so use midnight
	if len(rangeStarts) == 1 {
		first = rangeStarts[0]
	}
	s = hourRangeSchedule{
		firstStartOnly: e.WithSchedule(fmt.Sprintf("%d %d %s", minutes[0], first, strings.Join(fields[2:], " "))),
		span:           time.Duration(len(hours)-1) * time.Hour,
	}
	everyHour := len(hours) == 24 && e.Times == week.Always
	return s, e.Dated || (s.firstStartOnly.Times != e.Times && !everyHour)
}

// hourRangeFinding reports that a range of hours in the schedule of budget i stretches its window, because each hour starts a new one.
func (p *Pool) hourRangeFinding(i int, e *week.Entry, s hourRangeSchedule) check.Finding {
	length := check.FormatDuration(e.Duration.Duration)
	headline := fmt.Sprintf("a range of hours stretches the window of budgets[%d]", i)
	if !e.Dated {
		headline += " to " + p.clock.timesText(e.Times)
	}
	minutes, hours := e.Starts()
	_, first := s.firstStartOnly.Starts()
	lastStart := time.Duration(first[0]+len(hours)-1)*time.Hour + time.Duration(minutes[len(minutes)-1])*time.Minute
	end := p.At.Truncate(24 * time.Hour).Add(lastStart + e.Duration.Duration).In(p.ClockZone()).Format("15:04")
	f := p.scheduleMismatchFinding(i, "HourRange", headline, fmt.Sprintf("each hour of %q starts a window of %s, and the last one ends at %s %s", check.Truncate(*e.Schedule, 60), length, end, p.ZoneName()),
		p.Field(budgetPath(i, "schedule"), *e.Schedule, "each start opens a window of "+length))
	if blocksAlways(e) {
		f.Explains = []report.Code{report.BudgetZeroAlways}
	}
	if !s.hasClearIntent() {
		if 2*e.Duration.Duration < s.span {
			f.Severity = report.Info // a short overlap may be meant
		}
		f.Remedies = []check.Remedy{{Summary: "Write the hours either in the schedule or in the duration."},
			p.editor.alternativeFix(weekEdit{p.Week().Edit(i, s.firstStartOnly), oneWindowText(s)}),
			p.editor.alternativeFix(weekEdit{p.Week().Edit(i, e.WithDuration(time.Hour)), "For the hours of the range, set duration: 1h."})}
		return f
	}
	edit, _ := keepFirstStartOnly(p.Week())
	f.Remedies = []check.Remedy{p.sharedWarningFix(edit)}
	now := week.MinuteOf(p.At)
	blocksByExtraHours := e.Value == week.Zero && e.Times.Has(now) && !s.firstStartOnly.Times.Has(now)
	if blocksByExtraHours && !blocksAlways(e) && !p.Stated(p.Object.Name) {
		f.Explains = []report.Code{report.BudgetZeroNow}
	}
	return f
}

func oneWindowText(s hourRangeSchedule) string {
	return fmt.Sprintf("For one window of %s, set schedule: %q.", check.FormatDuration(s.firstStartOnly.Duration.Duration), *s.firstStartOnly.Schedule)
}

// keepFirstStartOnly reduces each schedule with a range of hours to its first start.
func keepFirstStartOnly(w week.Week) (edit weekEdit, found bool) {
	edit.week = w
	var schedules []string
	for i := range w.Entries {
		e := &w.Entries[i]
		s, ok := hourRangeScheduleOf(e)
		if !ok || !s.hasClearIntent() {
			continue
		}
		edit.week = edit.week.Edit(i, s.firstStartOnly)
		schedules = append(schedules, fmt.Sprintf("%q", *s.firstStartOnly.Schedule))
		for _, reason := range w.ReasonsOf(i) {
			// If disruptions were allowed only in this window, block the hours that it no longer covers.
			if e.Value != week.Zero && e.IsWindow() && week.Always.Without(e.Times).Within(w.Blocked(reason)) {
				edit.week = edit.week.Limit(e.Times.Without(s.firstStartOnly.Times), week.Zero, reason)
			}
		}
	}
	edit.summary = fmt.Sprintf("Start the window once, with the schedule %s.", check.Join(schedules))
	return edit, len(schedules) > 0
}

// isReportedAsAlwaysZero reports whether the rule budget-zero-always already warns about this budget, whose window never closes.
func (p *Pool) isReportedAsAlwaysZero(e *week.Entry) bool {
	if e.Value != week.Zero {
		return false
	}
	blocked := slices.DeleteFunc(slices.Clone(p.budgets.states), func(s ReasonState) bool { return !e.AppliesTo(s.Reason) })
	return !p.blocksNoNode(blocked)
}

func (p *Pool) neverClosesFinding(i int, e *week.Entry) check.Finding {
	length := check.FormatDuration(e.Duration.Duration)
	f := p.scheduleMismatchFinding(i, "NeverCloses", fmt.Sprintf("the window of budgets[%d] never closes, so %s always applies", i, e.Value),
		fmt.Sprintf("%q starts it again before its %s are over", check.Truncate(*e.Schedule, 60), length),
		p.Field(budgetPath(i, "duration"), e.DurationText, "lasts until the next start"))
	f.Remedies = shortenWindowFixes(p.editor, p.Week(), i, e)
	return f
}

func shortenWindowFixes(editor poolEditor, w week.Week, i int, e *week.Entry) []check.Remedy {
	return []check.Remedy{{Summary: "Shorten the duration to the hours in which the budget must apply."},
		editor.alternativeFix(weekEdit{w.Edit(i, e.WithoutSchedule()), "If it must always apply, remove its schedule and duration."})}
}

// neverClosesByMistake reports whether a window never closes although its schedule names a specific time. A window that starts every
// midnight or every hour, and lasts at most a day, is taken as a deliberate "always".
func neverClosesByMistake(e *week.Entry) bool {
	if e.Schedule == nil || e.Duration == nil || e.Times != week.Always || e.Invalid() || e.NeverFires() {
		return false
	}
	_, hours := e.Starts()
	namesNoHour := slices.Equal(hours, []int{0}) || len(hours) == 24
	return !namesNoHour || e.Duration.Duration > 24*time.Hour
}

// zoneField is the unknown field of an entry that names a time zone, or "".
func zoneField(e *week.Entry) string {
	for _, name := range slices.Sorted(maps.Keys(e.Unknown)) {
		if e.Schedule != nil && slices.Contains([]string{"timezone", "time_zone", "tz"}, strings.ToLower(name)) {
			return name
		}
	}
	return ""
}

// unknownFieldFinding reports a field of budget i that Karpenter does not define. Of several such fields, it prefers one that names a time
// zone.
func (p *Pool) unknownFieldFinding(i int, e *week.Entry) check.Finding {
	name := zoneField(e)
	detail := "the API server rejects or drops it"
	if name == "" {
		name = slices.Min(slices.Collect(maps.Keys(e.Unknown)))
	} else {
		detail += ", and the schedule is in UTC, not in " + check.Truncate(e.Unknown[name], 40)
	}
	f := p.scheduleMismatchFinding(i, "UnknownField", fmt.Sprintf("budgets[%d] sets %s, a field that Karpenter does not have", i, check.Truncate(name, 40)), detail,
		p.Field(budgetPath(i, name), check.Truncate(e.Unknown[name], 200), "is not a field of the NodePool CRD"))
	f.ShortFix = "remove the field"
	f.Remedies = []check.Remedy{{Summary: "Remove the field and write the schedule in UTC.", Steps: p.editor.openEditor()}}
	if own, ok := p.corrector.withoutUnknownFields(p.Week(), i); ok {
		f.Remedies = []check.Remedy{p.sharedWarningFix(own)}
	}
	return f
}

// removeUnknownFields returns the edit that removes the unknown fields of all budgets. found is false if it removes none.
func (c corrector) removeUnknownFields(w week.Week) (edit weekEdit, found bool) {
	edit.week = w
	for i := range w.Entries {
		if one, ok := c.withoutUnknownFields(edit.week, i); ok {
			if found { // several budgets change, so use a general summary
				one.summary = "Remove the fields that Karpenter does not have, and convert windows with a time zone to UTC, covering daylight saving time."
			}
			edit = one
			found = true
		}
	}
	return edit, found
}

// withoutUnknownFields removes the unknown fields of an entry. It fails for a time zone that it cannot turn into a schedule in UTC.
func (c corrector) withoutUnknownFields(w week.Week, i int) (weekEdit, bool) {
	e := w.Entries[i]
	names := check.Truncate(check.Join(slices.Sorted(maps.Keys(e.Unknown))), 80)
	field := zoneField(&e)
	zone := e.Unknown[field]
	unknown := len(e.Unknown) > 0
	e.Unknown = nil
	if field == "" {
		return weekEdit{w.Edit(i, e), "Remove " + names + "."}, unknown
	}
	edit, ok := c.convertToUTC(w.Edit(i, e), i, zone)
	edit.summary = "Remove " + names + ". " + edit.summary
	return edit, ok
}

// convertToUTC returns the edit that converts the window of budget i from the hours of a time zone to UTC, or false if that is not
// possible. With daylight saving time, a window that restricts disruption covers the hours of both seasons. A window that allows more
// covers only the hours common to both.
func (c corrector) convertToUTC(w week.Week, i int, zoneName string) (weekEdit, bool) {
	e := &w.Entries[i]
	if c.loadZone == nil || e.Dated || zoneName == "" {
		return weekEdit{}, false
	}
	zone, err := c.loadZone(zoneName)
	if err != nil {
		return weekEdit{}, false
	}
	offsets := week.OffsetsOf(zone, c.at)
	restricts := e.Value == week.Zero || slices.ContainsFunc(w.Entries, func(other week.Entry) bool { return other.Schedule == nil && e.Value.Below(other.Value) })
	times := offsets.InAll(e.Times)
	seasons := ", for the hours common to summer and winter time"
	if restricts {
		times = offsets.InAny(e.Times)
		seasons = ", for the hours of both summer and winter time"
	}
	if len(offsets) == 1 {
		seasons = ""
	}
	reasons := w.ReasonsOf(i)
	return weekEdit{w.Lift(i, week.Always, reasons...).Limit(times, e.Value, reasons...), fmt.Sprintf("Convert the window from %s to UTC%s.", zone, seasons)}, !times.IsEmpty()
}
