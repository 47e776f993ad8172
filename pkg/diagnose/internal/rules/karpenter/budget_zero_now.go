package karpenter

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetZeroNow, report.BudgetZeroNow) }

// budgetZeroNow: the budgets come to 0 for some reasons, until a window closes.
func budgetZeroNow(p *Pool) []check.Finding {
	found := p.ZeroNow(p.budgets.states)
	if len(found) > 0 {
		found[0].Figures = append(found[0].Figures, p.expiringWhileClosed()...)
	}
	return p.withSpare(found)
}

// expiringWhileClosed counts the nodes that expire before the budgets open again, because expiry ignores budgets.
func (p *Pool) expiringWhileClosed() []report.Figure {
	var opens time.Time
	for _, s := range p.budgets.states {
		if p.budgets.AtZero(s) && s.changes {
			opens = Later(opens, s.until)
		}
	}
	var expiries []time.Time
	for _, n := range p.Members {
		if n.NodeClaim == nil || n.MarkedForDeletion() {
			continue
		}
		if at, ok := disruption.ExpiresAt(n.NodeClaim); ok && at.After(p.At) && at.Before(opens) {
			expiries = append(expiries, at)
		}
	}
	if len(expiries) == 0 {
		return nil
	}
	return []report.Figure{report.FigureNote.Row(fmt.Sprintf("%s %s before then (expireAfter) and will be deleted anyway, starting at %s",
		check.Plural(len(expiries), "node"), check.Verb(len(expiries), "expires", "expire"), p.Clock(slices.MinFunc(expiries, time.Time.Compare))))}
}

func (p *Pool) ZeroNow(states []ReasonState) []check.Finding {
	var out []check.Finding
	for _, group := range grouped(states, func(s ReasonState) bool { return p.budgets.AtZero(s) && s.changes }) {
		first := group[0]
		f := check.NewFinding(report.BudgetZeroNow, report.Proven, p.Subject(),
			fmt.Sprintf("NodePool %s allows disruption of 0 of %s for %s until %s, set by %s%s.", p.Object.Name, nodeCount(p.budgets), named(group),
				p.Instant(first.until), budgetTexts(p.Spec, first.Allowance.DecidedBy), relief(p.budgets, first)),
			p.BudgetEvidence(first.Allowance.DecidedBy, "allows 0 now")...)
		for _, i := range p.budgets.windows() {
			if !slices.Contains(first.Allowance.DecidedBy, i) {
				f.Because = append(f.Because, p.BudgetEvidence([]int{i}, "")...)
			}
		}
		f.Because = append(f.Because, p.blockingEvents(group)...)
		f.Arithmetic = fmt.Sprintf("minimum of the active budgets over %s = 0; from %s: %s", nodeCount(p.budgets), check.UTC(first.until), amountOf(p.budgets, first.next))
		f.State = p.keeps(group)
		f.Key = reasonsKey(group)
		f.Headline = p.zeroHeadline(group, " until "+p.Clock(first.until))
		f.Figures = slices.Concat(p.day(first), []report.Figure{p.whyZero(group)})
		switch {
		case p.moot(group):
			// the pool is open for all that counts
			f.Severity = report.Info
			f.Headline = ""
		case p.judgedAsWritten():
			f.Severity = report.Info
		default:
			f.Remedies = p.zeroRemedies(group)
			if !p.WithoutPods {
				f.Title = "Paused"
			}
		}
		out = append(out, f)
	}
	return out
}

// relief are the budgets that keep the 0 up to its end, where the window of
// those that decide now closes before.
func relief(budgets *evaluatedBudgets, s ReasonState) string {
	last := budgets.spec.Allowed(s.Reason, max(1, budgets.counted(s.Usage)), s.until.Add(-1)).DecidedBy
	last = slices.DeleteFunc(slices.Clone(last), func(i int) bool { return slices.Contains(s.Allowance.DecidedBy, i) })
	if len(last) == 0 {
		return ""
	}
	return " now, and later by " + budgetTexts(budgets.spec, last)
}

// budgetTexts are the budgets that decide.
func budgetTexts(spec budget.Pool, indexes []int) string {
	var out []string
	for _, i := range indexes {
		out = append(out, budgetText(spec, i))
	}
	return scaledown.JoinFirstFew(out)
}

// grouped puts states together that the same budgets decide, until the same
// moment and, where they leave any, with the same consumers.
func grouped(states []ReasonState, wanted func(ReasonState) bool) [][]ReasonState {
	var out [][]ReasonState
	for _, s := range states {
		if !wanted(s) {
			continue
		}
		place := slices.IndexFunc(out, func(g []ReasonState) bool {
			return g[0].until.Equal(s.until) && slices.Equal(g[0].Allowance.DecidedBy, s.Allowance.DecidedBy) &&
				g[0].Allowance.Allowed == s.Allowance.Allowed && g[0].next.Allowed == s.next.Allowed &&
				(s.Allowance.Allowed <= 0 || len(g[0].Usage.Consumers) == len(s.Usage.Consumers))
		})
		if place < 0 {
			out = append(out, []ReasonState{s})
			continue
		}
		out[place] = append(out[place], s)
	}
	return out
}

// judgedAsWritten reports whether the question is about the list of budgets and not about this moment, so that the verdict must be the
// same at every hour.
func (p *Pool) judgedAsWritten() bool {
	return p.WithoutPods && (p.Stated(p.Object.Name) || scaledown.BudgetQuestionOf(p.Cluster.Cluster).Wish != nil)
}

// zeroRemedies are what helps while a window is open. The window is deliberate, so waiting comes before opening it.
func (p *Pool) zeroRemedies(states []ReasonState) []check.Remedy {
	blocks := func(reason karpenter.Reason) bool {
		return slices.ContainsFunc(states, func(s ReasonState) bool { return s.Reason == reason })
	}
	var exempt []check.Remedy
	if e, ok := p.corrector.exemptEmpty(p.Week()); ok && blocks(karpenter.Empty) {
		fix := p.fixOfBlocker
		if p.WithoutPods && blocksEmptyLong(p.Week()) {
			fix = p.fixOfWarnings
		}
		exempt = []check.Remedy{p.withEmptyEffect(fix(e), e.week)}
	}
	if exempt != nil && (p.WithoutPods || len(states) == 1) {
		return exempt
	}
	wait := scaledown.WaitWithoutChange("The window ends at " + p.Clock(states[0].until) + ", as scheduled.")
	if exempt != nil && p.emptyNode() != "" {
		return append([]check.Remedy{wait}, exempt...)
	}
	if consolidates := blocks(karpenter.Underutilized) && !p.WithoutPods && p.PodsErr == nil && !p.OnlyEmpty(); !consolidates {
		return []check.Remedy{wait, {Summary: "To allow disruptions sooner, lower the duration of that budget.", Steps: p.editor.openEditor(), Alternative: true}}
	}
	open := p.editor.remedy(weekEdit{scaledown.RaiseBudgets(p.Week(), []karpenter.Reason{karpenter.Underutilized}, week.Default, func(e *week.Entry) bool {
		return e.Value == week.Zero && e.Times.Has(week.MinuteOf(p.At))
	}), "Allow 10% for Underutilized during the window."})
	open.Effect = allowanceText(p.budgets, p.editor.budgetsAfter(open), p.At)
	open.Risk = report.PodsMove
	open.Warn(report.CautionRestart, "Pods are then evicted during the hours that the window protects.")
	return append([]check.Remedy{wait, open}, exempt...)
}
