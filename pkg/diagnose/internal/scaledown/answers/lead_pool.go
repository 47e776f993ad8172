package answers

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxCandidates is how many blockers of a NodePool are simulated to choose the one that the answer is about.
const maxCandidates = check.TierSpacing

// poolTiers returns the ranking tier of each finding about a pool, so that its faults or what keeps it from scaling down come first.
func poolTiers(r check.Ranking, kind report.Kind, about report.Subject, pool scaledown.PoolFindings) []check.Tier {
	tiers := faultTiers(r, kind)
	if isAnswerAboutSize(r.Findings, kind, pool) {
		rankPoolBlockers(r, tiers, about, pool)
	}
	return tiers
}

// faultTiers returns the ranking tier of each finding about a pool, with faults first and without simulating fixes. In a budget report,
// mistakes in the budgets count as faults.
func faultTiers(r check.Ranking, kind report.Kind) []check.Tier {
	budgetsOpen := slices.ContainsFunc(r.Findings, func(f check.Finding) bool { return f.Code.Role() == report.RoleHealthy })
	tiers := r.MapTiers(func(f check.Finding) check.Tier {
		if kind == report.BudgetReport && f.Code.Has(report.Decisive) {
			return check.TierProblem - 1 // what happened inside a window is why people ask
		}
		if tier, ok := check.ProblemTier(f); ok {
			return tier
		}
		switch role := f.Plays(); {
		case f.Severity != report.Info && kind == report.BudgetReport:
			return check.TierProblem
		case budgetsOpen && f.Code.Has(report.PoolWide):
			return check.TierMinor // it blocks nothing that a node is waiting for
		case f.Passing:
			return check.TierPassing
		case role == report.RoleCause:
			return check.TierCause
		case role == report.RoleUnknown:
			return check.TierOpen
		case f.Severity != report.Info:
			return check.TierSideNote
		case role == report.RoleHealthy:
			return check.TierHealthy
		}
		return check.TierRest
	})
	return rankTurnover(r, tiers, "NodePool")
}

// isAnswerAboutSize reports whether the answer for a pool should explain its number of nodes, which it does unless a fault ranks first.
func isAnswerAboutSize(findings []check.Finding, kind report.Kind, pool scaledown.PoolFindings) bool {
	if pool.Summary == nil || slices.ContainsFunc(findings, scaledown.StopsScaleDown) {
		return false
	}
	lead := findings[check.Lead(findings, faultTiers(check.Ranking{Findings: findings}, kind))]
	return lead.Passing || scaledown.IsAboutPoolSize(lead)
}

// rankPoolBlockers changes tiers so that the finding with the first step of the pool's plan ranks first or, without a plan, the most
// widespread blocker whose fix frees a node. An Info blocker ranks lower if the autoscaler is about to remove at least as many nodes.
func rankPoolBlockers(r check.Ranking, tiers []check.Tier, about report.Subject, pool scaledown.PoolFindings) {
	pendingRemovals := 0
	if i := slices.IndexFunc(r.Findings, isRemovableFinding); i >= 0 {
		tiers[i] = check.TierRemovable
		if pool.Summary.Settled != nil {
			pendingRemovals = pool.Summary.Now.Nodes - pool.Summary.Settled.Nodes
		}
		if pendingRemovals > 0 {
			tiers[i] = check.TierShrinks
		}
	}
	if i := slices.IndexFunc(r.Findings, hasPlannedFix); i >= 0 {
		tiers[i] = check.TierFrees
		if isOutweighedByRemoval(r.Findings[i], len(check.FirstFixCheck(r.Findings[i]).Frees), pendingRemovals) {
			tiers[i] = check.TierBlocks
		}
		return
	}
	if i := slices.IndexFunc(r.Findings, func(f check.Finding) bool { return scaledown.IsWidespreadDrift(pool.Summary, f) }); i >= 0 {
		tiers[i] = min(tiers[i], check.TierWaits)
	}
	earlierBlockerStays := false // an earlier blocker stays
	blocking := rankTransientBlockers(r, tiers, pool.Blocking)
	for position, b := range blocking[:min(len(blocking), maxCandidates)] {
		i := findingIndex(r.Findings, b)
		if i < 0 || isOutweighedByRemoval(r.Findings[i], b.Nodes, pendingRemovals) {
			continue
		}
		if b.Freeable == 0 && r.Findings[i].Subject != about {
			continue // only a setting of the whole NodePool can free nodes that are each needed
		}
		fixCheck := check.FirstFixCheck(r.Findings[i])
		freesNothing := fixCheck != nil && fixCheck.Reason == scaledown.ReasonFreesNothing
		outlasted := earlierBlockerStays && b.Code == report.ConsolidateAfterRunning // waiting does not help while the other blocker stays
		switch {
		case !r.Tried[i], fixFreesNode(r.Findings[i]), !freesNothing && b.Freeable > 0 && !outlasted:
			tiers[i] = min(tiers[i], check.TierFrees+check.Tier(position))
		case b.Freeable > 0, !freesNothing:
			tiers[i] = min(tiers[i], check.TierBlocks+check.Tier(position))
			earlierBlockerStays = true
		}
	}
	if need := slices.IndexFunc(r.Findings, isNodeNeededFinding); need >= 0 && scaledown.CountNeededNodes(pool.Summary) > 0 {
		tiers[need] = min(tiers[need], check.TierNeeded)
		i := slices.IndexFunc(r.Findings, func(f check.Finding) bool {
			return isNodeNeededFinding(f) && slices.ContainsFunc(f.Remedies[:min(1, len(f.Remedies))], func(fix check.Remedy) bool { return scaledown.CanSimulate(f, fix) })
		})
		if i >= 0 && (!r.Tried[i] || fixFreesNode(r.Findings[i])) {
			tiers[i] = min(tiers[i], check.TierNeedEnds)
		}
	}
}

// isOutweighedByRemoval reports whether a blocker matters less than the node removals that the autoscaler is about to make. Those removals
// are over in minutes, so they outweigh only an Info finding.
func isOutweighedByRemoval(blocker check.Finding, blockedNodes, pendingRemovals int) bool {
	return blocker.Severity == report.Info && blockedNodes <= pendingRemovals
}

// rankTransientBlockers changes tiers so that transient blockers of otherwise removable nodes rank before the finding that nodes are
// needed. It returns the blockers that are not transient.
func rankTransientBlockers(r check.Ranking, tiers []check.Tier, all []scaledown.Blocking) (lasting []scaledown.Blocking) {
	for _, b := range all {
		switch i := findingIndex(r.Findings, b); {
		case i < 0 || !r.Findings[i].Passing:
			lasting = append(lasting, b)
		case b.Freeable > 0 && b.Code.Has(report.Liftable):
			tiers[i] = min(tiers[i], check.TierWaits)
		}
	}
	return lasting
}

// findingIndex returns the index of the finding that best matches a blocker, or -1.
func findingIndex(findings []check.Finding, b scaledown.Blocking) int {
	closest := -1
	for i, f := range findings {
		switch {
		case f.Code != b.Code:
			continue
		case f.Subject.Name == b.Example && f.Key == b.Key, f.Subject.Kind == "NodePool" && slices.Contains(strings.Split(f.Key, ","), b.Key):
			return i
		case closest < 0, f.Key == b.Key && findings[closest].Key != b.Key:
			closest = i
		}
	}
	return closest
}
