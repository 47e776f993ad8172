package answers

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxCandidates is how many blockers of a NodePool are simulated to choose the one that the answer is about.
const maxCandidates = check.TierSpacing

// poolTiers returns the ranking tier of each finding about a pool, so that its faults or what keeps it from scaling down come first.
func poolTiers(c *Cluster, r check.Ranking, kind report.Kind, about report.Subject, pool scaledown.PoolFindings) []check.Tier {
	tiers := faultTiers(r, kind)
	if isAnswerAboutSize(r.Findings, kind, pool) {
		rankPoolBlockers(r, tiers, about, pool)
		rankMotion(r, tiers, c.motionOf(about.Name))
	}
	if pool.Summary != nil {
		rankPoolActivity(c.Cluster, r, tiers, pool.Summary)
	}
	rankLaunch(r, tiers)
	return tiers
}

// rankLaunch changes tiers so that a pool that cannot launch says so first. A critical problem and the NodeClaim that is stuck stay ahead.
// While no pod waits, so do other faults and a fix that frees nodes.
func rankLaunch(r check.Ranking, tiers []check.Tier) {
	i := slices.IndexFunc(r.Findings, cannotLaunch)
	if i < 0 {
		return
	}
	lead := check.Lead(r.Findings, tiers)
	rival := r.Findings[lead]
	isFault := rival.Severity != report.Info && !scaledown.IsAboutPoolSize(rival)
	hasFix := actionOf(rival) == report.ActionFix && (!r.Tried[lead] || fixFreesNode(rival))
	podsWait := r.Findings[i].Severity != report.Info
	if rival.Severity == report.Critical || isAboutNodeClaim(rival) || (!podsWait && (isFault || hasFix)) {
		return
	}
	tiers[i] = tiers[lead] - 1
}

// rankMotion changes tiers so that the autoscaler's own removals rank first, unless a lasting blocker has a fix. Once they are over, the
// replacement of many nodes ranks before the reasons for which the new ones are needed.
func rankMotion(r check.Ranking, tiers []check.Tier, moving motion) {
	if i := moving.findingIndex(r.Findings); i >= 0 {
		tiers[i] = min(tiers[i], check.TierMoves)
	}
	if i := slices.IndexFunc(r.Findings, scaledown.IsFinishedWave); i >= 0 {
		tiers[i] = check.TierNeeded - 1
	}
}

// rankPoolActivity changes tiers so that what is happening to a pool ranks before what keeps its nodes: many nodes that are leaving, or
// else a drift that cannot finish. Faults and high turnover stay first.
func rankPoolActivity(c *scaledown.Cluster, r check.Ranking, tiers []check.Tier, summary *report.PoolSummary) {
	lead := r.Findings[check.Lead(r.Findings, tiers)]
	isFault := lead.Severity != report.Info && !scaledown.IsAboutPoolSize(lead)
	if isFault || lead.Code.Has(report.Churn) {
		return
	}
	if i := slices.IndexFunc(r.Findings, func(f check.Finding) bool { return f.Reason == scaledown.ReasonManyLeaving }); i >= 0 {
		tiers[i] = check.TierChurn
		return
	}
	budgetStopsDrift := lead.Code == report.BudgetZeroAlways && slices.Contains(strings.Split(lead.Key, ","), string(karpenter.Drifted))
	if budgetStopsDrift || scaledown.StopsDrift(c, lead) {
		return
	}
	// A protected pod on a few drifted nodes is one blocker among others.
	widespread := slices.ContainsFunc(r.Findings, func(f check.Finding) bool { return scaledown.IsWidespreadDrift(summary, f) })
	i := slices.IndexFunc(r.Findings, func(f check.Finding) bool {
		return scaledown.StopsDrift(c, f) && (widespread || !f.Code.Has(report.Liftable))
	})
	if i >= 0 {
		tiers[i] = check.TierChurn
	}
}

