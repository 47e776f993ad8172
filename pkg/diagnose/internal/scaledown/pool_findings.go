package scaledown

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RepeatsLead reports whether f, a finding about a NodePool's limit or budget, adds nothing to lead, the main finding of the answer, which
// already explains why a node is needed.
func RepeatsLead(lead, f check.Finding) bool {
	switch f.Code {
	case report.NodePoolLimitReached:
		return lead.Code == report.PodsFitNowhere && lead.Reason == "LimitsExceeded"
	case report.BudgetOneBarsMultiNode:
		return f.Severity == report.Info && lead.Code.Has(report.Need)
	}
	return false
}

// AppliesToWholePool reports whether the headline of a finding about one node is also true of its pool, without rewording.
func AppliesToWholePool(f check.Finding) bool {
	return f.Reason == "ExcludedByRequirement" || f.Code == report.CAMinSize
}
