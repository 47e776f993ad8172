package karpenter

import (
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// ReasonState is what all budgets of a pool allow for one reason now.
type ReasonState struct {
	Reason    karpenter.Reason
	Allowance budget.Allowance
	Usage     disruption.Usage
	remaining int
	// until is when the allowance changes, next what it changes to.
	until   time.Time
	next    budget.Allowance
	changes bool
}

// AtZero: the budgets themselves come to 0, whatever consumes them. A
// percentage of no nodes does not tell, nor one of nodes that are not known.
func (p *Pool) AtZero(s ReasonState) bool {
	if s.Allowance.Err != nil || s.Allowance.Allowed > 0 {
		return false
	}
	return slices.ContainsFunc(s.Allowance.DecidedBy, func(i int) bool { return isZero(p.Spec.Budgets[i].Nodes) })
}

// usedUp: the budgets leave some, and the consumers take all of it.
func (p *Pool) IsUsedUp(s ReasonState) bool {
	return p.NodesKnown() && s.Allowance.Err == nil && s.Allowance.Allowed > 0 && s.remaining == 0
}

// NodesKnown: the pool's nodes can be counted. Otherwise a percentage tells
// nothing but whether it is 0 %.
func (p *Pool) NodesKnown() bool { return p.NodesErr == nil && p.ClaimsErr == nil }

// tells: the value does not depend on how many nodes there are, or they are known.
func (p *Pool) tells(i int) bool {
	nodes := p.Spec.Budgets[i].Nodes
	return p.NodesKnown() || !strings.HasSuffix(nodes, "%") || isZero(nodes)
}

// told: nothing that holds for the reason now depends on nodes that are not known.
func (p *Pool) told(s ReasonState) bool {
	for i := range p.Spec.Budgets {
		b := &p.Spec.Budgets[i]
		if active, _ := b.Active(p.At); active && b.AppliesTo(s.Reason) && !p.tells(i) {
			return p.AtZero(s)
		}
	}
	return true
}

// NoteNodes leaves gaps where the pool's nodes cannot be counted.
func NoteNodes(c *scaledown.Cluster) {
	const costs = "node counts, disruptions in progress and the value of percentage budgets are unknown"
	c.Gaps.AddError("cluster/nodes.json", c.NodesErr, costs, "list nodes")
	c.Gaps.AddError("cluster/nodeclaims.karpenter.sh.json", c.ClaimsErr, costs, "list nodeclaims.karpenter.sh")
}

// evaluate tells the budgets for every reason of Karpenter's version.
func (p *Pool) evaluate() []ReasonState {
	var out []ReasonState
	for _, reason := range p.Release.Rules.Reasons() {
		s := ReasonState{Reason: reason, Usage: disruption.UsageOf(p.Object.Name, reason, p.Members, p.Release.Rules)}
		total := p.counted(s.Usage)
		s.Allowance = p.Spec.Allowed(reason, total, p.At)
		// Every percentage of no nodes is 0. What would stop the first node is the cause, and says when that ends.
		deciding := total
		if one := p.Spec.Allowed(reason, 1, p.At); total == 0 && one.Err == nil && one.Allowed <= 0 {
			s.Allowance = one
			deciding = 1
		}
		s.remaining = s.Allowance.Remaining(len(s.Usage.Consumers))
		s.until, s.changes = p.Spec.NextChange(reason, deciding, p.At)
		if s.changes {
			s.next = p.Spec.Allowed(reason, total, s.until)
		}
		out = append(out, s)
	}
	return out
}

// manyNodes stand in for nodes that are not known: of them no percentage but
// 0 % comes to 0, and none is less for rounding.
const manyNodes = 100

// counted is over how many nodes the budgets are evaluated.
func (p *Pool) counted(u disruption.Usage) int {
	if !p.NodesKnown() {
		return manyNodes
	}
	return u.Total
}

// RemainingOf is unlimited where the allowance is.
func RemainingOf(s ReasonState) int {
	if s.Allowance.Allowed == budget.Unlimited {
		return budget.Unlimited
	}
	return s.remaining
}

// total is the number of counted nodes.
func (p *Pool) total() int {
	if len(p.States) == 0 {
		return 0
	}
	return p.States[0].Usage.Total
}

// windows are the budgets that have a schedule and can be evaluated.
func (p *Pool) windows() []int {
	var out []int
	for i := range p.Spec.Budgets {
		if b := &p.Spec.Budgets[i]; b.Schedule != nil && b.ScheduleError() == nil {
			out = append(out, i)
		}
	}
	return out
}

func Later(left, right time.Time) time.Time {
	if left.After(right) {
		return left
	}
	return right
}
