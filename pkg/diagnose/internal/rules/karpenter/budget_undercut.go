package karpenter

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// letWiderWin lifts the lower budgets within each window that they undercut.
func letWiderWin(w week.Week) (edit weekEdit, found bool) {
	edit.week = w
	for i := range w.Entries {
		if u := undercutOf(w, i, week.Value.Below); len(u.by) > 0 && w.Entries[i].IsWindow() {
			one := lifted(edit.week, i, u)
			if found {
				one.summary = "Apply the lower budgets only outside the windows that allow more."
			}
			edit = one
			found = true
		}
	}
	return edit, found
}

func lifted(w week.Week, i int, u undercutting) weekEdit {
	e := &w.Entries[i]
	var values []string
	for _, k := range u.by {
		value := w.Entries[k].Value
		reasons := u.reasons
		if value == week.Zero {
			reasons = u.frozen
		}
		w = w.Lift(k, e.Times, reasons...)
		if !slices.Contains(values, value.String()) {
			values = append(values, value.String())
		}
	}
	lower := check.Verb(len(u.by), "the budget of ", "the budgets of ") + check.Join(values)
	if e.Schedule == nil {
		return weekEdit{w, fmt.Sprintf("To allow %s for %s, exempt it from %s.", e.Value, joinReasons(u.reasons), lower)}
	}
	return weekEdit{w, fmt.Sprintf("Lift %s during the window, so that %s applies%s.", lower, e.Value, u.scope(w, i))}
}

// scope names the reasons, unless they are all those of the budget.
func (u undercutting) scope(w week.Week, i int) string {
	if len(u.reasons) == len(w.ReasonsOf(i)) {
		return ""
	}
	return " for " + joinReasons(u.reasons)
}

// explained is budget-zero-always if lifting opens every reason that is always blocked.
func (u undercutting) explained(w week.Week) []report.Code {
	blocked := slices.DeleteFunc(slices.Clone(w.Reasons), func(reason karpenter.Reason) bool { return w.Blocked(reason) != week.Always })
	if len(blocked) == 0 || slices.ContainsFunc(blocked, func(reason karpenter.Reason) bool { return !slices.Contains(u.frozen, reason) }) {
		return nil
	}
	return []report.Code{report.BudgetZeroAlways}
}

// undercut: a budget is meant to allow more in a window or for a reason, but the most restrictive budget applies.
func (p *Pool) undercut(i int) (check.Finding, bool) {
	unclear, isUnclear := p.windowUnderZero(i)
	if isUnclear && unclear.Severity != report.Info {
		return unclear, true
	}
	if f, found := p.neverDecides(i); found {
		return f, true
	}
	return unclear, isUnclear
}

// windowUnderZero: a window lists no reasons, and some reasons are 0 at all times. It may be meant to open them, or only to set the
// pace of the others. That is a warning only if the window lets no pod be evicted.
func (p *Pool) windowUnderZero(i int) (f check.Finding, found bool) {
	w := p.Week()
	if e := &w.Entries[i]; w.Invalid() || !e.IsWindow() || e.Reasons != nil {
		return f, false
	}
	r := rivalsOf(w, i, week.Value.Below)
	zeros := r.where(func(other *week.Entry) bool { return other.Value == week.Zero && other.Times == week.Always })
	frozen := r.covered(zeros, w.Reasons)
	if len(frozen) == 0 || len(frozen) == len(w.Reasons) {
		return f, false
	}
	u := undercutting{frozen, frozen, zeros}
	lift := weekEdit{lifted(w, i, u).week, fmt.Sprintf("If the window is meant to allow %s, lift the budget of 0 during it.", joinReasons(frozen))}
	f = p.undercutFinding(i, u)
	f.Key = budgetPath(i, "reasons")
	if evictsNothing := slices.Contains(frozen, karpenter.Underutilized) && slices.Contains(frozen, karpenter.Drifted); !evictsNothing || p.OnlyEmpty() {
		f.Severity = report.Info
		f.Remedies = []check.Remedy{p.editor.remedy(lift), keepZero(p.editor, w, i, u)}
		return f, true
	}
	f.Remedies = []check.Remedy{p.fixOfBlocker(lift), keepZero(p.editor, w, i, u)}
	f.Explains = u.explained(w)
	return f, true
}

