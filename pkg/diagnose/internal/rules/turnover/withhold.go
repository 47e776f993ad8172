package turnover

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// codesThatAddDisruption are the codes, besides liftable blockers and needs, whose fixes make Karpenter disrupt nodes sooner or more often.
var codesThatAddDisruption = []report.Code{
	report.StaticNodePool, report.MissingPriceLabels, report.DestinationConsolidateAfter, report.BudgetUsedUp, report.BudgetInvalid, report.BudgetOneBarsMultiNode,
	report.DriftQueued, report.ExpiryIgnoresBudget, report.ConsolidationRecheckDue, report.ProbablyRemovable,
}

// withholdEvictingFixes returns a copy of findings in which fixes that would cause more evictions are replaced by the advice to lower the
// turnover first.
func (p replacedPool) withholdEvictingFixes(findings []check.Finding) []check.Finding {
	findings = slices.Clone(findings)
	changesSomething := func(r check.Remedy) bool { return len(r.Steps) > 0 && r.Steps.Effect() != change.Reads }
	for i, f := range findings {
		if !p.addsEvictions(f) {
			continue
		}
		findings[i].ShortFix = "lower turnover first"
		liftsBlocker := len(f.Remedies) > 0 && f.Code.Has(report.Liftable)
		if liftsBlocker || slices.ContainsFunc(f.Remedies, changesSomething) {
			findings[i].Remedies = []check.Remedy{{Summary: "The fix is withheld, because it adds evictions. Lower the NodePool's turnover first."}}
		}
	}
	return findings
}

// addsEvictions reports whether fixing f would make the autoscaler evict more pods.
func (p replacedPool) addsEvictions(f check.Finding) bool {
	// A higher budget for Empty only removes nodes that have no pods to evict.
	if f.Code.Has(report.Budgeted) && f.Key == string(karpenter.Empty) {
		return false
	}
	// A drain that has begun must be able to finish.
	if n := p.cluster.NodeNamed(f.Subject.Name); n != nil && f.Subject.Kind == "Node" && f.Code.Has(report.BlocksEviction) {
		if cordoned := n.State.Node != nil && n.State.Node.Spec.Unschedulable; cordoned || n.State.MarkedForDeletion() {
			return false
		}
	}
	return f.Code.Has(report.Liftable|report.Need) || slices.Contains(codesThatAddDisruption, f.Code)
}
