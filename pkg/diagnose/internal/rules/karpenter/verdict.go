package karpenter

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// verdictCodes are the codes of the verdict on a Karpenter node that no other finding explains. A node gets at most one of them.
var verdictCodes = []report.Code{report.ConsolidationRecheckDue, report.ProbablyRemovable, report.ShrinkBlockerUnknown}

// verdict is what Karpenter does with one node, alone and now. It follows from the objects and the simulator; the findings describe it.
type verdict struct {
	// causes block the node, those of its NodePool first. fate is what happens once they are lifted.
	causes []scaledown.Cause
	fate   report.Fate
	// kept is set if a known blocker or need prevents consolidation. Otherwise the node is removable, unless there are doubts.
	kept   bool
	doubts []doubt
	// replacedByDrift is set if consolidation keeps the node, but Karpenter replaces it because it has drifted.
	replacedByDrift bool
	// reported is the blocker from Karpenter's last event. It takes the place of doubts if the deciding objects were not read.
	reported *check.Finding
}

func (v *verdict) removable() bool {
	return !v.kept && len(v.doubts) == 0 && v.fate != report.FateLeaving
}

// willBeConsolidated reports whether consolidation removes the node, so that a budget for Drifted does not matter.
func (n *nodeCase) willBeConsolidated() bool {
	return n.verdict().removable() && n.requiredEmptyNode() == nil
}

// verdict returns what Karpenter would do with this node alone, with its blockers and doubts. The result is cached.
func (n *nodeCase) verdict() *verdict {
	if n.cachedVerdict != nil {
		return n.cachedVerdict
	}
	v := &verdict{fate: report.FateUnknown}
	n.cachedVerdict = v
	switch {
	case !n.State.Managed():
		isBlocked := scaledown.HasUnreadClaim(n.Cluster.Cluster, n.State) && len(n.blockers) > 0
		v.kept = isBlocked || n.NotKarpenters() || n.DeletionOverdue()
		if !v.kept {
			v.doubts = missingNodeClaimDoubts(n.Node, n.ClaimsErr)
		}
	case n.isLeaving():
		v.fate = report.FateLeaving
	default:
		v.causes = n.causes()
		v.fate = n.fate()
		v.kept = n.State.Node == nil || n.isKept()
		if !v.kept {
			v.doubts = n.doubts()
		}
		v.replacedByDrift = v.kept && driftReplacementSucceeds(n)
	}
	// Without the NodePool, the NodeClaims or the pods, fall back to the blocker in Karpenter's last event.
	if len(v.doubts) > 0 && (n.pool == nil || n.PodsErr != nil || n.ClaimsErr != nil) {
		if f, found := n.blockerFromEvents(); found {
			v.reported = &f
			if n.State.Managed() && f.Code.Has(report.Blocker) && !f.Code.Has(report.Need) {
				v.causes = append(v.causes, scaledown.Cause{Code: f.Code, Key: f.Key, Name: check.HeadlineOf(f)})
			}
		}
	}
	return v
}

// driftReplacementSucceeds reports whether Karpenter can complete the replacement of a drifted node. Nothing may block the drift, the pods
// must fit somewhere, and no state may stop all disruption of the node, such as a nomination.
func driftReplacementSucceeds(n *nodeCase) bool {
	return n.willBeReplacedForDrift() && n.podsFitSomewhere() && len(n.hangingClaims()) == 0 && !n.isNominated() && !n.poolUnusable()
}

// verdictFindings returns the finding of a verdict that no rule describes.
func (n *nodeCase) verdictFindings() []check.Finding {
	switch v := n.verdict(); {
	case len(v.doubts) > 0 && scaledown.DepartureOf(n.Cluster.Cluster, n.State).IsAnnounced():
		return []check.Finding{n.announcedConsolidation()}
	case v.reported != nil:
		return []check.Finding{*v.reported}
	case len(v.doubts) > 0:
		return []check.Finding{n.shrinkBlockerUnknown(v.doubts)}
	case !v.removable():
		return nil
	}
	if f, due := n.consolidationRecheckDue(); due {
		return []check.Finding{f}
	}
	return []check.Finding{n.probablyRemovable()}
}

