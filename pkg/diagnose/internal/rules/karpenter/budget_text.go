package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// formatAllowance formats an allowance. For a percentage of an unknown number of nodes, it says only that it is above 0.
func formatAllowance(budgets *evaluatedBudgets, a budget.Allowance) string {
	if !budgets.nodesKnown && slices.ContainsFunc(a.DecidedBy, func(i int) bool { return !budgets.canEvaluate(i) }) {
		return "more than 0"
	}
	return FormatAmount(a.Allowed)
}

func FormatAmount(n int) string {
	if n == budget.Unlimited {
		return "unlimited"
	}
	return fmt.Sprint(max(0, n))
}

// nodeCountText is the number of counted nodes in words.
func nodeCountText(budgets *evaluatedBudgets) string {
	if !budgets.nodesKnown {
		return "an unknown number of nodes"
	}
	return check.Plural(budgets.nodeCount(), "node")
}

// joinStateReasons joins the reasons of the states into one text.
func joinStateReasons(states []ReasonState) string {
	var out []string
	for _, s := range states {
		out = append(out, string(s.Reason))
	}
	return check.Join(out)
}

// impliedReasonsText names the reasons that a budget limits if it lists none.
func (p *Pool) impliedReasonsText() string {
	if p.Release.Rules.ReasonsDefault {
		return "every reason except Unhealthy"
	}
	return "every reason"
}

// reasonsKey identifies the disruption reasons that a finding is about.
func reasonsKey(states []ReasonState) string {
	out := make([]string, len(states))
	for i, s := range states {
		out[i] = string(s.Reason)
	}
	return strings.Join(out, ",")
}

// budgetPath is a budget's field in the pool's object.
func budgetPath(i int, field string) string {
	path := fmt.Sprintf("spec.disruption.budgets[%d]", i)
	if field != "" {
		path += "." + field
	}
	return path
}

// budgetText is a budget in a few words: its value and its window.
func budgetText(spec budget.Pool, i int) string {
	b := &spec.Budgets[i]
	text := fmt.Sprintf("budgets[%d] (nodes %q", i, b.Nodes)
	if b.Schedule != nil {
		text += fmt.Sprintf(" at %q", *b.Schedule)
		if b.Duration != nil {
			text += " for " + check.FormatDuration(b.Duration.Duration)
		}
	}
	if !b.OmitsReasons() {
		var reasons []string
		for _, r := range b.Reasons {
			reasons = append(reasons, string(r))
		}
		text += ", reasons [" + strings.Join(reasons, ", ") + "]"
	}
	return text + ")"
}

// BudgetEvidence quotes the budgets, with the window of each.
func (p *Pool) BudgetEvidence(indexes []int, means string) []report.Evidence {
	var out []report.Evidence
	for _, i := range indexes {
		b := &p.Spec.Budgets[i]
		says := means
		if window := p.clock.windowText(b); window != "" {
			says = strings.TrimPrefix(says+"; window "+window, "; ")
		}
		if b.Schedule != nil {
			if next, ok := b.NextChange(p.At); ok {
				word := "opens "
				if active, _ := b.Active(p.At); active {
					word = "closes "
				}
				says = strings.TrimPrefix(says+"; "+word+p.Instant(next), "; ")
			}
			schedule := *b.Schedule
			if b.Duration != nil {
				schedule += " + " + check.FormatDuration(b.Duration.Duration)
			}
			out = append(out, p.Field(budgetPath(i, ""), b.Nodes+" at "+schedule, says))
			continue
		}
		out = append(out, p.Field(budgetPath(i, "nodes"), b.Nodes, says))
	}
	return out
}

// blockingEvents quotes Karpenter's events about the pool's budgets for these reasons.
func (p *Pool) blockingEvents(states []ReasonState) []report.Evidence {
	var out []report.Evidence
	for _, e := range p.EventsOn("NodePool", p.Object.Name) {
		if e.Reason != "DisruptionBlocked" {
			continue
		}
		for _, s := range states {
			if e.Message != karpenter.BudgetEvent(s.Reason) {
				continue
			}
			seen := facts.LastSeen(e)
			says := "last seen at " + check.UTC(seen)
			if age := p.At.Sub(seen); age >= 0 {
				says += ", " + check.FormatDuration(age) + " ago"
			}
			if e.Count > 1 {
				says += fmt.Sprintf("; x%d is neither a rate nor a node count", e.Count)
			}
			out = append(out, report.Evidence{Source: "api:events/" + e.Namespace + "/" + e.Name, Field: "message", Value: e.Message,
				Means: says + "; the budgets allowed 0 before counting disruptions in progress, and a node was a candidate"})
		}
	}
	return out
}

// formatHours formats a duration as a number of hours with up to two decimals, or as minutes if it is less than an hour.
func formatHours(d time.Duration) string {
	if d > 0 && d < time.Hour {
		return check.Plural(int(max(1, d.Minutes())), "minute")
	}
	return strings.TrimRight(strings.TrimRight(fmt.Sprintf("%.2f", d.Hours()), "0"), ".")
}
