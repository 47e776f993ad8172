package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetsOpen, report.BudgetsOpen) }

// budgetsOpen says what each reason may do now where no budget stands in the
// way of any.
func budgetsOpen(p *Pool) []check.Finding {
	if p.budgets.hasInvalid() {
		return nil
	}
	if !p.NodesKnown() {
		for _, s := range p.budgets.states {
			if p.budgets.AtZero(s) && !p.moot([]ReasonState{s}) {
				return nil
			}
		}
		return []check.Finding{p.openAsWritten()}
	}
	var (
		now     = []string{}
		because = []report.Evidence{}
	)
	next := ""
	for _, s := range p.budgets.states {
		if (p.budgets.AtZero(s) || p.budgets.IsUsedUp(s)) && !p.moot([]ReasonState{s}) {
			return nil
		}
		now = append(now, fmt.Sprintf("%s %s", s.Reason, Amount(RemainingOf(s))))
		if s.changes && next == "" {
			next = fmt.Sprintf("; %s becomes %s at %s", s.Reason, Amount(s.next.Allowed), p.Instant(s.until))
		}
		because = append(because, p.BudgetEvidence(s.Allowance.DecidedBy, fmt.Sprintf("decides for %s: %s of %s", s.Reason, Amount(s.Allowance.Allowed), check.Plural(s.Usage.Total, "node")))...)
	}
	if len(because) == 0 {
		because = append(because, p.Field("spec.disruption.budgets", check.Plural(len(p.Spec.Budgets), "budget"), "no budget is active now"))
	}
	for _, i := range p.budgets.windows() {
		because = append(because, p.BudgetEvidence([]int{i}, "")...)
	}
	f := check.NewFinding(report.BudgetsOpen, report.Proven, p.Subject(),
		fmt.Sprintf("The disruption budgets of NodePool %s (%s) currently allow: %s%s.", p.Object.Name, check.Plural(p.budgets.total(), "node"), check.Join(now), next), unique(because)...)
	if p.noNodes() {
		f.Summary = fmt.Sprintf("NodePool %s has no nodes, so there is nothing to disrupt.", p.Object.Name)
	}
	f.Headline = p.openHeadline()
	if consumers := p.budgets.consumers(); len(consumers) > 0 {
		f.Arithmetic = fmt.Sprintf("allowed disruptions, minus %s already counted against the budgets", check.Plural(len(consumers), "node"))
	}
	return []check.Finding{f}
}

// openAsWritten is what budgets say, whatever the pool's nodes are: it is how a pool in a
// file is read.
func (p *Pool) openAsWritten() check.Finding {
	var active []int
	for i := range p.Spec.Budgets {
		if is, _ := p.Spec.Budgets[i].Active(p.At); is {
			active = append(active, i)
		}
	}
	text, _ := p.nowText()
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
	if len(active) == 1 && p.Spec.Budgets[active[0]].Reasons == nil {
		if _, changes := p.Spec.Budgets[active[0]].NextChange(p.At); p.Spec.Budgets[active[0]].Schedule != nil && !changes {
			f.Headline += ", always: the budget's window never closes"
		}
	}
	return f
}

// unique keeps the first evidence of each field of an object.
func unique(list []report.Evidence) []report.Evidence {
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

// noNodesNow comes before what the budgets would allow.
const noNodesNow = "no nodes now; "

// noNodes: the pool is known to be empty.
func (p *Pool) noNodes() bool { return p.NodesKnown() && len(p.Members) == 0 }

// openHeadline says how many nodes may go at a time now.
func (p *Pool) openHeadline() string {
	switch {
	case p.noNodes():
		text, _ := p.nowText()
		return noNodesNow + text
	case p.budgets.total() == 0:
		return "no node is initialized, so none counts toward the disruption budgets"
	}
	text, _ := p.nowText()
	return text
}
