package karpenter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetWish, report.BudgetWishUnmet, report.BudgetWishMet) }

// budgetWish compares the budgets with --block and --allow-only. Its fix changes nothing else, except for unknown fields.
func budgetWish(p *Pool) []check.Finding {
	wish := scaledown.BudgetQuestionOf(p.Cluster.Cluster).Wish
	if wish == nil || p.hasInvalid() {
		return nil
	}
	w := p.Week()
	offsets := week.OffsetsOf(p.ClockZone(), p.At)
	blocked := wish.Blocked(offsets)
	proof := p.Field("spec.disruption.budgets", check.Plural(len(w.Entries), "budget"), "compared with the requested windows in every minute of the week")
	edit, unmet := p.wishEdit(w)
	if !unmet {
		f := check.NewFinding(report.BudgetWishMet, report.Proven, p.Subject(),
			fmt.Sprintf("The disruption budgets of NodePool %s block %s at all requested times.", p.Object.Name, joinReasons(wish.Reasons)), proof)
		f.Headline = "the budgets " + p.wishText(wish, w, "block", "allow")
		f.Figures = p.wishFigures(wish, w, offsets)
		if other := p.openOverlap(wish, w, w); other != nil {
			f.Remedies = append([]check.Remedy{check.NoChange("Keep the other budgets if they are meant to block a part of the window.")}, other...)
		}
		return []check.Finding{f}
	}
	var open, opened week.Times
	var reasons []karpenter.Reason
	for _, reason := range wish.Reasons {
		if gaps := blocked.Without(w.Blocked(reason)); !gaps.IsEmpty() {
			open = open.Or(gaps)
			reasons = append(reasons, reason)
		}
		opened = opened.Or(w.Blocked(reason).Without(edit.week.Blocked(reason)))
	}
	headline := fmt.Sprintf("for %s a week that you want blocked, budgets allow %s", scaledown.FormatDuration(open.Length()), joinReasons(reasons))
	if len(reasons) == 0 {
		headline = fmt.Sprintf("the budgets block %s, which you want allowed", p.timesText(opened))
	}
	if len(reasons) == 0 && opened.IsEmpty() {
		headline = "the budgets allow disruption on dates that you want blocked"
	}
	f := check.NewFinding(report.BudgetWishUnmet, report.Proven, p.Subject(), fmt.Sprintf("In NodePool %s, %s.", p.Object.Name, headline), proof)
	// The API server would reject a list with unknown fields, and a time zone moves the window that the wish builds on.
	if known, found := p.removeUnknownFields(w); found {
		if written, err := known.week.Write(); err == nil {
			w = written
			edit, _ = p.wishEdit(w)
			edit.summary = check.Sentences(known.summary, edit.summary)
		}
	}
	f.Headline = headline
	f.Figures = p.wishFigures(wish, edit.week, offsets)
	r := p.remedy(edit)
	r.Effect = p.evaluated(p.budgetsAfter(r), p.At)
	if slices.ContainsFunc(wish.Reasons, func(reason karpenter.Reason) bool { return !w.Blocked(reason).Within(edit.week.Blocked(reason)) }) {
		r.Warn(report.CautionSideEffect, "This opens an allowed window that the present budgets block entirely.")
	}
	f.Remedies = append([]check.Remedy{r}, p.openOverlap(wish, w, edit.week)...)
	return []check.Finding{f}
}

// wishEdit changes a week so that it meets the wish. unmet is false if it already does, or there is no wish.
func (p *Pool) wishEdit(w week.Week) (edit weekEdit, unmet bool) {
	wish := scaledown.BudgetQuestionOf(p.Cluster.Cluster).Wish
	if wish == nil {
		return edit, false
	}
	edit.week = wish.Apply(w, week.OffsetsOf(p.ClockZone(), p.At))
	edit.summary = p.wishText(wish, edit.week, "Block", "Allow") + "."
	unmet = len(week.Changes(w, edit.week, 0)) > 0
	for _, dates := range wish.Dates {
		var added bool
		edit.week, added = edit.week.Freeze(dates, p.ClockZone(), p.At, wish.Reasons)
		unmet = unmet || added
	}
	return edit, unmet
}

