package karpenter

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// refinedChecks need more than the objects, such as Karpenter's events. Every other check counts as pkg/disruption reports it.
var refinedChecks = []refinedCheck{
	{disruption.CheckNodePoolNotFound, (*nodeCase).poolUnusable},
	{disruption.CheckInstanceTypeNotFound, (*nodeCase).lacksPriceLabels},
	{disruption.CheckNotInitialized, (*nodeCase).uninitialized},
	{disruption.CheckNominated, (*nodeCase).isNominated},
}

type refinedCheck struct {
	check disruption.Check
	fails func(*nodeCase) bool
}

// Blockers names everything that blocks a node of Karpenter's.
func (c *Cluster) Blockers(n *scaledown.Node) []scaledown.Cause {
	return c.nodeOf(n.State).verdict().causes
}

// causes returns the node's blockers without duplicates. Those of its NodePool come first.
func (n *nodeCase) causes() []scaledown.Cause {
	out := n.poolCauses()
	add := func(cause scaledown.Cause) {
		if !slices.ContainsFunc(out, func(c scaledown.Cause) bool { return c.Name == cause.Name }) {
			out = append(out, cause)
		}
	}
	// Blocks that a single finding reports together must share that finding's key.
	keys := map[report.Code]string{report.SeveralPDBs: overlappingPDBs(n.blockersOf(disruption.CheckSeveralPDBs))}
	for _, b := range n.fixer().BlocksOf(n.State, n.blockers) {
		cause := b.Cause()
		// The refined checks are evaluated below, with more data.
		refined := slices.ContainsFunc(refinedChecks, func(r refinedCheck) bool { return scaledown.BlockerOf(r.check).Code == cause.Code })
		if cause.Code == "" || refined {
			continue
		}
		if cause.Code.Has(report.CoversAllPods) {
			keys[cause.Code] = cmp.Or(keys[cause.Code], cause.Key)
		}
		cause.Key = cmp.Or(keys[cause.Code], cause.Key)
		add(cause)
	}
	for _, r := range refinedChecks {
		if r.fails(n) {
			add(n.block(scaledown.Check(r.check)).Cause())
		}
	}
	if n.timerChurn() != nil {
		add(n.fixer().RestartBlock(n.State).Cause())
	} else if n.pool != nil && n.timer().State == disruption.TimerRunning && !n.timer().Start.IsZero() {
		timer := n.block(scaledown.Check(disruption.CheckNotConsolidatable))
		timer.Until = n.timer().Ends
		add(timer.Cause())
	}
	// Two needs count as blockers: the consolidateAfter of a destination, and a NodePool limit that keeps a drifted node.
	switch need := n.need(); {
	case need == nil:
		return out
	case len(need.delayedDestinations) > 0:
		add(n.block(scaledown.Check(placement.ByConsolidateAfter)).Cause())
	case need.limitedPool != nil && n.isDrifted():
		add(limitBlock(n.State, need).Cause())
	}
	return out
}

// poolCauses returns the settings of the node's NodePool that block it, including its disruption budgets.
func (n *nodeCase) poolCauses() (out []scaledown.Cause) {
	p := n.pool
	setting := func(failed disruption.Check) scaledown.Cause { return n.block(scaledown.Check(failed)).Cause() }
	switch {
	case p == nil:
		return nil
	case p.IsStatic():
		return []scaledown.Cause{setting(disruption.CheckStaticNodePool)}
	case !p.Object.Disruption().ConsolidateAfter.Set:
		out = append(out, setting(disruption.CheckConsolidationNever))
	case p.ConsolidatesOnlyEmpty() && n.PodsErr == nil && !n.Empty():
		out = append(out, setting(disruption.CheckPolicyWhenEmpty))
	}
	return append(out, budgetCausesOf(n)...)
}

// budgetCausesOf returns a cause for each reason for which the node could be disrupted, but which the budgets block now. The node must have
// a known pool.
func budgetCausesOf(n *nodeCase) (out []scaledown.Cause) {
	p := n.pool
	reasons := []karpenter.Reason{n.disruptionReason()}
	if n.isDrifted() {
		reasons = append(reasons, karpenter.Drifted)
	}
	for _, reason := range reasons {
		if !p.budgets.isBlocked(reason) {
			continue
		}
		s, _ := p.budgets.stateOf(reason)
		cause := n.block(scaledown.CheckBudget).Cause()
		cause.Key = string(reason)
		switch {
		case s.Allowance.Err != nil:
			cause.Code = report.BudgetInvalid
			cause.Key = ""
			cause.Name = "an invalid disruption budget"
			cause.Ends = "the budget is corrected"
			return append(out, cause) // an invalid budget blocks every reason, so report it once
		case p.budgets.IsUsedUp(s):
			cause.Code = report.BudgetUsedUp
			cause.Name = fmt.Sprintf("disruption budget for %s is used up", reason)
			cause.Ends = "other disruptions end"
		case s.willChange:
			cause.Code = report.BudgetZeroNow
			cause.Until = s.until
			cause.Ends = "the window ends"
			cause.Name = fmt.Sprintf("disruption budget [%d]: 0 for %s until %s", s.Allowance.DecidedBy[0], reason, p.Clock(s.until))
		case p.Spec.Budgets[s.Allowance.DecidedBy[0]].Schedule != nil: // several windows add up, and a fix may change another one
			cause.Name = fmt.Sprintf("disruption budgets: always 0 for %s", reason)
		default:
			cause.Name = fmt.Sprintf("disruption budget [%d]: 0 for %s", s.Allowance.DecidedBy[0], reason)
		}
		out = append(out, cause)
	}
	return out
}

func (n *nodeCase) isDrifted() bool {
	return n.State.NodeClaim != nil && n.State.NodeClaim.IsTrue(karpenter.ConditionDrifted)
}
