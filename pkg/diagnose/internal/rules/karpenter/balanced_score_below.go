package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(balancedScoreBelow, report.BalancedScoreBelow) }

// balancedScoreBelow reports a node whose deletion scores below the Balanced policy's threshold, so that no replacement can pass either.
// Karpenter skips it without an event.
func balancedScoreBelow(n *nodeCase) []check.Finding {
	if !n.scoresTooLow() {
		return nil
	}
	candidate, _ := n.Karpenter.Candidate(n.State, disruption.Graceful, n.At)
	totals := n.totals()[n.pool.Object.Name]
	score := disruption.ScoreDelete(candidate, totals)
	_, priced, _ := n.costText()
	f := check.NewFinding(report.BalancedScoreBelow, report.Likely, n.Subject(),
		fmt.Sprintf("Deleting node %s would score %.2f, below the %.2f that consolidationPolicy Balanced requires, and a replacement scores less: it saves %.1f%% of the NodePool's cost for %.1f%% of its disruption cost.",
			n.State.Name(), score.Value(), score.Threshold(), 100*score.SavingsFraction, 100*score.DisruptionFraction),
		append(priced, n.pool.Field("spec.disruption.consolidationPolicy", string(karpenter.Balanced), "weighs savings against disruption cost across the NodePool"))...)
	f.Arithmetic = fmt.Sprintf("(%s / %s) / (%s / %s) = %.3f < %.2f", formatDollars(candidate.Price), formatDollars(totals.Cost), formatDollars(candidate.RescheduleDisruptionCost), formatDollars(totals.Disruption),
		score.Value(), score.Threshold())
	f.Remedies = append(fixesFor(n, placement.BelowThreshold), check.NoChange("The node stays because its saving is small for the pods that would move."))
	if n.Metrics.PoolCosts == nil {
		n.Gaps.AddError(scaledown.MetricsFile, n.MetricsErr, "the NodePool's cost is the sum of the known prices of its nodes, not Karpenter's own figure", "get pods/proxy of Karpenter's controller")
	}
	f.Headline = "the savings are too small for consolidationPolicy: Balanced"
	return []check.Finding{f}
}

// scoresTooLow reports whether the Balanced policy keeps the node because deleting it scores below the threshold.
func (n *nodeCase) scoresTooLow() bool {
	if !n.priceMatters() || !n.Release.Rules.BalancedPolicy || n.pool.Object.Disruption().ConsolidationPolicy != karpenter.Balanced {
		return false
	}
	candidate, blocker := n.Karpenter.Candidate(n.State, disruption.Graceful, n.At)
	return blocker == nil && candidate.PriceKnown && !disruption.CanPassThreshold(candidate, n.totals()) && n.multiNodeCommand() == nil
}
