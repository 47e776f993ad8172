package karpenter

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { budgetRule(budgetWish, report.BudgetWishUnmet, report.BudgetWishMet) }

// budgetWish compares the budgets with --block and --allow-only. Its fix changes nothing else, except for unknown fields.
func budgetWish(p *Pool) []check.Finding {
	wish := p.requested
	if wish == nil || p.budgets.hasInvalid() {
		return nil
	}
	w := p.Week()
	offsets := wish.offsets()
	blocked := wish.Blocked(offsets)
	evidence := p.Field("spec.disruption.budgets", check.Plural(len(w.Entries), "budget"), "compared with the requested windows in every minute of the week")
	edit, unmet := wish.edit(w)
	if !unmet {
		f := check.NewFinding(report.BudgetWishMet, report.Proven, p.Subject(),
			fmt.Sprintf("The disruption budgets of NodePool %s block %s at all requested times.", p.Object.Name, joinReasons(wish.Reasons)), evidence)
		f.Headline = "the budgets " + wish.text(w, "block", "allow")
		f.Figures = wish.figures(w, offsets)
		if other := unblockAllowedTimesFixes(p.editor, wish, w, w); other != nil {
			f.Remedies = append([]check.Remedy{check.NoChange("Keep the other budgets if they are meant to block a part of the window.")}, other...)
		}
		return []check.Finding{f}
	}
	headline := unmetWishHeadline(p, blocked, w, edit.week)
	f := check.NewFinding(report.BudgetWishUnmet, report.Proven, p.Subject(), fmt.Sprintf("In NodePool %s, %s.", p.Object.Name, headline), evidence)
	// The API server would reject a list with unknown fields, and a time zone moves the window that the edit builds on.
	if cleaned, found := p.corrector.removeUnknownFields(w); found {
		if written, err := cleaned.week.Write(); err == nil {
			w = written
			edit, _ = wish.edit(w)
			edit.summary = check.Sentences(cleaned.summary, edit.summary)
		}
	}
	f.Headline = headline
	f.Figures = wish.figures(edit.week, offsets)
	r := p.editor.patchFix(edit)
	r.Effect = allowanceText(p.budgets, p.editor.budgetsAfter(r), p.At)
	if slices.ContainsFunc(wish.Reasons, func(reason karpenter.Reason) bool { return !w.Blocked(reason).Within(edit.week.Blocked(reason)) }) {
		r.Warn(report.CautionSideEffect, "This opens an allowed window that the present budgets block entirely.")
	}
	f.Remedies = append([]check.Remedy{r}, unblockAllowedTimesFixes(p.editor, wish, w, edit.week)...)
	return []check.Finding{f}
}

// unmetWishHeadline says how the current budgets differ from the requested windows. blocked holds the times that the user wants blocked,
// and fixed holds the budgets after the fix.
func unmetWishHeadline(p *Pool, blocked week.Times, current, fixed week.Week) string {
	var notBlocked, newlyAllowed week.Times
	var reasons []karpenter.Reason
	for _, reason := range p.requested.Reasons {
		if gaps := blocked.Without(current.Blocked(reason)); !gaps.IsEmpty() {
			notBlocked = notBlocked.Or(gaps)
			reasons = append(reasons, reason)
		}
		newlyAllowed = newlyAllowed.Or(current.Blocked(reason).Without(fixed.Blocked(reason)))
	}
	if len(reasons) > 0 {
		return fmt.Sprintf("for %s a week that you want blocked, budgets allow %s", check.FormatDuration(notBlocked.Length()), joinReasons(reasons))
	}
	if !newlyAllowed.IsEmpty() {
		return fmt.Sprintf("the budgets block %s, which you want allowed", p.clock.timesText(newlyAllowed))
	}
	return "the budgets allow disruption on dates that you want blocked"
}

// requestedWindows is what --block and --allow-only request, with their time zone.
type requestedWindows struct {
	*week.Wish
	clock viewerClock
}

func (wish *requestedWindows) offsets() week.Offsets {
	return week.OffsetsOf(wish.clock.zone, wish.clock.at)
}

// edit returns the edit that makes a week match the requested windows. unmet is false if the week already matches, or if nothing was
// requested.
func (wish *requestedWindows) edit(w week.Week) (edit weekEdit, unmet bool) {
	if wish == nil {
		return edit, false
	}
	edit.week = wish.Apply(w, wish.offsets())
	edit.summary = wish.text(edit.week, "Block", "Allow") + "."
	unmet = len(week.Changes(w, edit.week, 0)) > 0
	for _, dates := range wish.Dates {
		var added bool
		edit.week, added = edit.week.Freeze(dates, wish.clock.zone, wish.clock.at, wish.Reasons)
		unmet = unmet || added
	}
	return edit, unmet
}

