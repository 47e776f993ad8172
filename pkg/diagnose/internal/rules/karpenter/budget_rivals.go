package karpenter

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
)

// undercutting is what keeps a budget from deciding.
type undercutting struct {
	// reasons are those for which it never decides, and frozen those of them for which a 0 must be lifted.
	reasons, frozen []karpenter.Reason
	// by are the budgets to lift, those of 0 first.
	by []int
}

// rivals are the stricter budgets that overlap one budget.
type rivals struct {
	week    week.Week
	times   week.Times
	indexes []int
}

func rivalsOf(w week.Week, i int, stricter func(left, right week.Value) bool) rivals {
	e := &w.Entries[i]
	r := rivals{week: w, times: week.Always}
	if e.IsWindow() {
		r.times = e.Times
	}
	for k := range w.Entries {
		other := &w.Entries[k]
		// A budget that lies within the window is an exception to it, which lifting would delete.
		overlaps := e.IsWindow() && !other.Times.And(e.Times).IsEmpty() && !other.Times.Within(e.Times)
		if (overlaps || other.Times == week.Always) && stricter(other.Value, e.Value) {
			r.indexes = append(r.indexes, k)
		}
	}
	return r
}

func (r rivals) where(is func(*week.Entry) bool) []int {
	return slices.DeleteFunc(slices.Clone(r.indexes), func(k int) bool { return !is(&r.week.Entries[k]) })
}

// covered are the reasons for which some budgets together apply at all of the times.
func (r rivals) covered(indexes []int, reasons []karpenter.Reason) []karpenter.Reason {
	return slices.DeleteFunc(slices.Clone(reasons), func(reason karpenter.Reason) bool {
		left := r.times
		for _, k := range indexes {
			if e := &r.week.Entries[k]; e.AppliesTo(reason) {
				left = left.Without(e.Times)
			}
		}
		return !left.IsEmpty()
	})
}

// undercutOf finds the budgets that keep one from ever deciding: for all its reasons, or with 0 for a reason that its schedule names.
func undercutOf(w week.Week, i int, stricter func(left, right week.Value) bool) (u undercutting) {
	e := &w.Entries[i]
	all := w.ReasonsOf(i)
	if w.Invalid() || len(all) == 0 || e.NeverActive() {
		return u
	}
	r := rivalsOf(w, i, stricter)
	zeros := r.where(func(other *week.Entry) bool { return other.Value == week.Zero })
	if frozen := r.covered(zeros, all); len(frozen) == len(all) || (e.Schedule != nil && e.Reasons != nil) {
		u.frozen = frozen
	}
	u.reasons = r.covered(r.indexes, all)
	if len(u.reasons) < len(all) {
		u.reasons = u.frozen
	}
	u.by = r.where(func(other *week.Entry) bool {
		return other.Value == week.Zero && slices.ContainsFunc(u.frozen, other.AppliesTo)
	})

	// A stricter budget for only some of the times or reasons is an exception. It stays if the budget can still decide somewhere.
	kept := slices.DeleteFunc(zeros, func(k int) bool { return slices.Contains(u.by, k) })
	for _, scope := range []struct{ allTimes, allReasons bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		group := r.where(func(other *week.Entry) bool {
			allReasons := !slices.ContainsFunc(u.reasons, func(reason karpenter.Reason) bool { return !other.AppliesTo(reason) })
			inScope := r.times.Within(other.Times) == scope.allTimes && allReasons == scope.allReasons
			return inScope && other.Value != week.Zero && slices.ContainsFunc(u.reasons, other.AppliesTo)
		})
		if with := slices.Concat(kept, group); len(r.covered(with, u.reasons)) < len(u.reasons) {
			kept = with
		} else {
			u.by = append(u.by, group...)
		}
	}
	return u
}