// allowedTimes are the times in UTC that --allow-only asks for.
func (p *Pool) allowedTimes(wish *week.Wish) week.Times {
	return week.OffsetsOf(p.ClockZone(), p.At).InAll(wish.Allowed())
}

// overlapped are the reasons for which a week blocks a part of the times of --allow-only.
func (p *Pool) overlapped(wish *week.Wish, w week.Week) []karpenter.Reason {
	if len(wish.AllowOnly) == 0 {
		return nil
	}
	allowed := p.allowedTimes(wish)
	return slices.DeleteFunc(slices.Clone(wish.Reasons), func(reason karpenter.Reason) bool { return allowed.And(w.Blocked(reason)).IsEmpty() })
}

// openOverlap is the alternative that allows all times of --allow-only, if the week after the fix still blocks some.
func (p *Pool) openOverlap(wish *week.Wish, before, after week.Week) []check.Remedy {
	reasons := p.overlapped(wish, after)
	if len(reasons) == 0 {
		return nil
	}
	allowed := p.allowedTimes(wish)
	opened := before.Open(allowed, wish.Reasons...).Limit(week.Always.Without(allowed), week.Zero, wish.Reasons...)
	return []check.Remedy{p.instead(weekEdit{opened, fmt.Sprintf("To allow %s in all of %s, lift the budgets of 0 at those times.", joinReasons(reasons), p.timesText(allowed))})}
}

// wishText says what a week that meets the wish does.
func (p *Pool) wishText(wish *week.Wish, w week.Week, block, allow string) string {
	if len(wish.Dates) == 0 {
		return p.weeklyText(wish, w, block, allow)
	}
	var ranges []string
	for _, dates := range wish.Dates {
		ranges = append(ranges, dates.String())
	}
	dates := fmt.Sprintf("%s %s of every year (%s, whole days)", joinReasons(wish.Reasons), check.Join(ranges), p.ZoneName())
	if wish.Allowed() == week.Always {
		return block + " " + dates
	}
	return p.weeklyText(wish, w, block, allow) + ", and block " + dates
}

func (p *Pool) weeklyText(wish *week.Wish, w week.Week, block, allow string) string {
	if len(p.overlapped(wish, w)) > 0 {
		return allow + " " + p.openText(w, wish.Reasons)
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
	return fmt.Sprintf("%s %s%s %s %s", verb, joinReasons(wish.Reasons), only, check.Join(week.Summarize(times, 0)), p.ZoneName())
}

// openText names the times at which a week allows each of the reasons.
func (p *Pool) openText(w week.Week, reasons []karpenter.Reason) string {
	var parts []string
	for _, reason := range reasons {
		blocked := w.Blocked(reason)
		alike := slices.DeleteFunc(slices.Clone(reasons), func(other karpenter.Reason) bool { return w.Blocked(other) != blocked })
		if alike[0] == reason {
			parts = append(parts, joinReasons(alike)+" only "+p.timesText(week.Always.Without(blocked)))
		}
	}
	return strings.Join(parts, ", and ")
}

// wishFigures say where a week that meets the wish blocks more than was asked for.
func (p *Pool) wishFigures(wish *week.Wish, w week.Week, offsets week.Offsets) (figures []report.Figure) {
	if len(offsets) > 1 && wish.Allowed() != week.Always {
		hours := "block the hours of both seasons"
		if len(wish.AllowOnly) > 0 {
			hours = "allow only the hours common to both seasons"
		}
		figures = append(figures, report.Figure{Name: "seasons", Text: fmt.Sprintf("%s has daylight saving time and Karpenter uses UTC, so the budgets %s", p.ZoneName(), hours)})
	}
	if reasons := p.overlapped(wish, w); len(reasons) > 0 {
		closed := p.allowedTimes(wish).And(w.Blocked(reasons[0]))
		alike := slices.DeleteFunc(reasons, func(reason karpenter.Reason) bool { return !closed.Within(w.Blocked(reason)) })
		figures = append(figures, report.Figure{Name: "overlap", ShownAs: screen.Budget, Text: fmt.Sprintf("other budgets still block %s %s", joinReasons(alike), p.timesText(closed))})
	}
	return figures
}
