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

// verdictCodes close the findings on a node of Karpenter's that no other
// finding says what keeps. A node gets one of them at most.
var verdictCodes = []report.Code{report.ConsolidationRecheckDue, report.ProbablyRemovable, report.ShrinkBlockerUnknown}

// verdict is what Karpenter does with one node, alone and now. It follows from the objects and the simulator; the findings describe it.
type verdict struct {
	// causes block the node, those of its NodePool first. fate is what happens once they are lifted.
	causes []scaledown.Cause
	fate   report.Fate
	// kept: a blocker or a need is known to keep the node from consolidation. Otherwise the node is removable, unless there are doubts.
	kept   bool
	doubts []doubt
	// drifts: the node is kept from consolidation, but drift replaces it.
	drifts bool
	// reported is Karpenter's own word, which stands in for doubts where the objects that decide were not read.
	reported *check.Finding
}

func (v *verdict) removable() bool {
	return !v.kept && len(v.doubts) == 0 && v.fate != report.FateLeaving
}

// aboutToGo reports whether consolidation removes the node, so that a budget for Drifted does not matter.
func (n *nodeCase) aboutToGo() bool { return n.verdict().removable() && n.staysAfter() == nil }

// verdict is computed once.
func (n *nodeCase) verdict() *verdict {
	if n.decided != nil {
		return n.decided
	}
	v := &verdict{fate: report.FateUnknown}
	n.decided = v
	switch {
	case !n.State.Managed():
		v.kept = n.NotKarpenters() || n.DeletionOverdue()
		if !v.kept {
			v.doubts = unclaimed(n.Node, n.ClaimsErr)
		}
	case n.going():
		v.fate = report.FateLeaving
	default:
		v.causes = n.causes()
		v.fate = n.fate()
		v.kept = n.State.Node == nil || n.kept()
		if !v.kept {
			v.doubts = n.doubts()
		}
		v.drifts = v.kept && n.goesByDrift() && n.podsHaveAPlace() && len(n.hangingClaims()) == 0 && !n.nominated() && !n.poolUnusable()
	}
	if len(v.doubts) > 0 && (n.pool == nil || n.PodsErr != nil) {
		if f, told := n.byEvents(); told {
			v.reported = &f
			if n.State.Managed() && f.Code.Has(report.Blocker) && !f.Code.Has(report.Need) {
				v.causes = append(v.causes, scaledown.Cause{Code: f.Code, Key: f.Key, Name: check.HeadlineOf(f)})
			}
		}
	}
	return v
}

// conclusion is the finding of a verdict that no rule describes.
func (n *nodeCase) conclusion() []check.Finding {
	switch v := n.verdict(); {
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
		case len(need.waitsFor) > 0:
			return report.FateDeleted
		case need.why == "":
			return report.FateUnknown
		default:
			return report.FateNeeded
		}
	}
	v := n.outcome()
	merged := n.mergedWith()
	switch {
	case v.Decision == placement.Replace, merged != nil && len(merged.Launched) > 0:
		return report.FateReplaced
	case v.Decision == placement.Delete, merged != nil:
		return report.FateDeleted
	}
	return report.FateUnknown
}

// podsHaveAPlace reports whether the simulation finds nodes for the pods, old or new and at any price.
func (n *nodeCase) podsHaveAPlace() bool {
	if need := n.need(); need != nil {
		return need.why != placement.NoPlace
	}
	return (n.movable() && removes(n.outcome())) || n.Empty()
}

