package answers

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxCandidates is how many blockers of a NodePool are simulated to find the one that leads.
const maxCandidates = check.TierSpacing

// poolTiers returns the ranking tier of each finding about a pool, so that its faults or what keeps it from scaling down come first.
func poolTiers(r check.Ranking, kind report.Kind, about report.Subject, pool scaledown.PoolFindings) []check.Tier {
	tiers := faultTiers(r, kind)
	if isAnswerAboutSize(r.Findings, kind, pool) {
		rankPoolBlockers(r, tiers, about, pool)
	}
	return tiers
}

// faultTiers rank the findings of a pool without a simulation. For a budget report, mistakes in the budgets count too.
func faultTiers(r check.Ranking, kind report.Kind) []check.Tier {
	open := slices.ContainsFunc(r.Findings, func(f check.Finding) bool { return f.Code.Role() == report.RoleHealthy })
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
		case open && f.Code.Has(report.PoolWide):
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

// isAnswerAboutSize reports whether the answer about a pool is about its size, because no fault of the pool comes first.
func isAnswerAboutSize(findings []check.Finding, kind report.Kind, pool scaledown.PoolFindings) bool {
	if pool.Summary == nil || slices.ContainsFunc(findings, scaledown.StopsScaleDown) {
		return false
	}
	lead := findings[check.Lead(findings, faultTiers(check.Ranking{Findings: findings}, kind))]
	return lead.Passing || scaledown.AboutSize(lead)
}

// rankPoolBlockers changes tiers so that the finding with the first step of the pool's plan ranks first, or without a plan the most
// widespread blocker whose fix frees a node. It does not if the autoscaler is about to remove more nodes than that, or every node is
// needed.
func rankPoolBlockers(r check.Ranking, tiers []check.Tier, about report.Subject, pool scaledown.PoolFindings) {
	shrinks := 0
	if i := slices.IndexFunc(r.Findings, isRemovableFinding); i >= 0 {
		if tiers[i] = check.TierRemovable; pool.Summary.Settled != nil {
			shrinks = pool.Summary.Now.Nodes - pool.Summary.Settled.Nodes
		}
		if shrinks > 0 {
			tiers[i] = check.TierShrinks
		}
	}
	if i := slices.IndexFunc(r.Findings, hasPlannedFix); i >= 0 {
		if tiers[i] = check.TierFrees; isOutweighedByRemoval(r.Findings[i], len(check.ShownCheck(r.Findings[i]).Frees), shrinks) {
			tiers[i] = check.TierBlocks
		}
		return
	}
	if i := slices.IndexFunc(r.Findings, func(f check.Finding) bool { return scaledown.IsWidespreadDrift(pool.Summary, f) }); i >= 0 {
		tiers[i] = min(tiers[i], check.TierWaits)
	}
	lasting := false // an earlier blocker stays
	blocking := rankTransientBlockers(r, tiers, pool.Blocking)
	for position, b := range blocking[:min(len(blocking), maxCandidates)] {
		i := findingIndex(r.Findings, b)
		if i < 0 || isOutweighedByRemoval(r.Findings[i], b.Nodes, shrinks) {
			continue
		}
		if b.Freeable == 0 && r.Findings[i].Subject != about {
			continue // only a setting of the whole NodePool can free nodes that are each needed
		}
		c := check.ShownCheck(r.Findings[i])
		futile := c != nil && c.Reason == scaledown.ReasonFreesNothing
		outlasted := lasting && b.Code == report.ConsolidateAfterRunning // waiting does not help while the other blocker stays
		switch {
		case !r.Tried[i], fixFreesNode(r.Findings[i]), !futile && b.Freeable > 0 && !outlasted:
			tiers[i] = min(tiers[i], check.TierFrees+check.Tier(position))
		case b.Freeable > 0, !futile:
			tiers[i], lasting = min(tiers[i], check.TierBlocks+check.Tier(position)), true
		}
	}
	if need := slices.IndexFunc(r.Findings, isNeed); need >= 0 && scaledown.NeededNodes(pool.Summary) > 0 {
		tiers[need] = min(tiers[need], check.TierNeeded)
		i := slices.IndexFunc(r.Findings, func(f check.Finding) bool {
			return isNeed(f) && slices.ContainsFunc(f.Remedies[:min(1, len(f.Remedies))], func(fix check.Remedy) bool { return scaledown.Simulable(f, fix) })
		})
		if i >= 0 && (!r.Tried[i] || fixFreesNode(r.Findings[i])) {
			tiers[i] = min(tiers[i], check.TierNeedEnds)
		}
	}
}

// isOutweighedByRemoval reports whether the removal that the autoscaler is about to make matters more than a blocker of some nodes. That
// removal is over in minutes, so it never outweighs a warning.
func isOutweighedByRemoval(blocker check.Finding, nodes, shrinks int) bool {
	return blocker.Severity == report.Info && nodes <= shrinks
}

// rankTransientBlockers ranks each transient blocker that alone keeps a node before the nodes that are needed anyway, and returns the
// blockers that are not transient.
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
		case f.Subject.Name == b.Example && f.Key == b.Key, f.Subject.Kind == "NodePool" && slices.Contains(strings.Split(f.Key, ","), b.Key):
			return i
		case closest < 0, f.Key == b.Key && findings[closest].Key != b.Key:
			closest = i
		}
	}
	return closest
}
