package karpenter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetInert, report.BudgetInert) }

// budgetInert: a budget limits nothing, because it names no reason or because
// its windows have no length.
func budgetInert(p *Pool) []report.Finding {
	var out []report.Finding
	for i := range p.Spec.Budgets {
		b := &p.Spec.Budgets[i]
		var why, remedy string
		reason := report.Reason("NoReasons")
		var proof report.Evidence
		switch {
		case b.IsInert():
			why, remedy = "its reasons list is empty", "List the reasons to limit. Without the field, the budget limits every reason."
			proof = p.Field(budgetPath(i, "reasons"), "[]", "an empty list applies to no reason; an absent one to all")
		case b.NeverActive():
			reason = "NoDuration"
			why, remedy = "its duration is 0", "Set a duration above 0."
			proof = p.Field(budgetPath(i, "duration"), b.Duration.Duration.String(), "the schedule never opens a window")
		default:
			if f, ok := p.undercut(i); ok {
				out = append(out, f)
			}
			out = append(out, p.nodesOmitted(i)...)
			continue
		}
		f := report.NewFinding(report.BudgetInert, report.Proven, p.Subject(),
			fmt.Sprintf("budgets[%d] of NodePool %s (nodes %q) has no effect: %s.", i, p.Object.Name, b.Nodes, why), proof)
		f.Headline = fmt.Sprintf("disruption budget [%d] has no effect: %s", i, why)
		f.Reason, f.Key = reason, budgetPath(i, "")
		f.Remedies = []report.Remedy{{Summary: remedy, Steps: p.openEditor()}}
		out = append(out, f)
	}
	return out
}

// undercut: a window is meant to allow more than at other times, but a budget without a schedule allows less for all its reasons,
// and the most restrictive budget applies.
func (p *Pool) undercut(i int) (report.Finding, bool) {
	b := &p.Spec.Budgets[i]
	if b.Schedule == nil || b.ScheduleError() != nil {
		return report.Finding{}, false
	}
	for k := range p.Spec.Budgets {
		always := &p.Spec.Budgets[k]
		covers := !slices.ContainsFunc(p.States, func(s ReasonState) bool { return b.AppliesTo(s.Reason) && !always.AppliesTo(s.Reason) })
		stricter, bySize := p.stricter(always, b)
		if always.Schedule != nil || !covers || !stricter {
			continue
		}
		f := report.NewFinding(report.BudgetInert, report.Proven, p.Subject(),
			fmt.Sprintf("budgets[%d] of NodePool %s allows %s in its window but has no effect: budgets[%d] allows %s at all times, and the most restrictive budget applies.", i, p.Object.Name, b.Nodes, k, always.Nodes),
			p.Field(budgetPath(i, "nodes"), b.Nodes, "in its window"), p.Field(budgetPath(k, "nodes"), always.Nodes, "at all times"))
		f.Headline = fmt.Sprintf("the scheduled disruption budget of %s has no effect: %s always applies", b.Nodes, always.Nodes)
		f.Reason, f.Key, f.ShortFix = "Undercut", budgetPath(i, ""), "schedule the lower budget"
		f.Remedies = []report.Remedy{{Summary: fmt.Sprintf("Schedule the disruption budget of %s for the time outside that window only.", always.Nodes), Steps: p.openEditor()}}
		if bySize {
			f.Severity, f.Summary = report.Info, f.Summary+" This holds for the current "+p.nodeCount()+"."
		}
		// A budget that also covers other reasons would leave those unlimited during the window.
		sameReasons := !slices.ContainsFunc(p.States, func(s ReasonState) bool { return b.AppliesTo(s.Reason) != always.AppliesTo(s.Reason) })
		rests, weekly := gapsBetween(b.Windows(p.At, p.At.Add(4*week)), p.At)
		if oneGap := weekly && len(rests) == 1; oneGap && sameReasons && !bySize {
			path := fmt.Sprintf("%s/%d", budgetsPath, k)
			f.Remedies[0].Steps, _ = p.patchBudgets(change.Op{Op: "test", Path: path + "/nodes", Value: always.Nodes},
				change.Op{Op: "add", Path: path + "/schedule", Value: rests[0].schedule}, change.Op{Op: "add", Path: path + "/duration", Value: strings.TrimSuffix(rests[0].length.String(), "0s")})
			if isZero(always.Nodes) {
				f.Explains = []report.Code{report.BudgetZeroAlways}
			}
		}
		return f, true
	}
	return report.Finding{}, false
}

// stricter reports whether a allows fewer nodes than b. bySize: one is a percentage and the other a number, so that it depends on the
// pool's size.
func (p *Pool) stricter(a, b *budget.Budget) (stricter, bySize bool) {
	total := 1_000_000
	if bySize = !isZero(a.Nodes) && strings.HasSuffix(a.Nodes, "%") != strings.HasSuffix(b.Nodes, "%"); bySize {
		if total = p.total(); !p.NodesKnown() || total == 0 {
			return false, true
		}
	}
	first, second := budget.New(karpenter.Budget{Nodes: a.Nodes}), budget.New(karpenter.Budget{Nodes: b.Nodes})
	x, errA := first.Allowed(total, p.At)
	y, errB := second.Allowed(total, p.At)
	return errA == nil && errB == nil && x < y, bySize
}

// nodesOmitted: a budget with a schedule or reasons and no nodes looks like a block, but the API server sets nodes to 10%.
// Only a NodePool that has not been applied yet shows that.
func (p *Pool) nodesOmitted(i int) []report.Finding {
	b := &p.Spec.Budgets[i]
	if unscoped := b.Schedule == nil && b.Reasons == nil; unscoped || !slices.Contains(p.Object.OmitsNodes, i) {
		return nil
	}
	f := report.NewFinding(report.BudgetInert, report.Proven, p.Subject(),
		fmt.Sprintf("budgets[%d] of NodePool %s omits nodes, which defaults to 10%%, so it does not block disruption.", i, p.Object.Name),
		p.Field(budgetPath(i, "nodes"), "(absent)", "the API server sets it to 10%"))
	f.Headline = fmt.Sprintf("disruption budget [%d] omits nodes, so it allows 10%% instead of blocking", i)
	f.Reason, f.Key, f.ShortFix = "NodesOmitted", budgetPath(i, ""), "set the budget's nodes"
	f.Remedies = []report.Remedy{{Summary: `To block disruption, set nodes: "0".`}, report.Instead(`If the default is intended, set nodes: "10%".`)}
	return []report.Finding{f}
}
