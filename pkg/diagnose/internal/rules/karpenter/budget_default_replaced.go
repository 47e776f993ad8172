package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetDefaultReplaced, report.BudgetDefaultReplaced) }

// budgetDefaultReplaced reports a reason that has no limit at some times, because any list of budgets replaces the default of 10%.
func budgetDefaultReplaced(p *Pool) []check.Finding {
	if p.budgets.hasInvalid() || p.Object.Spec.Disruption == nil {
		return nil
	}
	w := p.Week()
	open := p.corrector.unlimitedReasons(w)
	if len(open) == 0 {
		return nil
	}
	f := check.NewFinding(report.BudgetDefaultReplaced, report.Proven, p.Subject(),
		fmt.Sprintf("NodePool %s has no limit for %s outside its budget windows: custom disruption budgets replace the default of 10%%.", p.Object.Name, joinReasons(open)),
		p.Field("spec.disruption.budgets", check.Plural(len(p.Spec.Budgets), "budget"), "unlimited for "+joinReasons(open)+" at some time of the week"))
	f.Key = strings.Join(scaledown.ReasonNames(open), ",")
	f.Headline = "there is no limit on disruptions outside the budget windows"
	switch {
	case len(w.Entries) == 0:
		f.Summary = fmt.Sprintf("NodePool %s has an empty list of disruption budgets, so there is no limit for any reason at any time: the default of 10%% applies only if the list is absent.", p.Object.Name)
		f.Headline = "there is no limit on disruptions: spec.disruption.budgets is empty"
	case len(p.budgets.scheduledBudgets()) == 0:
		f.Summary = fmt.Sprintf("NodePool %s has no limit for %s: custom disruption budgets replace the default of 10%%.", p.Object.Name, joinReasons(open))
		f.Headline = "no disruption budget limits " + joinReasons(open)
	}
	if p.isFromHelmValues() {
		f.Cap(report.Possible)
		f.Severity = report.Info
		f.Summary += " That holds only if the chart adds no budget to these values."
		f.Title = "Not checked"
		f.Headline = "unless the chart adds a budget, " + f.Headline
		f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Check the rendered NodePool: " + renderChartCommand}}
		return []check.Finding{f}
	}
	own, fixable := addLimits(w, open, true)
	if isOnlyEmptyReason(open) {
		f.Severity = report.Info // no pod moves
	}
	switch {
	case !fixable:
		f.Remedies = []check.Remedy{{Summary: "Add a disruption budget without a schedule. It also limits the windows that allow more.", Steps: p.editor.openEditor()}}
	case isOnlyEmptyReason(open):
		f.Remedies = []check.Remedy{p.editor.patchFix(own)}
	default:
		f.Remedies = append([]check.Remedy{p.sharedWarningFix(own)}, p.otherIntentAlternatives(w, open)...)
	}
	return []check.Finding{f}
}

func isOnlyEmptyReason(reasons []karpenter.Reason) bool {
	return slices.Equal(reasons, []karpenter.Reason{karpenter.Empty})
}

// unlimitedReasons returns the reasons that can disrupt the pool and that have no limit at some time.
func (c corrector) unlimitedReasons(w week.Week) []karpenter.Reason {
	return slices.DeleteFunc(slices.Clone(w.Reasons), func(reason karpenter.Reason) bool {
		unused := reason == karpenter.Underutilized && c.onlyEmpty
		return unused || !hasUnlimitedTime(w, reason)
	})
}

// hasUnlimitedTime reports whether a reason has no limit at some time, even with the dated budgets. It looks at a fixed leap year, so that
// the answer does not depend on the clock.
func hasUnlimitedTime(w week.Week, reason karpenter.Reason) bool {
	gaps := w.Unlimited(reason)
	var dated budget.Pool
	for i := range w.Entries {
		if w.Entries[i].Dated {
			dated.Budgets = append(dated.Budgets, w.Entries[i].Budget)
		}
	}
	from := time.Date(2028, time.January, 1, 0, 0, 0, 0, time.UTC)
	return !gaps.IsEmpty() && slices.ContainsFunc(dated.Timeline(reason, 1, from, from.AddDate(1, 0, 0)), func(s budget.Segment) bool {
		return s.Allowed == budget.Unlimited && !gaps.And(week.Span(week.MinuteOf(s.From), int(s.To.Sub(s.From).Minutes()))).IsEmpty()
	})
}

