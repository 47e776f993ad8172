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
	until      time.Time
	next       budget.Allowance
	willChange bool
}

// evaluatedBudgets is what the budgets of one pool allow at a moment.
type evaluatedBudgets struct {
	spec       budget.Pool
	at         time.Time
	nodesKnown bool
	states     []ReasonState // of every reason
}

// IsZero reports whether the budgets themselves allow 0, regardless of their consumers. A percentage that is 0 only because the pool has no
// nodes, or none are known, does not count.
func (e *evaluatedBudgets) IsZero(s ReasonState) bool {
	if s.Allowance.Err != nil || s.Allowance.Allowed > 0 {
		return false
	}
	return slices.ContainsFunc(s.Allowance.DecidedBy, func(i int) bool { return allowsNoNodes(e.spec.Budgets[i].Nodes) })
}

// IsUsedUp reports whether the budgets allow some disruptions, and the consumers take all of them.
func (e *evaluatedBudgets) IsUsedUp(s ReasonState) bool {
	return e.nodesKnown && s.Allowance.Err == nil && s.Allowance.Allowed > 0 && s.remaining == 0
}

// NodesKnown reports whether the pool's nodes can be counted. Otherwise only a percentage of 0% can be evaluated.
func (p *Pool) NodesKnown() bool { return p.NodesErr == nil && p.ClaimsErr == nil }

// canEvaluate reports whether the value of budget i is known: it does not depend on the number of nodes, or that number is known.
func (e *evaluatedBudgets) canEvaluate(i int) bool {
	nodes := e.spec.Budgets[i].Nodes
	return e.nodesKnown || !strings.HasSuffix(nodes, "%") || allowsNoNodes(nodes)
}

// isAllowanceKnown reports whether the current allowance for a reason is known. An active percentage of an unknown number of nodes makes
// it unknown, unless another budget allows 0.
func (e *evaluatedBudgets) isAllowanceKnown(s ReasonState) bool {
	for i := range e.spec.Budgets {
		b := &e.spec.Budgets[i]
		if active, _ := b.Active(e.at); active && b.AppliesTo(s.Reason) && !e.canEvaluate(i) {
			return e.IsZero(s)
		}
	}
	return true
}

// RecordNodeGaps records gaps if the pool's nodes cannot be counted.
func RecordNodeGaps(c *scaledown.Cluster) {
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

// evaluate returns what the budgets allow for one reason now, and when that changes next.
func (e *evaluatedBudgets) evaluate(reason karpenter.Reason, usage disruption.Usage) ReasonState {
	s := ReasonState{Reason: reason, Usage: usage}
	total := e.nodeCountFor(usage)
	s.Allowance = e.spec.Allowed(reason, total, e.at)
	// In a pool without nodes, every percentage is 0. Evaluate for one node to find the budget that really blocks, and until when.
	decidingCount := total
	if forOneNode := e.spec.Allowed(reason, 1, e.at); total == 0 && forOneNode.Err == nil && forOneNode.Allowed <= 0 {
		s.Allowance = forOneNode
		decidingCount = 1
	}
	s.remaining = s.Allowance.Remaining(len(usage.Consumers))
	s.until, s.willChange = e.spec.NextChange(reason, decidingCount, e.at)
	if s.willChange {
		s.next = e.spec.Allowed(reason, total, s.until)
	}
	return s
}

// assumedNodeCount stands in for an unknown number of nodes. With 100, only 0% comes to 0, and no percentage is rounded.
const assumedNodeCount = 100

// nodeCountFor returns the number of nodes over which the budgets are evaluated.
func (e *evaluatedBudgets) nodeCountFor(u disruption.Usage) int {
	if !e.nodesKnown {
		return assumedNodeCount
	}
	return u.Total
}

// RemainingOf returns how many more disruptions a reason allows now, which may be budget.Unlimited.
func RemainingOf(s ReasonState) int {
	if s.Allowance.Allowed == budget.Unlimited {
		return budget.Unlimited
	}
	return s.remaining
}

// nodeCount returns the number of nodes that the budgets are evaluated over.
func (e *evaluatedBudgets) nodeCount() int {
	if len(e.states) == 0 {
		return 0
	}
	return e.states[0].Usage.Total
}

// scheduledBudgets returns the indexes of the budgets with a valid schedule.
func (e *evaluatedBudgets) scheduledBudgets() []int {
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

// isBlocked reports whether the budgets allow no more disruptions for a reason now.
func (e *evaluatedBudgets) isBlocked(reason karpenter.Reason) bool {
	s, known := e.stateOf(reason)
	return known && (s.Allowance.Err != nil || e.IsZero(s) || e.IsUsedUp(s))
}

func (e *evaluatedBudgets) stateOf(reason karpenter.Reason) (ReasonState, bool) {
	i := slices.IndexFunc(e.states, func(s ReasonState) bool { return s.Reason == reason })
	if i < 0 {
		return ReasonState{}, false
	}
	return e.states[i], true
}

// consumers returns the nodes that count against the budgets. It takes the longest list of any reason, because the list of Unhealthy is a
// subset of the others.
func (e *evaluatedBudgets) consumers() []disruption.Consumer {
	var longest []disruption.Consumer
	for _, s := range e.states {
		if len(s.Usage.Consumers) > len(longest) {
			longest = s.Usage.Consumers
		}
	}
	return longest
}

// openThroughout reports whether the budgets allow a disruption for a reason at every moment of a period.
func (e *evaluatedBudgets) openThroughout(reason karpenter.Reason, from, until time.Time) bool {
	s, _ := e.stateOf(reason)
	return !slices.ContainsFunc(e.spec.Timeline(s.Reason, s.Usage.Total, from, until), func(segment budget.Segment) bool { return segment.Allowed == 0 })
}