// kept reports whether a blocker or a need is known that keeps the node from consolidation.
func (n *nodeCase) kept() bool {
	if len(n.hangingClaims()) > 0 || n.nominated() || n.poolUnusable() || n.uninitialized() {
		return true
	}
	// Nothing is weighed, and no place looked for, where there is nothing to move.
	empty := n.pool != nil && n.PodsErr == nil && n.Empty()
	if need := n.need(); !empty && ((need != nil && need.explained()) || n.lacksPriceLabels() || n.scoresTooLow()) {
		return true
	}
	if slices.ContainsFunc(n.blockers, func(b disruption.Blocker) bool {
		return b.Check != disruption.CheckInstanceTypeNotFound && (b.Check != disruption.CheckNodePoolNotFound || n.PoolsErr == nil)
	}) {
		return true
	}
	if n.pool == nil {
		return false
	}
	switch n.timer().State {
	case disruption.TimerRunning, disruption.TimerOff:
		return true
	case disruption.TimerStatic:
		d := n.pool.Object.Disruption()
		return n.pool.Static() || !d.ConsolidateAfter.Set || (n.pool.OnlyEmpty() && n.PodsErr == nil && !empty)
	}
	if n.PodsErr != nil {
		return n.pool.budgets.closed(karpenter.Empty) && n.pool.budgets.closed(karpenter.Underutilized)
	}
	return n.pool.budgets.closed(n.disruptionReason()) || slices.ContainsFunc(n.left(), func(b disruption.Blocker) bool { return b.Check != disruption.CheckInstanceTypeNotFound })
}

// timer is the node's clock of consolidateAfter. Karpenter's condition of it
// comes up to a second later, and in a bundle that is asked about a later moment
// not at all.
func (n *nodeCase) timer() disruption.Timer {
	return disruption.TimerOf(n.pool.Object, n.State.NodeClaim, n.At)
}

// disruptionReason is the reason for which the node would go.
func (n *nodeCase) disruptionReason() karpenter.Reason {
	if n.Empty() {
		return karpenter.Empty
	}
	return karpenter.Underutilized
}

// left is for what the method of its way out leaves the node, the condition
// Consolidatable aside.
func (n *nodeCase) left() []disruption.Blocker {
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

// outcome is the result of the simulation. Where the pods would move to an empty node that Karpenter removes first, it is the result
// without such nodes, if that removes the node too.
func (n *nodeCase) outcome() *placement.Verdict {
	if rest := n.withoutEmpty(); rest != nil && removes(rest) {
		return rest
	}
	return n.Consolidation()
}

func removes(v *placement.Verdict) bool {
	return v.Decision == placement.Delete || v.Decision == placement.Replace
}

// withoutEmpty is nil unless the pods would move to an empty node that Karpenter removes first.
func (n *nodeCase) withoutEmpty() *placement.Verdict {
	if n.rest != nil || n.emptyTarget(n.Consolidation().Moves) == nil {
		return n.rest
	}
	if n.without == nil {
		rest := n.Karpenter
		rest.Nodes = slices.DeleteFunc(slices.Clone(rest.Nodes), n.goesEmpty)
		n.without = n.Planner().With(&rest, n.PlacementInputs())
	}
	n.rest = n.without.Consolidate(n.State)
	return n.rest
}

// staysAfter is the empty node without which the simulation does not remove this one; nil where there is none.
func (n *nodeCase) staysAfter() *disruption.Node { return n.emptyTarget(n.outcome().Moves) }

// emptyTarget is a target that goes because it is empty, if there is one.
func (n *nodeCase) emptyTarget(moves []placement.Move) *disruption.Node {
	for _, m := range moves {
		if n.goesEmpty(m.To) {
			return m.To
		}
	}
	return nil
}

// goesEmpty: nothing known keeps Emptiness from the node.
func (c *Cluster) goesEmpty(node *disruption.Node) bool {
	nodeCase := c.nodeOf(node)
	if !nodeCase.Empty() || !nodeCase.candidate() {
		return false
	}
	s, ok := nodeCase.pool.budgets.stateOf(karpenter.Empty)
	return ok && RemainingOf(s) > 0
}

// candidate: no check of the node, of its pods or of the method of its way out
// fails, and its clock has run out.
func (n *nodeCase) candidate() bool {
	return n.pool != nil && n.State.Managed() && n.State.Node != nil && !n.going() && len(n.blockers) == 0 && n.timer().State == disruption.TimerElapsed && len(n.left()) == 0
}
