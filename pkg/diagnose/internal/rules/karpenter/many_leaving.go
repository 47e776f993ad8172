package karpenter

import (
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// departure is a node that is being removed. Its reason is empty if nothing records one.
type departure struct {
	turnover.Disruption
	claim *karpenter.NodeClaim
}

// manyNodesLeaving reports that a large part of a pool is being removed at once, with the reason and the budget that allowed it. It is no
// registered pool rule, because that would replace the findings of the single nodes.
func manyNodesLeaving(p *Pool) []check.Finding {
	byReason, leaving := departuresOf(p)
	if !p.NodesKnown() || !isLargePart(leaving, len(p.Members)) {
		return nil
	}
	reason := slices.MaxFunc(slices.Sorted(maps.Keys(byReason)), func(left, right report.Reason) int { return len(byReason[left]) - len(byReason[right]) })
	group := byReason[reason]
	headline := fmt.Sprintf("%d of %d nodes are being removed at once", leaving, len(p.Members))
	cause := departureCause(p, group)
	f := check.NewFinding(report.AlreadyDisrupting, report.Proven, p.Subject(), fmt.Sprintf("In NodePool %s, %s: %s.", p.Object.Name, headline, cause))
	for _, node := range group[:min(len(group), scaledown.MaxNamed)] {
		f.Because = append(f.Because, node.Evidence)
	}
	f.Title = "Removing nodes"
	f.Headline = headline
	f.Reason = scaledown.ReasonManyLeaving
	f.Key = string(reason)
	f.Figures = []report.Figure{report.FigureCause.Row(cause)}
	if p.budgets.limitsReason(reason) {
		f.Because = append(f.Because, p.BudgetEvidence(p.budgets.allowanceFor(group[0].Disruption).DecidedBy, "limits "+string(reason))...)
	} else {
		f.CapCause(report.Likely) // no object records who requested a deletion
	}
	f.Remedies = fewerAtOnceFixes(p, reason)
	if len(f.Remedies) == 0 {
		passing.Wait(&f, "The nodes are deleted once their pods have stopped.")
	}
	return []check.Finding{f}
}

// isLargePart reports whether so many nodes are far more than the default budget of 10% allows. total includes their replacements.
func isLargePart(nodes, total int) bool {
	return (nodes >= 3 && 5*nodes >= total) || (nodes == 2 && total <= 4)
}

// departuresOf returns the pool's nodes that are being removed, and their number.
func departuresOf(p *Pool) (byReason map[report.Reason][]departure, count int) {
	byReason = map[report.Reason][]departure{}
	recorded := map[string]turnover.Disruption{}
	for _, recent := range p.recentDisruptions() {
		recorded[recent.NodeClaim] = recent
	}
	for _, node := range p.Members {
		if !node.Managed() || !node.MarkedForDeletion() {
			continue
		}
		leaving, known := recorded[node.NodeClaim.Name]
		if !known || leaving.Reason == turnover.Deleted {
			leaving = disruptionOfClaim(node.NodeClaim)
		}
		byReason[leaving.Reason] = append(byReason[leaving.Reason], departure{leaving, node.NodeClaim})
		count++
	}
	return byReason, count
}

// disruptionOfClaim returns what the NodeClaim of a node that is being removed says about the reason.
func disruptionOfClaim(claim *karpenter.NodeClaim) turnover.Disruption {
	if chosen := claim.Condition(karpenter.ConditionDisruptionReason); chosen != nil && chosen.Status == metav1.ConditionTrue {
		reason := check.Truncate(chosen.Reason, 40)
		return turnover.Disruption{Reason: report.Reason(reason), At: chosen.LastTransitionTime.Time,
			Evidence: claimEvidence(claim, "status.conditions["+chosen.Type+"]", reason, "Karpenter selected the node for disruption")}
	}
	deletion := turnover.Disruption{Evidence: claimEvidence(claim, "metadata.name", claim.Name, "its node is marked for deletion")}
	if expiry, expires := disruption.ExpiresAt(claim); expires && claim.DeletionTimestamp != nil && !expiry.After(claim.DeletionTimestamp.Time) {
		deletion.Reason = turnover.Expired
	}
	return deletion
}

// departureCause says why nodes with the same reason are removed, and what allowed that.
func departureCause(p *Pool, group []departure) string {
	first := group[0]
	if first.Reason == "" {
		return fmt.Sprintf("%d without a recorded reason, as after kubectl delete, which budgets do not apply to", len(group))
	}
	reason := string(first.Reason)
	if drift := first.claim.Condition(karpenter.ConditionDrifted); drift != nil && first.Reason == turnover.Drifted {
		reason += " (" + check.Truncate(drift.Reason, 40) + ")"
	}
	return fmt.Sprintf("%d %s, %s", len(group), reason, whyAllowedText(p.budgets, first.Disruption))
}

// fewerAtOnceFixes returns the fix that makes fewer nodes leave together, or nil if the pace is moderate or no pod is evicted.
func fewerAtOnceFixes(p *Pool, reason report.Reason) []check.Remedy {
	if reason == turnover.Expired {
		return []check.Remedy{{Summary: "Set expireAfter: Never in the NodePool, and renew its nodes by drift, which budgets do limit.", Short: "replace nodes by drift",
			Cautions: report.Warn(report.CautionRestart, "That change drifts the present nodes, which keep their expireAfter.")}}
	}
	state, limited := p.budgets.stateOf(karpenter.Reason(reason))
	allowsHalf := limited && state.Allowance.Allowed >= max(2, state.Usage.Total/2)
	if !allowsHalf || reason == turnover.Empty {
		return nil
	}
	summary := fmt.Sprintf("Unless this pace is intended, limit %s to %s of nodes at a time. Drains that have begun continue.", reason, week.Default)
	fix := p.editor.patchFix(weekEdit{p.Week().Limit(week.Always, week.Default, state.Reason), summary})
	fix.Short = "lower the budget"
	fix.Effect = allowanceText(p.budgets, p.editor.budgetsAfter(fix), p.At)
	return []check.Remedy{fix}
}