// fate is what consolidation does with the node once nothing blocks it.
func (n *nodeCase) fate() report.Fate {
	if n.State.Node == nil || n.pool == nil || n.pool.Object.IsStatic() {
		return report.FateUnknown
	}
	if need := n.need(); need != nil {
		switch {
		case len(need.delayedDestinations) > 0: // the pods fit once the consolidateAfter of other nodes has elapsed
			return report.FateDeleted
		case need.why == "": // a cheaper node might replace it
			return report.FateUnknown
		default:
			return report.FateNeeded
		}
	}
	v := n.simulatedVerdict()
	multiNode := n.multiNodeCommand()
	switch {
	case v.Decision == placement.Replace, multiNode != nil && len(multiNode.Launched) > 0:
		return report.FateReplaced
	case v.Decision == placement.Delete, multiNode != nil:
		return report.FateDeleted
	}
	return report.FateUnknown
}

// podsFitSomewhere reports whether the simulation finds nodes for the pods, old or new and at any price.
func (n *nodeCase) podsFitSomewhere() bool {
	if need := n.need(); need != nil {
		return need.why != placement.NoPlace
	}
	return (n.hasPodsToMove() && removesNode(n.simulatedVerdict())) || n.Empty()
}

// isKept reports whether a blocker or a need is known that keeps the node from consolidation.
func (n *nodeCase) isKept() bool {
	if len(n.hangingClaims()) > 0 || n.isNominated() || n.poolUnusable() || n.uninitialized() {
		return true
	}
	// An empty node has no pods to move, so prices and placement do not matter for it.
	empty := n.pool != nil && n.PodsErr == nil && n.Empty()
	if need := n.need(); !empty && ((need != nil && need.isExplained()) || n.lacksPriceLabels() || n.scoresTooLow()) {
		return true
	}
	// An unknown instance type is only a doubt, and so is a missing NodePool if the NodePools were not read.
	isCertain := func(b disruption.Blocker) bool {
		return b.Check != disruption.CheckInstanceTypeNotFound && (b.Check != disruption.CheckNodePoolNotFound || n.PoolsErr == nil)
	}
	if slices.ContainsFunc(n.blockers, isCertain) {
		return true
	}
	return n.pool != nil && (n.timerChurn() != nil || keptByPoolSettings(n, empty))
}

// keptByPoolSettings reports whether the consolidateAfter, policy or budgets of the node's NodePool keep it from consolidation. empty means
// that the node is known to be empty.
func keptByPoolSettings(n *nodeCase, empty bool) bool {
	switch n.timer().State {
	case disruption.TimerRunning, disruption.TimerOff:
		return true
	case disruption.TimerStatic:
		// The pool has spec.replicas. If this Karpenter version does not support that, its other settings decide.
		d := n.pool.Object.Disruption()
		return n.pool.IsStatic() || !d.ConsolidateAfter.Set || (n.pool.ConsolidatesOnlyEmpty() && n.PodsErr == nil && !empty)
	}
	if n.PodsErr != nil { // it is unknown which of the two reasons applies, so both must be blocked
		return n.pool.budgets.isBlocked(karpenter.Empty) && n.pool.budgets.isBlocked(karpenter.Underutilized)
	}
	return n.pool.budgets.isBlocked(n.disruptionReason()) || slices.ContainsFunc(n.methodBlockers(), func(b disruption.Blocker) bool { return b.Check != disruption.CheckInstanceTypeNotFound })
}

// timer returns the node's consolidateAfter timer. Karpenter's Consolidatable condition lags up to a second behind it, and is missing in a
// bundle that is evaluated for a later time.
func (n *nodeCase) timer() disruption.Timer {
	return disruption.TimerOf(n.pool.Object, n.State.NodeClaim, n.At)
}