func (p *Pool) neverDecides(i int) (f check.Finding, found bool) {
	w := p.Week()
	e := &w.Entries[i]
	u := undercutOf(w, i, week.Value.Below)
	bySize := len(u.by) == 0 && e.Schedule != nil && p.NodesKnown() && p.budgets.total() > 0
	if bySize {
		u = undercutOf(w, i, func(left, right week.Value) bool { return left.Of(p.budgets.total()) < right.Of(p.budgets.total()) })
	}
	inFile := p.Stated(p.Object.Name)
	if len(u.by) == 0 || (e.Schedule == nil && ((e.Reasons == nil && !inFile) || len(u.frozen) > 0)) {
		return f, false
	}
	f = p.undercutFinding(i, u)
	fix := p.fixOfWarnings
	if bySize {
		f.Severity = report.Info
		f.Summary = f.Summary + " This holds for the current " + nodeCount(p.budgets) + "."
		fix = p.editor.remedy
	}
	switch {
	case e.Schedule == nil && e.Reasons == nil:
		f.ShortFix = "remove one budget"
		f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Remove budgets[%d], or give the lower budget a schedule or reasons.", i)}}
	case e.Schedule == nil:
		f.ShortFix = "list the other reasons"
		f.Remedies = []check.Remedy{p.editor.remedy(lifted(w, i, u))}
		if !inFile {
			f.Severity = report.Info // in a cluster it is no fault, because the stricter budget holds
		}
	case e.IsWindow():
		r := fix(lifted(w, i, u))
		if len(r.Steps.Edits()) == 0 && len(r.Cautions) == 0 { // an exception or --block covers the whole window
			f.Remedies = []check.Remedy{{Summary: "Remove the window, or move it to hours in which no stricter budget applies."}}
			break
		}
		f.Remedies = []check.Remedy{r}
		f.Explains = u.explained(w)
		if len(u.frozen) > 0 {
			f.Remedies = append(f.Remedies, keepZero(p.editor, w, i, u))
		}
	default:
		f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Schedule the disruption budget of %s for the time outside that window only.", w.Entries[u.by[0]].Nodes), Steps: p.editor.openEditor()}}
	}
	return f, true
}

// keepZero is the alternative for a 0 that is meant to win over a window.
func keepZero(editor poolEditor, w week.Week, i int, u undercutting) check.Remedy {
	e := w.Entries[i]
	e.Reasons = slices.DeleteFunc(week.Sorted(w.ReasonsOf(i)), func(reason karpenter.Reason) bool { return slices.Contains(u.frozen, reason) })
	if len(e.Reasons) == 0 {
		return check.Instead(fmt.Sprintf("If the 0 must apply in the window too, remove budgets[%d].", i))
	}
	return editor.instead(weekEdit{w.Edit(i, e), fmt.Sprintf("If the 0 must apply in the window too, limit budgets[%d] to %s.", i, joinReasons(e.Reasons))})
}

func (p *Pool) undercutFinding(i int, u undercutting) check.Finding {
	w := p.Week()
	e := &w.Entries[i]
	k := u.by[0]
	lower := &w.Entries[k]
	scope := u.scope(w, i)
	where := "in its window"
	when := "at all times"
	applies := "always applies"
	if lower.IsWindow() {
		when = "at the same times"
		applies = "applies too"
	}
	headline := fmt.Sprintf("the scheduled disruption budget of %s has no effect%s: %s %s", e.Nodes, scope, lower.Nodes, applies)
	if e.Schedule == nil {
		where = "for " + joinReasons(u.reasons)
		headline = fmt.Sprintf("the budget of %s %s has no effect: %s applies too", e.Nodes, where, lower.Nodes)
	}
	cause := fmt.Sprintf("budgets[%d] allows %s %s", k, lower.Nodes, when)
	if lower.IsWindow() && !e.Times.Within(lower.Times) {
		when = "in a part of that window"
		cause = fmt.Sprintf("budgets[%d] allows %s %s, other stricter budgets cover the rest", k, lower.Nodes, when)
	}
	f := check.NewFinding(report.BudgetInert, report.Proven, p.Subject(),
		fmt.Sprintf("budgets[%d] of NodePool %s allows %s %s but has no effect%s: %s, and the most restrictive budget applies.", i, p.Object.Name, e.Nodes, where, scope, cause),
		p.Field(budgetPath(i, "nodes"), e.Nodes, where), p.Field(budgetPath(k, "nodes"), lower.Nodes, when))
	f.Headline = headline
	f.Reason = "Undercut"
	f.Key = budgetPath(i, "")
	f.ShortFix = "schedule the lower budget"
	return f
}
