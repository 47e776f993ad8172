package scaledown

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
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

// Blocks reports whether a finding keeps a node from being removed.
func Blocks(f check.Finding) bool {
	// A drain that was held for long looks overdue in the moment that it is released.
	released := f.Code == report.DrainStuck && f.Reason == "PodsNotEvicted"
	moot := f.Severity == report.Info && f.Code.Has(report.Budgeted)
	hidden := f.Code == report.ShrinkBlockerUnknown // a cause only where the removal is overdue
	if released || moot {
		return false
	}
	return (f.Code.Has(report.Blocker) || hidden) && f.Plays() == report.RoleCause
}

// Drifted reports whether the findings about a node say that Karpenter will replace it, whatever that saves.
func Drifted(findings []check.Finding) bool { return check.Has(findings, report.DriftQueued) }

// HasDrifted reports whether Karpenter has marked a node as drifted.
func HasDrifted(c *Cluster, node string) bool {
	n := c.NodeNamed(node)
	return n != nil && n.State.NodeClaim != nil && n.State.NodeClaim.IsTrue(karpenter.ConditionDrifted)
}

// IsWidespreadDrift reports whether a finding is about a drifted node of a pool in which several nodes, and a tenth of all, have drifted.
func IsWidespreadDrift(pool *report.PoolSummary, f check.Finding) bool {
	return Drifted([]check.Finding{f}) && pool.Drifted > 1 && 10*pool.Drifted >= pool.Now.Nodes
}

// DependsOnConsolidation reports whether only consolidation would remove the node. Drift and drains do so even if it is needed.
func DependsOnConsolidation(findings []check.Finding) bool {
	return !Drifted(findings) && !check.Has(findings, report.NodeCordoned)
}

// BlocksOnlyConsolidation reports whether a finding prevents consolidation but not the replacement of a drifted node. Drift needs a place
// for the pods, at any price.
func BlocksOnlyConsolidation(f check.Finding) bool {
	aboutSaving := f.Code.Has(report.Need) && f.Code != report.PodsFitNowhere
	return f.Code.Has(report.ConsolidationOnly) || aboutSaving
}

// AboutSize reports whether a finding says why nodes stay or that they can be removed, as opposed to a fault of the NodePool.
func AboutSize(f check.Finding) bool {
	return f.Code.Has(report.Need | report.Liftable | report.Forecast)
}

// ReasonEndlessCooldown is that of a cooldown which scale-ups keep restarting.
const ReasonEndlessCooldown report.Reason = "CooldownKeepsRestarting"

// StopsScaleDown reports whether no other fix frees a node while the finding lasts.
func StopsScaleDown(f check.Finding) bool { return f.Reason == ReasonEndlessCooldown }

// HasSimulatedFixes reports whether the fixes of a finding are checked by running the rules again.
func HasSimulatedFixes(f check.Finding) bool {
	heldDrain := f.Code == report.DrainStuck && (f.Reason == "PodAnnotated" || f.Reason == "PDBPreventsEviction")
	return heldDrain || f.Code.Has(report.Simulated|report.Budgeted|report.Need)
}

// Simulable reports whether a remedy has edits whose effect on the cluster is known. Of deletions, only that of a
// PodDisruptionBudget is.
func Simulable(f check.Finding, r check.Remedy) bool {
	return len(r.Steps.Edits()) > 0 && (r.Steps.Effect() != change.Deletes || f.Code == report.SeveralPDBs)
}

// Persists reports whether a finding after a fix is the one that the fix was for.
func Persists(before, after check.Finding) bool {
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

// NeededNodes counts the nodes of a pool that would stay without any blocker too.
func NeededNodes(pool *report.PoolSummary) int {
	return CountNodes(pool, func(v report.NodeVerdict) bool {
		return v.Verdict == report.FateNeeded || v.Unblocked == report.FateNeeded
	})
}

// CountNodes counts the nodes of a pool by their verdict.
func CountNodes(pool *report.PoolSummary, is func(report.NodeVerdict) bool) (nodes int) {
	for _, v := range pool.Nodes {
		if is(v) {
			nodes++
		}
	}
	return nodes
}
