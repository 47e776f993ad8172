package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetsOpen, report.BudgetsOpen) }

// budgetsOpen reports the allowed disruptions for each reason, if no budget blocks any of them.
func budgetsOpen(p *Pool) []check.Finding {
	if p.budgets.hasInvalid() {
		return nil
	}
	if !p.NodesKnown() {
		for _, s := range p.budgets.states {
			if p.budgets.IsZero(s) && !p.blocksNoNode([]ReasonState{s}) {
				return nil
			}
		}
		return []check.Finding{p.openFindingFromSpec()}
	}
	var (
		allowedNow = []string{}
		because    = []report.Evidence{}
	)
	nextChange := ""
	for _, s := range p.budgets.states {
		if (p.budgets.IsZero(s) || p.budgets.IsUsedUp(s)) && !p.blocksNoNode([]ReasonState{s}) {
			return nil
		}
		allowedNow = append(allowedNow, fmt.Sprintf("%s %s", s.Reason, FormatAmount(RemainingOf(s))))
		if s.willChange && nextChange == "" {
			nextChange = fmt.Sprintf("; %s becomes %s at %s", s.Reason, FormatAmount(s.next.Allowed), p.Instant(s.until))
		}
		because = append(because, p.BudgetEvidence(s.Allowance.DecidedBy, fmt.Sprintf("decides for %s: %s of %s", s.Reason, FormatAmount(s.Allowance.Allowed), check.Plural(s.Usage.Total, "node")))...)
	}
	if len(because) == 0 {
		because = append(because, p.Field("spec.disruption.budgets", check.Plural(len(p.Spec.Budgets), "budget"), "no budget is active now"))
	}
	for _, i := range p.budgets.scheduledBudgets() {
		because = append(because, p.BudgetEvidence([]int{i}, "")...)
	}
	f := check.NewFinding(report.BudgetsOpen, report.Proven, p.Subject(),
		fmt.Sprintf("The disruption budgets of NodePool %s (%s) currently allow: %s%s.", p.Object.Name, check.Plural(p.budgets.nodeCount(), "node"), check.Join(allowedNow), nextChange), uniqueEvidence(because)...)
	if p.hasNoNodes() {
		f.Summary = fmt.Sprintf("NodePool %s has no nodes, so there is nothing to disrupt.", p.Object.Name)
	}
	f.Headline = p.openHeadline()
	if consumers := p.budgets.consumers(); len(consumers) > 0 {
		f.Arithmetic = fmt.Sprintf("allowed disruptions, minus %s already counted against the budgets", check.Plural(len(consumers), "node"))
	}
	return []check.Finding{f}
}

// openFindingFromSpec returns the finding that states what the budgets allow when the pool's nodes are unknown, as for a pool in a file.
func (p *Pool) openFindingFromSpec() check.Finding {
	var active []int
	for i := range p.Spec.Budgets {
		if isActive, _ := p.Spec.Budgets[i].Active(p.At); isActive {
			active = append(active, i)
		}
	}
	text, _ := p.allowedNowText()
	f := check.NewFinding(report.BudgetsOpen, report.Proven, p.Subject(),
		fmt.Sprintf("Under the disruption budgets of NodePool %s, %s; its node count and the disruptions in progress are unknown.", p.Object.Name, text),
		p.BudgetEvidence(active, "is active now")...)
	if len(active) == 0 {
		f.Because = append(f.Because, p.Field("spec.disruption.budgets", check.Plural(len(p.Spec.Budgets), "budget"), "no budget is active now"))
	}
	if len(active) > 0 && !p.Stated(p.Object.Name) {
		f.Cap(report.Likely) // nodes that were not read may use up the budgets
	}
	f.Headline = text
	if len(active) == 1 && p.Spec.Budgets[active[0]].OmitsReasons() {
		if _, changes := p.Spec.Budgets[active[0]].NextChange(p.At); p.Spec.Budgets[active[0]].Schedule != nil && !changes {
			f.Headline += ", always: the budget's window never closes"
		}
	}
	return f
}

// uniqueEvidence keeps the first evidence of each field of an object.
func uniqueEvidence(list []report.Evidence) []report.Evidence {
	seen := map[[2]string]bool{}
	var out []report.Evidence
	for _, e := range list {
		if key := [2]string{e.Source, e.Field}; !seen[key] {
			seen[key] = true
			out = append(out, e)
		}
	}
	return out
}

// noNodesPrefix comes before what the budgets would allow.
const noNodesPrefix = "no nodes now; "

// hasNoNodes reports whether the pool is known to have no nodes.
func (p *Pool) hasNoNodes() bool { return p.NodesKnown() && len(p.Members) == 0 }

// openHeadline says how many nodes can be disrupted at a time now.
func (p *Pool) openHeadline() string {
	switch {
	case p.hasNoNodes():
		text, _ := p.allowedNowText()
		return noNodesPrefix + text
	case p.budgets.nodeCount() == 0:
		return "no node is initialized, so none counts toward the disruption budgets"
	}
	text, _ := p.allowedNowText()
	return text
}
