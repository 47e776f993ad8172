package karpenter

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// liftPermanentZeroFix returns the fix that raises the budgets that are always 0. If that does not unblock their reasons, it returns a
// manual edit.
func (p *Pool) liftPermanentZeroFix(group []ReasonState) check.Remedy {
	reasons := reasonsToUnblock(p, group)
	byHand := check.Remedy{Summary: "Give each disruption budget of 0 a higher value, a schedule and duration, or a list of reasons.", Steps: p.editor.openEditor()}
	if len(reasons) == 0 {
		return byHand
	}
	nodes := max(1, p.budgets.nodeCountFor(group[0].Usage))
	opened, fix, ok := p.fixer().OpenWeek(p.Object, nodes, nil, reasons...)
	if !ok {
		return byHand
	}
	r := p.blockerFix(weekEdit{opened, fix.Summary})
	after := p.editor.budgetsAfter(r)
	// Offer the fix only if it allows a disruption within the next week.
	for _, s := range after.Timeline(reasons[len(reasons)-1], nodes, p.At, p.At.Add(oneWeek)) {
		if s.Allowed > 0 {
			r.Risk = fix.Risk
			r.Cautions = fix.Cautions
			r.Effect = strings.TrimPrefix(allowanceText(p.budgets, after, s.From)+"; a schedule with a duration, or a list of reasons, keeps the 0 where it is needed", "; ")
			return r
		}
	}
	return byHand
}

// reasonsToUnblock returns the reasons in group that a fix should unblock. Like a plan, it picks only those that a node may be waiting for,
// because the 0 may be meant to delay a new node image. If they include Underutilized but not Drifted, it returns Underutilized alone.
func reasonsToUnblock(p *Pool, group []ReasonState) []karpenter.Reason {
	var reasons []karpenter.Reason
	for _, s := range group {
		if !p.blocksNoNode([]ReasonState{s}) {
			reasons = append(reasons, s.Reason)
		}
	}
	if slices.Contains(reasons, karpenter.Underutilized) && !slices.Contains(reasons, karpenter.Drifted) {
		reasons = []karpenter.Reason{karpenter.Underutilized}
	}
	return reasons
}

// allowTwoFix returns the fix that raises the budgets that allow one node at the given time to two. otherValues describes what other budget
// values would allow, and is added to the fix's effect.
func (p *Pool) allowTwoFix(at time.Time, otherValues string) check.Remedy {
	if fix, ok := p.fixer().AllowTwo(p.Object, p.budgets.nodeCount(), at); ok {
		fix.Effect = allowanceText(p.budgets, p.editor.budgetsAfter(fix.Remedy), at) + "; " + otherValues
		return fix.Remedy
	}
	return check.Remedy{Summary: "Allow at least 2 disruptions for Underutilized.", Steps: p.editor.openEditor(), Effect: otherValues}
}

// repairScheduleFix returns the fix that corrects the invalid schedule of budget i. It corrects the other invalid schedules too, because a
// single one blocks the whole pool. If budget i cannot be corrected automatically, the fix opens an editor.
func (p *Pool) repairScheduleFix(i int) check.Remedy {
	w := p.Week()
	edit := weekEdit{w, scheduleAdvice(w.Entries[i].ScheduleText())}
	byHand := check.Remedy{Summary: edit.summary, Steps: p.editor.openEditor()}
	var written []string      // the repaired schedules that need no conversion to UTC
	zones := map[int]string{} // the time zone of each repaired budget, or "" if it names none
	// First make each schedule valid, without its time zone.
	for k := range w.Entries {
		e := &w.Entries[k]
		if e.ScheduleError() == nil {
			continue
		}
		zone, schedule := cutZone(e.ScheduleText())
		if repaired, ok := repairedSchedule(schedule); ok {
			schedule = repaired
		}
		if fixed := e.WithSchedule(schedule); fixed.ScheduleError() == nil {
			edit.week = edit.week.Edit(k, fixed)
			if zone == "" {
				written = append(written, fmt.Sprintf("%q", schedule))
			}
			zones[k] = zone
		}
	}
	if _, repaired := zones[i]; !repaired {
		return byHand
	}
	// Then convert the windows that named a time zone to UTC.
	for k := range w.Entries {
		if zones[k] == "" {
			continue
		}
		moved, ok := p.corrector.convertToUTC(edit.week, k, zones[k])
		if !ok || edit.week.Invalid() {
			return byHand
		}
		edit.week = moved.week
		if k == i {
			edit.summary = moved.summary + " Budget schedules do not support time zones."
		}
	}
	r := p.blockerFix(edit)
	r.Effect = allowanceText(p.budgets, p.editor.budgetsAfter(r), p.At)
	if len(written) > 0 {
		r.Effect = strings.TrimSuffix("the schedule is then "+check.Join(written)+"; "+r.Effect, "; ")
	}
	return r
}

// cutZone splits "TZ=Asia/Seoul 0 9 * * *" into the time zone and the rest.
func cutZone(schedule string) (zone, rest string) {
	if named, ok := strings.CutPrefix(strings.TrimPrefix(schedule, "CRON_"), "TZ="); ok {
		zone, rest, _ = strings.Cut(named, " ")
		return zone, strings.TrimSpace(rest)
	}
	return "", schedule
}

// splitRangeAtSunday splits a range of weekdays that wraps around, such as sat-sun, in two: a cron week begins on Sunday.
func splitRangeAtSunday(days string) string {
	from, to, isRange := strings.Cut(days, "-")
	first := parseWeekday(from)
	last := parseWeekday(to)
	if wraps := last >= 0 && first > last; !isRange || !wraps {
		return days
	}
	formatRange := func(from, to int) string {
		if from == to {
			return strconv.Itoa(from)
		}
		return fmt.Sprintf("%d-%d", from, to)
	}
	return formatRange(first, 6) + "," + formatRange(0, last)
}

// parseWeekday returns the number of a day by its name or number, -1 for none.
func parseWeekday(text string) int {
	if n, err := strconv.Atoi(text); err == nil && n >= 0 && n <= 6 {
		return n
	}
	return slices.IndexFunc([]string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}, func(name string) bool { return strings.EqualFold(name, text) })
}

// repairedSchedule corrects the unambiguous mistakes in a cron schedule: Sunday written as 7, a range of weekdays that wraps past Sunday,
// and a leading seconds field of 0. It returns false if nothing changed or the result is still invalid.
func repairedSchedule(schedule string) (string, bool) {
	fields := strings.Fields(schedule)
	if len(fields) == 6 && fields[0] == "0" {
		fields = fields[1:]
	}
	if len(fields) != 5 {
		return "", false
	}
	days := strings.Split(fields[4], ",")
	for i, day := range days {
		switch from, isRange := strings.CutSuffix(day, "-7"); {
		case day == "7":
			days[i] = "0"
		case day == "0-7", day == "1-7":
			days[i] = "*"
		case isRange && slices.Contains([]string{"2", "3", "4", "5", "6"}, from):
			days[i] = from + "-6,0"
		default:
			days[i] = splitRangeAtSunday(day)
		}
	}
	fields[4] = strings.Join(days, ",")
	repaired := strings.Join(fields, " ")
	_, err := budget.ParseSchedule(repaired)
	return repaired, err == nil && repaired != schedule
}
