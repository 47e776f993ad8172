package scaledown

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RepeatsLead reports whether f adds nothing to lead, the main finding of the answer about a pool.
func RepeatsLead(lead, f check.Finding) bool {
	switch f.Code {
	case report.NodePoolLimitReached:
		return lead.Code == report.PodsFitNowhere && lead.Reason == "LimitsExceeded" && f.Reason != ReasonPodsPending
	case report.BudgetOneBarsMultiNode:
		return f.Severity == report.Info && (lead.Code.Has(report.Need) || IsFinishedWave(lead))
	}
	return lead.Reason == ReasonManyLeaving && f.Code == lead.Code
}

// AppliesToWholePool reports whether the headline of a finding about one node is also true of its pool, without rewording.
func AppliesToWholePool(f check.Finding) bool {
	return f.Reason == "ExcludedByRequirement" || f.Code == report.CAMinSize
}

// IsIneffectiveWindow reports whether a finding is about a budget window that cannot allow more than the other budgets at the pool's
// present size. It answers a question about budgets, although it is only an info.
func IsIneffectiveWindow(f check.Finding) bool {
	return f.Code.Has(report.Budgeted) && !f.Code.Has(report.Blocker) && f.Role == report.RoleCause
}

// ReasonPoolNotReady marks a NodePool that launches no node because of its conditions.
const ReasonPoolNotReady report.Reason = "NodePoolNotReady"

// ReasonManyLeaving marks the finding that a large part of a pool is being removed at once.
const ReasonManyLeaving report.Reason = "ManyNodesLeaving"

// StopsDrift reports whether a finding keeps Karpenter from replacing a drifted node for as long as nothing is changed.
func StopsDrift(c *Cluster, f check.Finding) bool {
	if f.Subject.Kind != "Node" || f.Passing || !HasDrifted(c, f.Subject.Name) {
		return false
	}
	switch {
	case IsDrift(f):
		return f.Reason != "" // only an obstacle has a reason
	case f.Code.Has(report.Need):
		return !BlocksOnlyConsolidation(f)
	case f.Code.Has(report.BlocksEviction) || f.Code == report.PodDoNotDisrupt:
		return c.NodeNamed(f.Subject.Name).State.NodeClaim.Spec.TerminationGracePeriod == nil
	}
	return f.Code == report.NodeDoNotDisrupt
}
