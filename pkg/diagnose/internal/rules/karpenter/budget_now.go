package karpenter

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// blockedStateText says what a pool cannot do while its budgets allow nothing for some reasons. Empty and Underutilized shrink a pool;
// Drifted replaces nodes.
func (p *Pool) blockedStateText(group []ReasonState) string {
	closed := func(reason karpenter.Reason) bool {
		i := slices.IndexFunc(p.budgets.states, func(s ReasonState) bool { return s.Reason == reason })
		return i >= 0 && (p.budgets.IsZero(p.budgets.states[i]) || p.budgets.IsUsedUp(p.budgets.states[i]))
	}
	of := func(reason karpenter.Reason) bool {
		return slices.ContainsFunc(group, func(s ReasonState) bool { return s.Reason == reason })
	}
	empty := closed(karpenter.Empty)
	used := closed(karpenter.Underutilized) || p.ConsolidatesOnlyEmpty()
	aboutConsolidation := of(karpenter.Empty) || of(karpenter.Underutilized)
	switch {
	case p.hasNoNodes(), aboutConsolidation && empty && used:
		return ""
	case of(karpenter.Empty):
		return "keeps empty nodes"
	case of(karpenter.Underutilized):
		return "loses only empty nodes"
	case of(karpenter.Drifted):
		return "keeps drifted nodes"
	}
	return "keeps unhealthy nodes"
}

// blocksNoNode reports whether no node is waiting for any of the reasons, so that budgets of 0 for them block nothing.
func (p *Pool) blocksNoNode(group []ReasonState) bool {
	for _, s := range group {
		switch {
		case s.Reason == karpenter.Underutilized && p.ConsolidatesOnlyEmpty():
			continue
		case s.Reason == karpenter.Drifted:
			if scaledown.BudgetQuestionOf(p.Cluster.Cluster).ExpectsDrift || slices.ContainsFunc(p.Members, func(n *disruption.Node) bool {
				return n.NodeClaim != nil && n.NodeClaim.IsTrue(karpenter.ConditionDrifted)
			}) {
				return false
			}
		case s.Reason == karpenter.Unhealthy:
			if slices.ContainsFunc(p.Members, func(n *disruption.Node) bool {
				if n.Node == nil {
					return false
				}
				_, ill := disruption.RepairOf(n.Node, disruption.AWSRepairPolicies)
				return ill
			}) {
				return false
			}
		default:
			return false
		}
	}
	return true
}

// AllowedNowFigure shows the allowed disruptions and until when they hold. Its text is empty if they are unknown, or 0, which has its own
// finding.
func (p *Pool) AllowedNowFigure() report.Figure {
	if empty := p.budgets.total() == 0 && p.NodesKnown(); empty || p.budgets.hasInvalid() {
		return report.Figure{}
	}
	text, open := p.nowText()
	if !open {
		return report.Figure{}
	}
	return report.Figure{Name: "budget", Text: text}
}

// nowText groups the reasons that allow the same number of disruptions until the same time. open reports whether any allows one.
func (p *Pool) nowText() (text string, open bool) {
	type group struct {
		amount, until string
		closed        bool
		states        []ReasonState
	}
	var groups []group
	for _, s := range p.budgets.states {
		if s.Reason == karpenter.Underutilized && p.ConsolidatesOnlyEmpty() {
			continue // the pool never removes a node for this reason
		}
		amount := amountNow(p.budgets, s)
		until := ""
		if s.changes {
			until = " until " + p.Clock(s.until)
		}
		usedUp := p.NodesKnown() && p.budgets.total() > 0 && RemainingOf(s) <= 0
		closed := p.budgets.IsZero(s) || usedUp
		open = open || !closed
		i := slices.IndexFunc(groups, func(g group) bool { return g.amount == amount && g.until == until })
		if i < 0 {
			i = len(groups)
			groups = append(groups, group{amount: amount, until: until, closed: closed})
		}
		groups[i].states = append(groups[i].states, s)
	}
	if len(groups) == 1 {
		if busy := len(groups[0].states[0].Usage.Consumers); busy > 0 && !groups[0].closed {
			return fmt.Sprintf("%s can be disrupted%s; %d more already %s the budget", groups[0].amount, groups[0].until, busy, check.Verb(busy, "uses", "use")), open
		}
		return groups[0].amount + " can be disrupted at a time" + groups[0].until, open
	}
	slices.SortStableFunc(groups, func(left, right group) int { return len(left.amount) - len(right.amount) })
	slices.SortStableFunc(groups, func(left, right group) int {
		if left.closed == right.closed {
			return 0
		} else if right.closed {
			return -1
		}
		return 1
	})
	var out []string
	for i, g := range groups {
		verb := " "
		if i == 0 {
			verb = " can be disrupted "
		}
		out = append(out, g.amount+verb+"for "+joinStateReasons(g.states)+g.until)
	}
	return strings.Join(out, ", "), open
}

const none = "none"

// amountNow describes the allowed disruptions for a reason. If the nodes are not known, it quotes the budgets' values.
func amountNow(budgets *evaluatedBudgets, s ReasonState) string {
	if budgets.IsZero(s) {
		return none
	}
	if budgets.nodesKnown && budgets.total() > 0 {
		of := check.Plural(budgets.total(), "node")
		switch n := RemainingOf(s); {
		case n <= 0:
			return none
		case budgets.total() == 1:
			return "1 of 1 node"
		case n == budget.Unlimited || n >= budgets.total():
			return "all " + of
		default:
			return fmt.Sprintf("%d of %s", n, of)
		}
	}
	var values []string
	for i := range budgets.spec.Budgets {
		b := &budgets.spec.Budgets[i]
		if active, _ := b.Active(budgets.at); active && b.AppliesTo(s.Reason) && !slices.Contains(values, b.Nodes) {
			values = append(values, b.Nodes)
		}
	}
	values = lowestValues(values)
	switch {
	case len(values) == 0:
		return "any number of nodes"
	case len(values) > 1:
		return "the lower of " + check.Join(values) + " nodes"
	case values[0] == "1":
		return "1 node"
	case strings.HasSuffix(values[0], "%"):
		return values[0] + " of nodes"
	}
	return values[0] + " nodes"
}

// lowestValues returns the lowest percentage and the lowest number among budget values.
func lowestValues(values []string) []string {
	least := map[bool]string{}
	amount := func(value string) float64 {
		n, err := strconv.ParseFloat(strings.TrimSuffix(value, "%"), 64)
		if err != nil {
			return 0
		}
		return n
	}
	for _, v := range values {
		percent := strings.HasSuffix(v, "%")
		if old, ok := least[percent]; !ok || amount(v) < amount(old) {
			least[percent] = v
		}
	}
	return slices.Sorted(maps.Values(least))
}
