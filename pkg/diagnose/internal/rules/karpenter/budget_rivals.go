package karpenter

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
)

// override describes the stricter budgets that keep a budget from ever applying.
type override struct {
	// reasons are those for which the budget never applies, and blockedReasons those among them that a budget of 0 blocks.
	reasons, blockedReasons []karpenter.Reason
	// by are the budgets to lift, those of 0 first.
	by []int
}

// stricterBudgets are the stricter budgets that overlap one budget.
type stricterBudgets struct {
	week    week.Week
	times   week.Times
	indexes []int
}

func stricterBudgetsOf(w week.Week, i int, stricter func(left, right week.Value) bool) stricterBudgets {
	e := &w.Entries[i]
	budgets := stricterBudgets{week: w, times: week.Always}
	if e.IsWindow() {
		budgets.times = e.Times
	}
	for k := range w.Entries {
		other := &w.Entries[k]
		// A budget that lies within the window is an exception to it, which lifting would delete.
		overlaps := e.IsWindow() && !other.Times.And(e.Times).IsEmpty() && !other.Times.Within(e.Times)
		if (overlaps || other.Times == week.Always) && stricter(other.Value, e.Value) {
			budgets.indexes = append(budgets.indexes, k)
		}
	}
	return budgets
}

func (b stricterBudgets) filter(is func(*week.Entry) bool) []int {
	return slices.DeleteFunc(slices.Clone(b.indexes), func(k int) bool { return !is(&b.week.Entries[k]) })
}

// coveredReasons returns the reasons for which the given budgets together apply at all of the times.
func (b stricterBudgets) coveredReasons(indexes []int, reasons []karpenter.Reason) []karpenter.Reason {
	return slices.DeleteFunc(slices.Clone(reasons), func(reason karpenter.Reason) bool {
		left := b.times
		for _, k := range indexes {
			if e := &b.week.Entries[k]; e.AppliesTo(reason) {
				left = left.Without(e.Times)
			}
		}
		return !left.IsEmpty()
	})
}

// overrideOf finds the budgets that keep budget i from ever applying: for all its reasons, or with 0 for a reason that it names.
func overrideOf(w week.Week, i int, stricter func(left, right week.Value) bool) (o override) {
	e := &w.Entries[i]
	all := w.ReasonsOf(i)
	if w.Invalid() || len(all) == 0 || e.NeverActive() {
		return o
	}
	budgets := stricterBudgetsOf(w, i, stricter)
	zeros := budgets.filter(func(other *week.Entry) bool { return other.Value == week.Zero })
	if frozen := budgets.coveredReasons(zeros, all); len(frozen) == len(all) || (e.Schedule != nil && e.Reasons != nil) {
		o.blockedReasons = frozen
	}
	o.reasons = budgets.coveredReasons(budgets.indexes, all)
	if len(o.reasons) < len(all) {
		o.reasons = o.blockedReasons
	}
	o.by = budgets.filter(func(other *week.Entry) bool {
		return other.Value == week.Zero && slices.ContainsFunc(o.blockedReasons, other.AppliesTo)
	})

	// A stricter budget for only some of the times or reasons is an exception. It stays if the budget can still decide somewhere.
	kept := slices.DeleteFunc(zeros, func(k int) bool { return slices.Contains(o.by, k) })
	for _, scope := range []struct{ allTimes, allReasons bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		group := budgets.filter(func(other *week.Entry) bool {
			allReasons := !slices.ContainsFunc(o.reasons, func(reason karpenter.Reason) bool { return !other.AppliesTo(reason) })
			inScope := budgets.times.Within(other.Times) == scope.allTimes && allReasons == scope.allReasons
			return inScope && other.Value != week.Zero && slices.ContainsFunc(o.reasons, other.AppliesTo)
		})
		if with := slices.Concat(kept, group); len(budgets.coveredReasons(with, o.reasons)) < len(o.reasons) {
			kept = with
		} else {
			o.by = append(o.by, group...)
		}
	}
	return o
}