func (c corrector) limitUnlimitedTimes(w week.Week) (weekEdit, bool) {
	open := c.unlimitedReasons(w)
	if len(open) == 0 || isOnlyEmptyReason(open) || c.fromHelmValues {
		return weekEdit{}, false
	}
	return addLimits(w, open, true)
}

// addLimits sets a limit where there is none, and nowhere else. With onlyThen, a reason that has a window of its own is blocked outside it.
func addLimits(w week.Week, open []karpenter.Reason, onlyThen bool) (e weekEdit, ok bool) {
	e.week = w
	var confined []karpenter.Reason
	var values []week.Value
	limited := map[week.Value][]karpenter.Reason{}
	for _, reason := range week.Sorted(w.Reasons) {
		value, exists := limitFor(w, reason)
		switch isOpen := slices.Contains(open, reason); {
		case isOpen && onlyThen && hasOwnWindow(w, reason, open):
			value = week.Zero
			confined = append(confined, reason)
		case isOpen && !exists:
			return e, false
		case !exists, !hasUnlimitedTime(w, reason):
			continue
		default: // an unused reason gets the limit too, which keeps the list short
			limited[value] = append(limited[value], reason)
			if !slices.Contains(values, value) {
				values = append(values, value)
			}
		}
		e.week = e.week.Limit(w.Unlimited(reason), value, reason)
	}
	if len(confined) > 0 {
		e.summary = fmt.Sprintf("Allow %s only in %s.", joinReasons(confined), check.Verb(len(confined), "its window", "their windows"))
	}
	for _, value := range values {
		e.summary = check.Sentences(e.summary, fmt.Sprintf("Limit %s to %s where there is no limit.", joinReasons(limited[value]), value))
	}
	return e, true
}

// limitFor is Karpenter's default, unless that would lower a dated budget, around which no weekly one can be written.
func limitFor(w week.Week, reason karpenter.Reason) (value week.Value, ok bool) {
	values := []week.Value{week.Default}
	for i := range w.Entries {
		if e := &w.Entries[i]; e.Dated && e.AppliesTo(reason) {
			values = append(values, e.Value)
		}
	}
	for _, value := range values {
		limitsNothing := value.Percent && value.N >= 100
		if value != week.Zero && !limitsNothing && !slices.ContainsFunc(values[1:], func(dated week.Value) bool { return !dated.AtMost(value) }) {
			return value, true
		}
	}
	return week.Zero, false
}

// hasOwnWindow reports whether the only budget for a reason is a window that allows some nodes, and names no other open reason.
// People write that for "only then".
func hasOwnWindow(w week.Week, reason karpenter.Reason, open []karpenter.Reason) bool {
	own := slices.DeleteFunc(slices.Clone(w.Entries), func(e week.Entry) bool { return !e.AppliesTo(reason) })
	if len(own) != 1 || !own[0].IsWindow() || own[0].Value == week.Zero || own[0].Reasons == nil {
		return false
	}
	return !slices.ContainsFunc(open, func(other karpenter.Reason) bool { return other != reason && own[0].AppliesTo(other) })
}

// otherIntentAlternatives returns the fixes for other things that the user may have meant by a window that allows some nodes.
func (p *Pool) otherIntentAlternatives(w week.Week, open []karpenter.Reason) []check.Remedy {
	if slices.ContainsFunc(open, func(reason karpenter.Reason) bool { return hasOwnWindow(w, reason, open) }) {
		e, ok := addLimits(w, open, false)
		e.summary = "If disruptions are also intended outside the window, allow 10% there."
		if ok {
			return []check.Remedy{p.editor.alternativeFix(e)}
		}
		return nil
	}
	var windows week.Times
	var reasons []karpenter.Reason
	for _, reason := range open {
		times := week.Always.Without(w.Unlimited(reason)).Without(w.Blocked(reason))
		if reason != karpenter.Empty && !times.IsEmpty() && (windows.IsEmpty() || times == windows) {
			windows = times
			reasons = append(reasons, reason)
		}
	}
	readings := p.intentAlternative("To evict pods only in the windows:", "--allow-only", windows, reasons)
	if len(p.budgets.scheduledBudgets()) == 1 {
		readings = append(readings, p.intentAlternative("To evict no pods in the window:", "--block", windows, reasons)...)
	}
	return readings
}