// disruptionReason returns the reason for which consolidation would remove the node.
func (n *nodeCase) disruptionReason() karpenter.Reason {
	if n.Empty() {
		return karpenter.Empty
	}
	return karpenter.Underutilized
}

// methodBlockers returns why the disruption method that applies to the node skips it, apart from the Consolidatable condition.
func (n *nodeCase) methodBlockers() []disruption.Blocker {
	candidate, blocker := n.Karpenter.Candidate(n.State, disruption.Graceful, n.At)
	if blocker != nil {
		return []disruption.Blocker{*blocker}
	}
	reason := n.disruptionReason()
	for _, m := range disruption.Methods(n.Release.Rules) {
		if m.Reason == reason {
			return slices.DeleteFunc(n.Karpenter.Filter(m, candidate), func(b disruption.Blocker) bool { return b.Check == disruption.CheckNotConsolidatable })
		}
	}
	return nil
}

// simulatedVerdict returns the result of simulating the node's consolidation. If the pods would move to an empty node that Karpenter
// removes first, it prefers a simulation without such nodes, provided that it also removes this node.
func (n *nodeCase) simulatedVerdict() *placement.Verdict {
	if withoutEmpty := n.simulateWithoutEmptyNodes(); withoutEmpty != nil && removesNode(withoutEmpty) {
		return withoutEmpty
	}
	return n.Consolidation()
}

func removesNode(v *placement.Verdict) bool {
	return v.Decision == placement.Delete || v.Decision == placement.Replace
}

// simulateWithoutEmptyNodes simulates the node's consolidation again, without the empty nodes that Karpenter removes first. It returns nil
// if no pod would move to such a node.
func (n *nodeCase) simulateWithoutEmptyNodes() *placement.Verdict {
	if n.verdictWithoutEmpty != nil || n.emptyDestination(n.Consolidation().Moves) == nil {
		return n.verdictWithoutEmpty
	}
	if n.plannerWithoutEmpty == nil {
		rest := n.Karpenter
		rest.Nodes = slices.DeleteFunc(slices.Clone(rest.Nodes), n.willBeRemovedAsEmpty)
		n.plannerWithoutEmpty = n.Planner().With(&rest, n.PlacementInputs())
	}
	n.verdictWithoutEmpty = n.plannerWithoutEmpty.Consolidate(n.State)
	return n.verdictWithoutEmpty
}

// requiredEmptyNode is the empty node without which the simulation does not remove this one; nil where there is none.
func (n *nodeCase) requiredEmptyNode() *disruption.Node {
	return n.emptyDestination(n.simulatedVerdict().Moves)
}

// emptyDestination returns a destination that Karpenter removes because it is empty, or nil.
func (n *nodeCase) emptyDestination(moves []placement.Move) *disruption.Node {
	for _, m := range moves {
		if n.willBeRemovedAsEmpty(m.To) {
			return m.To
		}
	}
	return nil
}

// willBeRemovedAsEmpty reports whether nothing known keeps Karpenter from removing the node as empty.
func (c *Cluster) willBeRemovedAsEmpty(node *disruption.Node) bool {
	nodeCase := c.nodeOf(node)
	if !nodeCase.Empty() || !nodeCase.isCandidate() {
		return false
	}
	s, ok := nodeCase.pool.budgets.stateOf(karpenter.Empty)
	return ok && RemainingOf(s) > 0
}

// isCandidate reports whether the node passes all checks of itself, its pods and its disruption method, and its consolidateAfter has
// elapsed.
func (n *nodeCase) isCandidate() bool {
	return n.pool != nil && n.State.Managed() && n.State.Node != nil && !n.isLeaving() && len(n.blockers) == 0 && n.timer().State == disruption.TimerElapsed && len(n.methodBlockers()) == 0
}