// faultTiers returns the ranking tier of each finding about a pool, with faults first and without simulating fixes. In a budget report,
// mistakes in the budgets count as faults.
func faultTiers(r check.Ranking, kind report.Kind) []check.Tier {
	budgetsOpen := slices.ContainsFunc(r.Findings, func(f check.Finding) bool { return f.Code.Role() == report.RoleHealthy })
	// When a window ends, consolidation may make room below a limit.
	frozen := slices.ContainsFunc(r.Findings, func(f check.Finding) bool { return isClosedWindow(f) && scaledown.BlocksRemoval(f) })
	tiers := r.MapTiers(func(f check.Finding) check.Tier {
		if kind == report.BudgetReport && f.Code.Has(report.Decisive) {
			return check.TierProblem - 2 // a removal inside a window is why users ask, so it ranks before problems
		}
		if f.Reason == scaledown.ReasonPodsPending && frozen {
			return check.TierOver
		}
		if f.Reason == scaledown.ReasonPodsPending {
			return check.TierProblem - 1 // pods that do not run matter more than nodes that stay
		}
		if cannotLaunch(f) {
			return check.TierLast // rankLaunch sets its final tier
		}
		if f.Intended && kind == report.BudgetReport {
			return check.TierProblem - 1 // what the budgets block now is the question
		}
		if f.Intended {
			return check.TierProblem
		}
		if tier, ok := check.ProblemTier(f); ok {
			return tier
		}
		switch role := f.Plays(); {
		case f.Severity != report.Info && kind == report.BudgetReport:
			return check.TierProblem
		case scaledown.IsIneffectiveWindow(f):
			return check.TierDecisive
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
	if slices.ContainsFunc(findings, func(f check.Finding) bool { return cannotLaunch(f) && f.Severity != report.Info }) {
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
	lasting := rankTransientBlockers(r, tiers, pool.Blocking)
	rankLastingPoolBlockers(r, tiers, about, lasting, pendingRemovals)
	rankPoolNeeds(r, tiers, pool.Summary)
}

// rankLastingPoolBlockers changes tiers so that a pool's blockers whose fix may free a node rank before its other blockers. Both kinds keep
// their order in blocking. pendingRemovals is the number of nodes that the autoscaler is about to remove.
func rankLastingPoolBlockers(r check.Ranking, tiers []check.Tier, about report.Subject, blocking []scaledown.Blocking, pendingRemovals int) {
	earlierBlockerStays := false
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
		// Waiting for consolidateAfter does not help while another blocker stays.
		waitIsUseless := earlierBlockerStays && b.Code == report.ConsolidateAfterRunning
		mayFreeNode := !freesNothing && b.Freeable > 0 && !waitIsUseless
		switch {
		case !r.Tried[i] || fixFreesNode(r.Findings[i]) || mayFreeNode:
			tiers[i] = min(tiers[i], check.TierFrees+check.Tier(position))
		case b.Freeable > 0 || !freesNothing:
			tiers[i] = min(tiers[i], check.TierBlocks+check.Tier(position))
			earlierBlockerStays = true
		}
	}
}

// rankPoolNeeds changes tiers to raise the first finding that a pool's nodes are needed. The first such finding whose fix can be simulated
// ranks higher still, unless its fix was tried and frees no node.
func rankPoolNeeds(r check.Ranking, tiers []check.Tier, summary *report.PoolSummary) {
	need := slices.IndexFunc(r.Findings, isNodeNeededFinding)
	if need < 0 || scaledown.CountNeededNodes(summary) == 0 {
		return
	}
	tiers[need] = min(tiers[need], check.TierNeeded)
	fixable := slices.IndexFunc(r.Findings, func(f check.Finding) bool {
		return isNodeNeededFinding(f) && len(f.Remedies) > 0 && scaledown.CanSimulate(f, f.Remedies[0])
	})
	if fixable >= 0 && (!r.Tried[fixable] || fixFreesNode(r.Findings[fixable])) {
		tiers[fixable] = min(tiers[fixable], check.TierNeedEnds)
	}
}

// isOutweighedByRemoval reports whether a blocker matters less than the node removals that the autoscaler is about to make. Those removals
// are over in minutes, so they outweigh only an Info finding.
func isOutweighedByRemoval(blocker check.Finding, blockedNodes, pendingRemovals int) bool {
	return !blocker.Matters() && blockedNodes <= pendingRemovals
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

// findingIndex returns the index of the finding that best matches a blocker, or -1 if none has its code. It prefers a finding with the
// blocker's key that is about its example node or about the NodePool, then any finding with that key, and then the first with the code.
func findingIndex(findings []check.Finding, b scaledown.Blocking) int {
	closest := -1
	for i, f := range findings {
		switch {
		case f.Code != b.Code:
			continue
		case f.Subject.Name == b.Example && f.Key == b.Key, f.Subject.Kind == "NodePool" && b.Key != "" && slices.Contains(strings.Split(f.Key, ","), b.Key):
			return i
		case closest < 0, f.Key == b.Key && findings[closest].Key != b.Key:
			closest = i
		}
	}
	return closest
}
