package karpenter

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(nodeBudgets, budgetCodes...)
	nodeRule(nodeBudgetOneBarsMultiNode, report.BudgetOneBarsMultiNode)
}

var budgetCodes = []report.Code{report.BudgetZeroNow, report.BudgetZeroAlways, report.BudgetUsedUp, report.BudgetInvalid}

// nodeBudgets are the budgets of the node's pool, for the reasons for which
// this node could go; none count for one that goes already.
func nodeBudgets(n *nodeCase) []check.Finding {
	if n.pool == nil || !n.State.Managed() || n.isLeaving() {
		return nil
	}
	wanted := n.reasons()
	var states []ReasonState
	for _, s := range n.pool.budgets.states {
		if slices.Contains(wanted, s.Reason) {
			states = append(states, s)
		}
	}
	return slices.Concat(BudgetInvalid(n.pool), n.pool.ZeroNowFindings(states), n.pool.ZeroAlwaysFindings(states), n.pool.UsedUpFindings(states))
}

// reasons are those for which Karpenter could disrupt the node as it is; where
// its pods are not known it could be for either of the two that they decide on.
func (n *nodeCase) reasons() []karpenter.Reason {
	var out []karpenter.Reason
	switch {
	case n.pool.Object.IsStatic():
	case n.pool.ConsolidatesOnlyEmpty():
		out = append(out, karpenter.Empty) // with pods once they are gone
	case n.PodsErr != nil:
		out = append(out, karpenter.Empty, karpenter.Underutilized)
	case n.Empty():
		out = append(out, karpenter.Empty)
	default:
		out = append(out, karpenter.Underutilized)
	}
	if n.State.NodeClaim != nil && n.State.NodeClaim.IsTrue(karpenter.ConditionDrifted) {
		out = append(out, karpenter.Drifted)
	}
	return out
}

// nodeBudgetOneBarsMultiNode: the node cannot go by itself, and only a budget of 1
// keeps Karpenter from trying it together with others.
func nodeBudgetOneBarsMultiNode(n *nodeCase) []check.Finding {
	if e, ok := n.lastVerdictEvent(); !ok || e.Message != noCheaper || len(n.blockers) > 0 {
		return nil
	}
	return BudgetOneBarsMultiNode(n.pool)
}
