package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(budgetUsedUp, report.BudgetUsedUp) }

// budgetUsedUp reports budgets that allow some disruptions, all of which are taken by nodes that are being disrupted or are NotReady.
// Karpenter emits no event for this.
func budgetUsedUp(p *Pool) []check.Finding { return p.UsedUpFindings(p.budgets.states) }

// UsedUpFindings returns a finding for each group of reasons whose allowed disruptions are all taken.
func (p *Pool) UsedUpFindings(states []ReasonState) []check.Finding {
	const maxEvidence = 10
	var out []check.Finding
	for _, group := range groupStates(states, p.budgets.IsUsedUp) {
		first := group[0]
		var names []string
		for _, c := range first.Usage.Consumers {
			names = append(names, c.Node.Name()+" ("+strings.Join(consumerReasons(c), ", ")+")")
		}
		f := check.NewFinding(report.BudgetUsedUp, report.Proven, p.Subject(),
			fmt.Sprintf("NodePool %s allows %d for %s, and %s %s the whole disruption budget: %s.", p.Object.Name, first.Allowance.Allowed, joinStateReasons(group),
				check.Plural(len(names), "node"), usesVerb(len(names)), check.JoinFirstFew(names)),
			p.BudgetEvidence(first.Allowance.DecidedBy, fmt.Sprintf("allows %d of %s", first.Allowance.Allowed, check.Plural(first.Usage.Total, "node")))...)
		for i, c := range first.Usage.Consumers {
			if i == maxEvidence {
				break
			}
			f.Because = append(f.Because, report.Evidence{Source: "api:nodes/" + c.Node.Name(), Field: "status", Value: strings.Join(consumerReasons(c), ", "),
				Means: "counts against every disruption budget of its NodePool"})
		}
		f.Arithmetic = fmt.Sprintf("max(0, %d - %d) = %d", first.Allowance.Allowed, len(names), first.remaining)
		f.State = p.blockedStateText(group)
		f.Key = reasonsKey(group)
		if !slices.ContainsFunc(first.Usage.Consumers, scaledown.IsOnlyNotReady) {
			f.ShortFix = "check the disrupted nodes"
		}
		if disruptionsAreRecent(p.At, first.Usage.Consumers) {
			passing.Mark(&f)
		}
		if p.isAboutSpecOnly() {
			f.Severity = report.Info
		}
		budget := "the disruption budget"
		if len(group) < len(states) {
			budget = "budget for " + joinStateReasons(group)
		}
		f.Headline = check.Headline(budget + " is used up: " + describeConsumers(first.Usage.Consumers))
		f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Check node " + check.Truncate(first.Usage.Consumers[0].Node.Name(), 80) + ": a node counts against the budget until it is gone or Ready again.",
			Steps: change.ExplainNode(first.Usage.Consumers[0].Node.Name())}}
		out = append(out, f)
	}
	return out
}

// disruptionsAreRecent reports whether all nodes that count against a budget were chosen for disruption recently.
func disruptionsAreRecent(at time.Time, consumers []disruption.Consumer) bool {
	return !slices.ContainsFunc(consumers, func(c disruption.Consumer) bool { return mayHoldBudgetLong(c, at) })
}

// mayHoldBudgetLong reports whether a node that counts against a budget is not expected to release it soon. That is so if its reboot or
// drain is overdue, if it is NotReady, or if it has no NodeClaim.
func mayHoldBudgetLong(c disruption.Consumer, at time.Time) bool {
	claim := c.Node.NodeClaim
	if slices.Contains(c.Why, disruption.Reboot) {
		return at.Sub(claim.Condition(karpenter.ConditionRebooting).LastTransitionTime.Time) > passing.Reboot
	}
	if slices.Contains(c.Why, disruption.NotReady) || claim == nil {
		return true
	}
	since := claim.DeletionTimestamp
	if chosen := claim.Condition(karpenter.ConditionDisruptionReason); since == nil && chosen != nil {
		since = &chosen.LastTransitionTime
	}
	// Karpenter taints a node before it records the reason, and removes a taint that no command needs in its next pass.
	return since != nil && at.Sub(since.Time) > passing.Drain
}

// describeConsumers says why nodes count against a budget.
func describeConsumers(consumers []disruption.Consumer) string {
	unready := 0
	restarting := 0
	for _, c := range consumers {
		switch {
		case slices.Contains(c.Why, disruption.Reboot):
			restarting++
		case scaledown.IsOnlyNotReady(c):
			unready++
		}
	}
	n := len(consumers)
	switch {
	case unready == n:
		return fmt.Sprintf("%d %s NotReady", n, check.Verb(n, "is", "are"))
	case restarting == n:
		return fmt.Sprintf("%d %s rebooting", n, check.Verb(n, "is", "are"))
	case unready == 0 && restarting == 0:
		return fmt.Sprintf("%d %s already being disrupted", n, check.Verb(n, "is", "are"))
	case unready == 0:
		return fmt.Sprintf("%d are being disrupted or rebooting", n)
	}
	return fmt.Sprintf("%d are being disrupted or NotReady", n)
}

func usesVerb(n int) string {
	if n == 1 {
		return "uses"
	}
	return "use"
}
