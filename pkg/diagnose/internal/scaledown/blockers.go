package scaledown

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reasons of the checks of scale-down fixes.
const (
	ReasonNodeNeeded   report.Reason = "NodeNeeded"       // the node stays without any blocker too
	ReasonAllBlockers  report.Reason = "AllBlockers"      // the fix joins those of several blockers
	ReasonTooManyFixes report.Reason = "TooManyFixes"     // the command has used up its simulations
	ReasonPlanStep     report.Reason = "PlanStep"         // the fix is a step of a plan
	ReasonPoolFromFile report.Reason = "NodePoolFromFile" // the fix is for a file, not for the cluster
	ReasonRolloutHeld                = fix.RolloutHeld    // the edit of a template does not reach the pods
	ReasonFreesNothing report.Reason = "FreesNothing"     // the cluster settles at no lower cost after the fix
)

// BlocksRemoval reports whether a finding keeps a node from being removed.
func BlocksRemoval(f check.Finding) bool {
	// A drain that was blocked for a long time looks overdue right after it is unblocked.
	drainJustReleased := f.Code == report.DrainStuck && f.Reason == "PodsNotEvicted"
	informational := !f.Matters() && f.Code.Has(report.Budgeted)
	unknownBlocker := f.Code == report.ShrinkBlockerUnknown // a cause only if the removal is overdue
	if drainJustReleased || informational {
		return false
	}
	return (f.Code.Has(report.Blocker) || unknownBlocker) && f.Plays() == report.RoleCause
}

// HasDriftFinding reports whether a node's findings say that Karpenter will replace it because of drift, regardless of any saving.
func HasDriftFinding(findings []check.Finding) bool { return slices.ContainsFunc(findings, IsDrift) }

// IsDrift reports whether f is about a drifted node that waits for its replacement.
func IsDrift(f check.Finding) bool { return f.Code == report.DriftQueued }

// IsFinishedWave reports whether f is about a [Wave] that is over.
func IsFinishedWave(f check.Finding) bool { return f.Code == report.NodesReplaced }

// HasDrifted reports whether Karpenter has marked a node as drifted.
func HasDrifted(c *Cluster, node string) bool {
	n := c.NodeNamed(node)
	return n != nil && n.State.NodeClaim != nil && n.State.NodeClaim.IsTrue(karpenter.ConditionDrifted)
}

// IsWidespreadDrift reports whether the finding is about a drifted node, in a pool where several nodes, and at least 10%, have drifted.
// Those that are leaving or gone count too, so that the result holds until the last one is replaced.
func IsWidespreadDrift(pool *report.PoolSummary, f check.Finding) bool {
	if !IsDrift(f) {
		return false
	}
	drifted := 0
	for _, departure := range pool.Departures {
		if departure.Reason == turnover.Drifted {
			drifted++
		}
	}
	return pool.Drifted > 0 && drifted > 1 && 10*drifted >= pool.Now.Nodes
}

// DependsOnConsolidation reports whether only consolidation would remove the node with these findings. A drifted or cordoned node is
// replaced or drained even if its capacity is needed.
func DependsOnConsolidation(findings []check.Finding) bool {
	return !HasDriftFinding(findings) && !check.Has(findings, report.NodeCordoned)
}

// BlocksOnlyConsolidation reports whether a finding prevents consolidation but not the replacement of a drifted node. That replacement
// only requires that the pods fit somewhere, even at a higher cost.
func BlocksOnlyConsolidation(f check.Finding) bool {
	aboutSaving := f.Code.Has(report.Need) && f.Code != report.PodsFitNowhere
	return f.Code.Has(report.ConsolidationOnly) || aboutSaving
}

// IsAboutPoolSize reports whether a finding explains why nodes are kept or can be removed, as opposed to reporting a fault of the NodePool.
func IsAboutPoolSize(f check.Finding) bool {
	return f.Code.Has(report.Need|report.Liftable|report.Forecast) && f.Reason != ReasonPodsPending
}

// ReasonEndlessCooldown marks a scale-down cooldown that never ends, because scale-ups keep restarting it.
const ReasonEndlessCooldown report.Reason = "CooldownKeepsRestarting"

// StopsScaleDown reports whether the finding is a cooldown that keeps restarting. While that lasts, no other fix can free a node.
func StopsScaleDown(f check.Finding) bool { return f.Reason == ReasonEndlessCooldown }

// HasSimulatedFixes reports whether the fixes of a finding are checked by running the rules again.
func HasSimulatedFixes(f check.Finding) bool {
	heldDrain := f.Code == report.DrainStuck && (f.Reason == "PodAnnotated" || f.Reason == "PDBPreventsEviction")
	return heldDrain || f.Code.Has(report.Simulated|report.Budgeted|report.Need)
}

// CanSimulate reports whether the effect of remedy r for finding f can be simulated. The remedy must edit objects, and may delete only
// overlapping PodDisruptionBudgets.
func CanSimulate(f check.Finding, r check.Remedy) bool {
	return len(r.Steps.Edits()) > 0 && (r.Steps.Effect() != change.Deletes || f.Code == report.SeveralPDBs)
}

// IsSameFinding reports whether a finding after a simulated fix is the same problem as the finding before it. Code and subject must match.
// So must the key and the reason, except that a finding that covers all pods ignores both, and one about a PodDisruptionBudget ignores the
// reason.
func IsSameFinding(before, after check.Finding) bool {
	switch {
	case before.Code != after.Code || before.Subject != after.Subject:
		return false
	case before.Code.Has(report.CoversAllPods):
		return true
	case before.Code == report.PDBBlocks:
		return before.Key == after.Key
	}
	return before.Reason == after.Reason && before.Key == after.Key
}

// CountNeededNodes counts the nodes of a pool that the autoscaler would keep even if nothing blocked their removal.
func CountNeededNodes(pool *report.PoolSummary) int {
	return CountNodes(pool, func(v report.NodeVerdict) bool {
		return v.Verdict == report.FateNeeded || v.Unblocked == report.FateNeeded
	})
}

// CountNodes counts the nodes of a pool whose verdict satisfies matches.
func CountNodes(pool *report.PoolSummary, matches func(report.NodeVerdict) bool) (nodes int) {
	for _, v := range pool.Nodes {
		if matches(v) {
			nodes++
		}
	}
	return nodes
}
