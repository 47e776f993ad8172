package scaledown

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// CoveredByNeed reports whether a finding about the NodePool adds nothing to the need that leads.
func CoveredByNeed(lead, f check.Finding) bool {
	switch f.Code {
	case report.NodePoolLimitReached:
		return lead.Code == report.PodsFitNowhere && lead.Reason == "LimitsExceeded"
	case report.BudgetOneBarsMultiNode:
		return f.Severity == report.Info && lead.Code.Has(report.Need)
	}
	return false
}

// HoldsForWholePool reports whether the headline of a finding about one node is true of its pool as it stands.
func HoldsForWholePool(f check.Finding) bool {
	return f.Reason == "ExcludedByRequirement" || f.Code == report.CAMinSize
}