// allowedTimes returns the times in UTC that --allow-only requests.
func (wish *requestedWindows) allowedTimes() week.Times {
	return wish.offsets().InAll(wish.Allowed())
}

// blockedInAllowedTimes returns the requested reasons that the budgets in w block at some time that --allow-only names.
func (wish *requestedWindows) blockedInAllowedTimes(w week.Week) []karpenter.Reason {
	if len(wish.AllowOnly) == 0 {
		return nil
	}
	allowed := wish.allowedTimes()
	return slices.DeleteFunc(slices.Clone(wish.Reasons), func(reason karpenter.Reason) bool { return allowed.And(w.Blocked(reason)).IsEmpty() })
}

// unblockAllowedTimesFixes returns an alternative fix that lifts the budgets of 0 during the times of --allow-only. before and after are
// the budgets without and with the main fix. It returns nil if the main fix leaves none of those times blocked.
func unblockAllowedTimesFixes(editor poolEditor, wish *requestedWindows, before, after week.Week) []check.Remedy {
	reasons := wish.blockedInAllowedTimes(after)
	if len(reasons) == 0 {
		return nil
	}
	allowed := wish.allowedTimes()
	opened := before.Open(allowed, wish.Reasons...).Limit(week.Always.Without(allowed), week.Zero, wish.Reasons...)
	return []check.Remedy{editor.alternativeFix(weekEdit{opened, fmt.Sprintf("To allow %s in all of %s, lift the budgets of 0 at those times.", joinReasons(reasons), wish.clock.timesText(allowed))})}
}

// text describes what a week with the requested windows blocks or allows. block and allow are the verbs to use.
func (wish *requestedWindows) text(w week.Week, block, allow string) string {
	if len(wish.Dates) == 0 {
		return wish.weeklyText(w, block, allow)
	}
	var ranges []string
	for _, dates := range wish.Dates {
		ranges = append(ranges, dates.String())
	}
	dates := fmt.Sprintf("%s %s of every year (%s, whole days)", joinReasons(wish.Reasons), check.Join(ranges), wish.clock.name)
	if wish.Allowed() == week.Always {
		return block + " " + dates
	}
	return wish.weeklyText(w, block, allow) + ", and block " + dates
}

// weeklyText describes the requested weekly windows, without any dates. block and allow are the verbs to use.
func (wish *requestedWindows) weeklyText(w week.Week, block, allow string) string {
	if len(wish.blockedInAllowedTimes(w)) > 0 {
		return allow + " " + wish.clock.allowedTimesText(w, wish.Reasons)
	}
	verb := block
	only := ""
	times := wish.Block
	if len(wish.AllowOnly) > 0 {
		verb = allow
		only = " only"
		times = wish.Allowed()
	}
	if times == week.Always {
		return fmt.Sprintf("%s %s at all times", verb, joinReasons(wish.Reasons))
	}
	return fmt.Sprintf("%s %s%s %s %s", verb, joinReasons(wish.Reasons), only, check.Join(week.Summarize(times, 0)), wish.clock.name)
}

// figures returns rows that explain where the week blocks more than was requested: because of daylight saving time, or because of other
// budgets.
func (wish *requestedWindows) figures(w week.Week, offsets week.Offsets) (figures []report.Figure) {
	if len(offsets) > 1 && wish.Allowed() != week.Always {
		hours := "block the hours of both seasons"
		if len(wish.AllowOnly) > 0 {
			hours = "allow only the hours common to both seasons"
		}
		figures = append(figures, report.Figure{Name: "seasons", Label: screen.Detail, Text: fmt.Sprintf("%s has daylight saving time and Karpenter uses UTC, so the budgets %s", wish.clock.name, hours)})
	}
	if reasons := wish.blockedInAllowedTimes(w); len(reasons) > 0 {
		blockedTimes := wish.allowedTimes().And(w.Blocked(reasons[0]))
		blockedReasons := slices.DeleteFunc(reasons, func(reason karpenter.Reason) bool { return !blockedTimes.Within(w.Blocked(reason)) })
		figures = append(figures, report.Figure{Name: "overlap", Label: screen.Budget, Text: fmt.Sprintf("other budgets still block %s %s", joinReasons(blockedReasons), wish.clock.timesText(blockedTimes))})
	}
	return figures
}
