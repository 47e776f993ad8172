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
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetZeroNow, report.BudgetZeroNow) }

// budgetZeroNow reports budgets that allow 0 for some reasons until a window closes.
func budgetZeroNow(p *Pool) []check.Finding {
	found := p.ZeroNowFindings(p.budgets.states)
	if len(found) > 0 {
		found[0].Figures = append(found[0].Figures, p.expiryWhileBlockedNote()...)
	}
	return p.withNeededNodesNote(found)
}

// expiryWhileBlockedNote returns a note on the nodes that expire before the budgets allow disruptions again, because expiration ignores
// budgets.
func (p *Pool) expiryWhileBlockedNote() []report.Figure {
	var opens time.Time
	for _, s := range p.budgets.states {
		if p.budgets.IsZero(s) && s.willChange {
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

// ZeroNowFindings returns a finding for each group of reasons that the budgets block now but allow later.
func (p *Pool) ZeroNowFindings(states []ReasonState) []check.Finding {
	var out []check.Finding
	for _, group := range groupStates(states, func(s ReasonState) bool { return p.budgets.IsZero(s) && s.willChange }) {
		first := group[0]
		f := check.NewFinding(report.BudgetZeroNow, report.Proven, p.Subject(),
			fmt.Sprintf("NodePool %s allows disruption of 0 of %s for %s until %s, set by %s%s.", p.Object.Name, nodeCountText(p.budgets), joinStateReasons(group),
				p.Instant(first.until), budgetTexts(p.Spec, first.Allowance.DecidedBy), laterBlockingBudgetsText(p.budgets, first)),
			p.BudgetEvidence(first.Allowance.DecidedBy, "allows 0 now")...)
		for _, i := range p.budgets.scheduledBudgets() {
			if !slices.Contains(first.Allowance.DecidedBy, i) {
				f.Because = append(f.Because, p.BudgetEvidence([]int{i}, "")...)
			}
		}
		f.Because = append(f.Because, p.blockingEvents(group)...)
		f.Arithmetic = fmt.Sprintf("minimum of the active budgets over %s = 0; from %s: %s", nodeCountText(p.budgets), check.UTC(first.until), formatAllowance(p.budgets, first.next))
		f.State = p.blockedStateText(group)
		f.Key = reasonsKey(group)
		f.Headline = p.zeroHeadline(group, " until "+p.Clock(first.until))
		f.Figures = slices.Concat(p.dayTimelineFigures(first), []report.Figure{p.zeroBudgetFigure(group)})
		switch {
		case p.blocksNoNode(group):
			// No node is waiting for the blocked reasons.
			f.Headline = ""
		case !p.isAboutSpecOnly():
			f.Intended = true // a mistake in the window has a finding of its own, at every hour
			f.Remedies = p.zeroNowFixes(group)
			if !p.BudgetsOnly {
				f.Title = "Paused"
			}
		}
		out = append(out, f)
	}
	return out
}

// laterBlockingBudgetsText names the budgets that keep the allowance at 0 after the current window closes, or returns "".
func laterBlockingBudgetsText(budgets *evaluatedBudgets, s ReasonState) string {
	lastBlockedMoment := s.until.Add(-time.Nanosecond)
	last := budgets.spec.Allowed(s.Reason, max(1, budgets.nodeCountFor(s.Usage)), lastBlockedMoment).DecidedBy
	last = slices.DeleteFunc(slices.Clone(last), func(i int) bool { return slices.Contains(s.Allowance.DecidedBy, i) })
	if len(last) == 0 {
		return ""
	}
	return " now, and later by " + budgetTexts(budgets.spec, last)
}

// budgetTexts describes the budgets with these indexes.
func budgetTexts(spec budget.Pool, indexes []int) string {
	var out []string
	for _, i := range indexes {
		out = append(out, budgetText(spec, i))
	}
	return check.JoinFirstFew(out)
}

// groupStates groups the wanted states that have the same deciding budgets, the same end and, if they allow any disruption, the same number
// of consumers.
func groupStates(states []ReasonState, wanted func(ReasonState) bool) [][]ReasonState {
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

// isAboutSpecOnly reports whether the question is about the list of budgets and not about this moment, so that the verdict must be the
// same at every hour.
func (p *Pool) isAboutSpecOnly() bool {
	return p.BudgetsOnly && (p.Stated(p.Object.Name) || scaledown.BudgetQuestionOf(p.Cluster.Cluster).Wish != nil)
}

// zeroNowFixes returns the fixes while a window of 0 blocks the reasons in states. The window is deliberate, so waiting comes before
// lifting it.
func (p *Pool) zeroNowFixes(states []ReasonState) []check.Remedy {
	exemptEmpty := exemptEmptyNowFixes(p, states)
	// Exempting empty nodes is the only fix if the question is only about budgets, or if Empty is the only blocked reason.
	if exemptEmpty != nil && (p.BudgetsOnly || len(states) == 1) {
		return exemptEmpty
	}
	wait := scaledown.WaitWithoutChange("The window ends at " + p.Clock(states[0].until) + ", as scheduled.")
	// If the pool has an empty node, the exemption removes a node without evicting a pod.
	if exemptEmpty != nil && p.emptyNode() != "" {
		return append([]check.Remedy{wait}, exemptEmpty...)
	}
	podsKnown := !p.BudgetsOnly && p.PodsErr == nil
	if podsKnown && statesInclude(states, karpenter.Underutilized) && !p.ConsolidatesOnlyEmpty() {
		return append([]check.Remedy{wait, allowUnderutilizedNowFix(p)}, exemptEmpty...)
	}
	return []check.Remedy{wait, {Summary: "To allow disruptions sooner, lower the duration of that budget.", Steps: p.editor.openEditor(), Alternative: true}}
}

// exemptEmptyNowFixes returns the fix that exempts empty nodes from the windows of 0. It returns nil if they cannot be exempted, or if
// Empty is not among the blocked reasons.
func exemptEmptyNowFixes(p *Pool, blocked []ReasonState) []check.Remedy {
	edit, ok := p.corrector.exemptEmpty(p.Week())
	if !ok || !statesInclude(blocked, karpenter.Empty) {
		return nil
	}
	if p.BudgetsOnly && blocksEmptyLong(p.Week()) {
		// The rule budgetWithoutReasons warns about the same windows, so both findings show the same fix.
		return []check.Remedy{p.withEmptyEffect(p.sharedWarningFix(edit), edit.week)}
	}
	return []check.Remedy{p.withEmptyEffect(p.blockerFix(edit), edit.week)}
}

// allowUnderutilizedNowFix returns the fix that raises the budgets of 0 that are active now to 10% for Underutilized.
func allowUnderutilizedNowFix(p *Pool) check.Remedy {
	blocksNow := func(e *week.Entry) bool { return e.Value == week.Zero && e.Times.Has(week.MinuteOf(p.At)) }
	raised := scaledown.RaiseBudgets(p.Week(), []karpenter.Reason{karpenter.Underutilized}, week.Default, blocksNow)
	fix := p.editor.patchFix(weekEdit{raised, "Allow 10% for Underutilized during the window."})
	fix.Effect = allowanceText(p.budgets, p.editor.budgetsAfter(fix), p.At)
	fix.Risk = report.PodsMove
	fix.Warn(report.CautionRestart, "Pods are then evicted during the hours that the window protects.")
	return fix
}

// statesInclude reports whether one of the states is for the reason.
func statesInclude(states []ReasonState, reason karpenter.Reason) bool {
	return slices.ContainsFunc(states, func(s ReasonState) bool { return s.Reason == reason })
}
