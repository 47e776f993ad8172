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

// evaluatedBudgets is what the budgets of one pool allow at a moment.
type evaluatedBudgets struct {
	spec       budget.Pool
	at         time.Time
	nodesKnown bool
	states     []ReasonState // of every reason
}

// AtZero: the budgets themselves come to 0, whatever consumes them. A
// percentage of no nodes does not tell, nor one of nodes that are not known.
func (e *evaluatedBudgets) AtZero(s ReasonState) bool {
	if s.Allowance.Err != nil || s.Allowance.Allowed > 0 {
		return false
	}
	return slices.ContainsFunc(s.Allowance.DecidedBy, func(i int) bool { return isZero(e.spec.Budgets[i].Nodes) })
}

// usedUp: the budgets leave some, and the consumers take all of it.
func (e *evaluatedBudgets) IsUsedUp(s ReasonState) bool {
	return e.nodesKnown && s.Allowance.Err == nil && s.Allowance.Allowed > 0 && s.remaining == 0
}

// NodesKnown: the pool's nodes can be counted. Otherwise a percentage tells
// nothing but whether it is 0 %.
func (p *Pool) NodesKnown() bool { return p.NodesErr == nil && p.ClaimsErr == nil }

// tells: the value does not depend on how many nodes there are, or they are known.
func (e *evaluatedBudgets) tells(i int) bool {
	nodes := e.spec.Budgets[i].Nodes
	return e.nodesKnown || !strings.HasSuffix(nodes, "%") || isZero(nodes)
}

// told: nothing that holds for the reason now depends on nodes that are not known.
func (e *evaluatedBudgets) told(s ReasonState) bool {
	for i := range e.spec.Budgets {
		b := &e.spec.Budgets[i]
		if active, _ := b.Active(e.at); active && b.AppliesTo(s.Reason) && !e.tells(i) {
			return e.AtZero(s)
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

// evaluateBudgets evaluates the budgets of a pool for every reason of Karpenter's version.
func evaluateBudgets(p *Pool) *evaluatedBudgets {
	e := &evaluatedBudgets{spec: p.Spec, at: p.At, nodesKnown: p.NodesKnown()}
	for _, reason := range p.Release.Rules.Reasons() {
		e.states = append(e.states, e.evaluate(reason, disruption.UsageOf(p.Object.Name, reason, p.Members, p.Release.Rules)))
	}
	return e
}

func (e *evaluatedBudgets) evaluate(reason karpenter.Reason, usage disruption.Usage) ReasonState {
	s := ReasonState{Reason: reason, Usage: usage}
	total := e.counted(usage)
	s.Allowance = e.spec.Allowed(reason, total, e.at)
	// Every percentage of no nodes is 0. What would stop the first node is the cause, and says when that ends.
	deciding := total
	if one := e.spec.Allowed(reason, 1, e.at); total == 0 && one.Err == nil && one.Allowed <= 0 {
		s.Allowance = one
		deciding = 1
	}
	s.remaining = s.Allowance.Remaining(len(usage.Consumers))
	s.until, s.changes = e.spec.NextChange(reason, deciding, e.at)
	if s.changes {
		s.next = e.spec.Allowed(reason, total, s.until)
	}
	return s
}

// manyNodes stand in for nodes that are not known: of them no percentage but
// 0 % comes to 0, and none is less for rounding.
const manyNodes = 100

// counted is over how many nodes the budgets are evaluated.
func (e *evaluatedBudgets) counted(u disruption.Usage) int {
	if !e.nodesKnown {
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
func (e *evaluatedBudgets) total() int {
	if len(e.states) == 0 {
		return 0
	}
	return e.states[0].Usage.Total
}

// windows are the budgets that have a schedule and can be evaluated.
func (e *evaluatedBudgets) windows() []int {
	var out []int
	for i := range e.spec.Budgets {
		if b := &e.spec.Budgets[i]; b.Schedule != nil && b.ScheduleError() == nil {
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

func (e *evaluatedBudgets) hasInvalid() bool {
	return slices.ContainsFunc(e.spec.Budgets, func(b budget.Budget) bool { return b.ScheduleError() != nil || b.NodesError() != nil })
}

// closed: the budgets leave nothing for the reason now.
func (e *evaluatedBudgets) closed(reason karpenter.Reason) bool {
	s, known := e.stateOf(reason)
	return known && (s.Allowance.Err != nil || e.AtZero(s) || e.IsUsedUp(s))
}

func (e *evaluatedBudgets) stateOf(reason karpenter.Reason) (ReasonState, bool) {
	i := slices.IndexFunc(e.states, func(s ReasonState) bool { return s.Reason == reason })
	if i < 0 {
		return ReasonState{}, false
	}
	return e.states[i], true
}

// consumers are those of any reason. Those of Unhealthy are part of the others'.
func (e *evaluatedBudgets) consumers() []disruption.Consumer {
	var most []disruption.Consumer
	for _, s := range e.states {
		if len(s.Usage.Consumers) > len(most) {
			most = s.Usage.Consumers
		}
	}
	return most
}

// openThroughout reports whether the budgets allow a disruption for a reason at every moment of a period.
func (e *evaluatedBudgets) openThroughout(reason karpenter.Reason, from, until time.Time) bool {
	s, _ := e.stateOf(reason)
	return !slices.ContainsFunc(e.spec.Timeline(s.Reason, s.Usage.Total, from, until), func(segment budget.Segment) bool { return segment.Allowed == 0 })
}
