package scaledown

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const oneWeek = week.Minutes * time.Minute

// NextAllowedDisruption returns the first time from now at which the pool's budgets allow a disruption for the reason, and how many nodes
// they allow then. allowed is 0 if there is none within a week.
func NextAllowedDisruption(pool *karpenter.NodePool, reason karpenter.Reason, nodes int, now time.Time) (at time.Time, allowed int) {
	for _, s := range budget.NewPool(pool.Disruption()).Timeline(reason, nodes, now, now.Add(oneWeek)) {
		if s.Allowed > 0 {
			return s.From, s.Allowed
		}
	}
	return time.Time{}, 0
}

// OpenBudget returns the fix that raises the disruption budgets that never allow the reasons to 10%, see [Overlay.OpenWeek]. ok is false
// without such a budget.
func (o *Overlay) OpenBudget(pool *karpenter.NodePool, nodes int, chosen []string, reasons ...karpenter.Reason) (fix FixOption, ok bool) {
	opened, fix, ok := o.OpenWeek(pool, nodes, chosen, reasons...)
	if ok {
		fix.Steps, _ = BudgetPatch(pool, o.Cluster.Rules, opened)
	}
	return fix, len(fix.Steps) > 0
}

// OpenWeek returns the pool's weekly schedule with Karpenter's default of 10% in the budgets that never allow the reasons. A window that
// ends is the user's intent, and stays. If windows cover all times, the chosen or else the shortest is opened, regardless of the current
// time. Empty is opened with Underutilized, because it moves no pod. fix has no steps yet, and ok is false without such a budget.
func (o *Overlay) OpenWeek(pool *karpenter.NodePool, nodes int, chosen []string, reasons ...karpenter.Reason) (opened week.Week, fix FixOption, ok bool) {
	nodes = max(nodes, 1) // every percentage of no nodes is 0
	opens := func(reason karpenter.Reason) bool {
		_, allowed := NextAllowedDisruption(pool, reason, nodes, o.Known.Now)
		return allowed > 0
	}
	if slices.ContainsFunc(reasons, opens) {
		return opened, fix, false
	}
	at, others := timeToOpenBudgets(pool, reasons[len(reasons)-1], nodes, o.Known.Now, chosen)
	named := reasons
	if slices.Contains(reasons, karpenter.Underutilized) && !opens(karpenter.Empty) {
		reasons = append([]karpenter.Reason{karpenter.Empty}, reasons...)
	}
	r := check.Remedy{Summary: "Unless the 0 is intended, allow 10% of nodes at a time."}
	opened = RaiseBudgets(week.Of(pool, o.Cluster.Rules), reasons, week.Default, func(b *week.Entry) bool {
		allowed, err := b.Allowed(nodes, at)
		closed := err == nil && allowed < 1 && slices.ContainsFunc(named, b.AppliesTo)
		if closed && b.Schedule != nil {
			r.Warn(report.CautionSideEffect, fmt.Sprintf("This allows disruptions during the %q window.", check.Truncate(*b.Schedule, 60)))
		}
		ok = ok || closed
		return closed
	})
	if len(others) > 0 {
		r.Warn(report.CautionNote, "To open another, run plan with --window="+strings.Join(others, " or ")+".")
	}
	return opened, poolFix(pool.Name, "allow 10% "+check.Join(ReasonNames(named)), r), ok
}

// timeToOpenBudgets is the moment of this week at which to open the budgets: one that no window closes, or else one in the chosen window or in
// the shortest, where the fewest others overlap it. others are the quoted schedules that would have to be opened instead.
func timeToOpenBudgets(pool *karpenter.NodePool, reason karpenter.Reason, nodes int, now time.Time, chosen []string) (at time.Time, others []string) {
	windows := budget.NewPool(pool.Disruption())
	windows.Budgets = slices.DeleteFunc(windows.Budgets, func(b budget.Budget) bool { return b.Schedule == nil || b.Duration == nil })
	from := now.UTC().Truncate(oneWeek)
	closed := windows.Timeline(reason, max(nodes, 1), from, from.Add(oneWeek))
	if i := slices.IndexFunc(closed, func(s budget.Segment) bool { return s.Allowed > 0 }); i >= 0 {
		return closed[i].From, nil
	}
	cost := func(s budget.Segment) (unchosen int, length time.Duration) {
		unchosen = 1
		for _, i := range s.DecidedBy {
			if length += windows.Budgets[i].Duration.Duration; slices.Contains(chosen, *windows.Budgets[i].Schedule) {
				unchosen = 0
			}
		}
		return unchosen, length
	}
	best := slices.MinFunc(closed, func(a, b budget.Segment) int {
		unchosenA, lengthA := cost(a)
		unchosenB, lengthB := cost(b)
		return cmp.Or(unchosenA-unchosenB, len(a.DecidedBy)-len(b.DecidedBy), cmp.Compare(lengthA, lengthB), slices.Compare(a.DecidedBy, b.DecidedBy))
	})
	for i, b := range windows.Budgets {
		closes := slices.ContainsFunc(closed, func(s budget.Segment) bool { return slices.Contains(s.DecidedBy, i) })
		if other := change.Quote(check.Truncate(*b.Schedule, 60)); closes && !slices.Contains(best.DecidedBy, i) && !slices.Contains(others, other) {
			others = append(others, other)
		}
	}
	return best.From, others
}

// AllowTwo returns the fix that raises the budget for Underutilized from 1 node to 2, which multi-node consolidation needs. ok is false
// unless the budgets allow exactly 1 at that time.
func (o *Overlay) AllowTwo(pool *karpenter.NodePool, nodes int, at time.Time) (fix FixOption, ok bool) {
	if budget.NewPool(pool.Disruption()).Allowed(karpenter.Underutilized, nodes, at).Allowed != 1 {
		return fix, false
	}
	steps, _ := BudgetPatch(pool, o.Cluster.Rules, RaiseBudgets(week.Of(pool, o.Cluster.Rules), []karpenter.Reason{karpenter.Underutilized}, week.Value{N: 2}, func(b *week.Entry) bool {
		allowed, err := b.Allowed(nodes, at)
		return err == nil && allowed == 1
	}))
	return poolFix(pool.Name, "budget of 2 for Underutilized", check.Remedy{Summary: "Allow 2 disruptions at a time to enable multi-node consolidation.",
		Steps: steps}), len(steps) > 0
}

// openBudget returns the fix for a disruption budget that never allows the block's reason, if there is such a budget.
func (f *Fixer) openBudget(b Block) []FixOption {
	return f.budgetFix(func(o *Overlay) (FixOption, bool) {
		return o.OpenBudget(o.Cluster.Pools[b.Pool.Name], f.Sizes[b.Pool.Name], f.Windows, karpenter.Reason(b.Key))
	})
}

// allowTwoDisruptions returns the fix that raises a disruption budget of 1 node to 2, for multi-node consolidation.
func (f *Fixer) allowTwoDisruptions(b Block) []FixOption {
	return f.budgetFix(func(o *Overlay) (FixOption, bool) {
		return o.AllowTwo(o.Cluster.Pools[b.Pool.Name], f.Sizes[b.Pool.Name], o.Known.BudgetTime(b.Pool.Name))
	})
}

// budgetFix builds a fix of disruption budgets and sets its Rebuild function, because an earlier fix may change the list that its patch
// indexes.
func (f *Fixer) budgetFix(build func(*Overlay) (FixOption, bool)) []FixOption {
	fix, ok := build(f.Overlay)
	fix.Rebuild = func(o *Overlay) change.Steps {
		again, _ := build(o)
		return again.Steps
	}
	return fixIf(fix, ok)
}
