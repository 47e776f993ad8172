package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/nodes"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NodeTiers returns the ranking tier of each finding about a node: problems first, then whether its autoscaler will remove it. verdict is
// nil unless an autoscaler manages the node. whatIfRestart is true if the user asks what a kubelet restart with other settings would do.
func NodeTiers(r check.Ranking, verdict *report.NodeVerdict, whatIfRestart bool) []check.Tier {
	tiers := r.MapTiers(nodeSituationOf(r.Findings, verdict, whatIfRestart).tierOf)
	if verdict != nil {
		rankCordon(r, tiers)
	}
	if verdict != nil && verdict.Verdict == report.FateBlocked {
		rankBlockers(r, tiers, verdict)
	}
	if i := slices.IndexFunc(r.Findings, hasPlannedFix); i >= 0 {
		tiers[i] = check.TierFrees
	}
	return rankTurnover(r, tiers, "Node")
}

// nodeSituation is what the findings about a node show as a whole. It affects the rank of each of them.
type nodeSituation struct {
	// drainBlocked is set if the node is cordoned, and has a pod that cannot be evicted.
	drainBlocked bool
	// beingRemoved is set if a drain is blocked, or the autoscaler can remove the node, now or once a blocker is lifted.
	beingRemoved bool
	drifted      bool
	// settingsAccepted is set if the user asks about a kubelet restart with other settings, and the first finding is only informational.
	settingsAccepted bool
}

// nodeSituationOf summarizes the findings about a node for ranking. verdict is nil unless an autoscaler manages the node. whatIfRestart is
// true if the user asks what a kubelet restart with other settings would do.
func nodeSituationOf(findings []check.Finding, verdict *report.NodeVerdict, whatIfRestart bool) nodeSituation {
	drainBlocked := isDrainBlocked(findings)
	deletedOnceUnblocked := verdict != nil && verdict.Unblocked == report.FateDeleted
	freeable := deletedOnceUnblocked && slices.ContainsFunc(findings, func(f check.Finding) bool {
		return f.Code.Has(report.Liftable) && f.Subject.Kind == "Node" && f.Plays() == report.RoleCause
	})
	return nodeSituation{
		drainBlocked:     drainBlocked,
		drifted:          scaledown.HasDriftFinding(findings),
		settingsAccepted: whatIfRestart && findings[0].Severity == report.Info,
		beingRemoved:     drainBlocked || freeable || slices.ContainsFunc(findings, isRemovableFinding),
	}
}

// tierOf returns the ranking tier of one finding about the node. Problems rank first, then what decides whether the node is removed.
func (s nodeSituation) tierOf(f check.Finding) check.Tier {
	scaleDown := f.Code.Group() == report.GroupShrinking
	role := f.Plays()
	switch tier, problem := check.ProblemTier(f); {
	case s.settingsAccepted && f.Code.Has(report.Decisive) && f.Code.Group() == report.GroupAdmission:
		return check.TierUrgent // it answers the question about the restart
	case isCordonFinding(f) && s.beingRemoved:
		return check.TierOpen // the user knows of the cordon, and needs to know what blocks the removal
	case f.Code.Has(report.Churn):
		return check.TierLast // rankTurnover sets its final tier
	case problem && (!scaleDown || tier == check.TierUrgent):
		return tier
	case s.drainBlocked && f.Code.Has(report.BlocksEviction):
		return check.TierOver
	case isRemovableFinding(f):
		return check.TierDecisive + 1 // a reboot, which is decisive, ranks first
	case scaleDown && f.Code.Has(report.Decisive):
		return check.TierDecisive
	case role == report.RoleCause && f.Code.Has(report.Minor):
		return check.TierMinor
	case s.drifted && (!f.Matters() || isNodeNeededFinding(f)) && scaledown.BlocksOnlyConsolidation(f):
		return check.TierOpen // a drifted node does not wait for consolidation
	case f.Passing && !f.Code.Has(report.Forced): // nothing holds a node that is already leaving
		return check.TierPassing
	}
	return nodeTierByRole(f, role, scaleDown)
}

// nodeTierByRole returns the ranking tier of an ordinary finding about a node, by its role. scaleDown is true for a finding about
// scale-down, which ranks before others with the same role.
func nodeTierByRole(f check.Finding, role report.Role, scaleDown bool) check.Tier {
	switch {
	case scaleDown && role == report.RoleCause:
		return check.TierCause
	case scaleDown && role == report.RoleUnknown:
		return check.TierOpen
	case f.Code.Has(report.Coverage) && f.Code.Role() == report.RoleHealthy:
		return check.TierHealthy
	case role == report.RoleUnknown:
		return check.TierUnknown
	case f.Severity != report.Info:
		return check.TierSideNote
	case role == report.RoleCause, role == report.RolePast:
		return check.TierMinor
	}
	return check.TierRest
}

func isCordonFinding(f check.Finding) bool { return f.Code == report.NodeCordoned }

func isClosedWindow(f check.Finding) bool { return f.Code == report.BudgetZeroNow }

func isRemovableFinding(f check.Finding) bool { return f.Code == report.ProbablyRemovable }

// isNodeNeededFinding reports whether f says that a node is needed because its pods have nowhere better to run.
func isNodeNeededFinding(f check.Finding) bool { return f.Code.Has(report.Need) }

// isDrainBlocked reports whether a node is cordoned, and has a pod that cannot be evicted.
func isDrainBlocked(findings []check.Finding) bool {
	return slices.ContainsFunc(findings, isCordonFinding) && check.HasTrait(findings, report.BlocksEviction)
}

// rankCordon changes tiers so that, if the node's cordon would be the top finding, a blocker whose fix may free the node ranks before it.
// The cordon stays first while a drain or a controller is working on the node.
func rankCordon(r check.Ranking, tiers []check.Tier) {
	lead := r.Findings[check.Lead(r.Findings, tiers)]
	if !isCordonFinding(lead) || nodes.IsTemporaryCordon(lead) {
		return
	}
	for i, f := range r.Findings {
		if scaledown.BlocksRemoval(f) && !f.Passing && (!r.Tried[i] || fixFreesNode(f)) {
			tiers[i] = check.TierFrees
			return
		}
	}
}

// rankTurnover changes and returns tiers so that a finding of high node turnover ranks before scale-down blockers, but after a critical
// problem. If askedKind is "Node", that node's fault or lasting blocker also comes first, because the node is not among those replaced.
func rankTurnover(r check.Ranking, tiers []check.Tier, askedKind string) []check.Tier {
	i := slices.IndexFunc(r.Findings, func(f check.Finding) bool { return f.Code.Has(report.Churn) })
	if i < 0 {
		return tiers
	}
	// Rank the turnover last, to find the finding that would lead without it.
	tiers[i] = check.TierLast
	if rival := r.Findings[check.Lead(r.Findings, tiers)]; !outranksTurnover(rival, askedKind) {
		tiers[i] = check.TierChurn
	}
	return tiers
}

// outranksTurnover reports whether f is a problem that ranks before high node turnover. A critical problem always does. If askedKind is
// "Node", so does that node's fault or lasting blocker.
func outranksTurnover(f check.Finding, askedKind string) bool {
	_, problem := check.ProblemTier(f)
	aboutAskedNode := askedKind == "Node" && f.Subject.Kind != "NodePool"
	nodeFault := aboutAskedNode && (isLastingBlockerFinding(f) || !scaledown.IsAboutPoolSize(f))
	return problem && (nodeFault || f.Severity == report.Critical)
}

// isLastingBlockerFinding reports whether f is about a blocker that is not transient. That a node is needed does not count as a blocker.
func isLastingBlockerFinding(f check.Finding) bool {
	return scaledown.BlocksRemoval(f) && !isNodeNeededFinding(f) && !f.Passing
}

// rankBlockers changes tiers so that a node's blocker ranks before the finding that the node is needed, unless the blocker's fix frees
// nothing and the node is needed regardless.
func rankBlockers(r check.Ranking, tiers []check.Tier, v *report.NodeVerdict) {
	i := check.Lead(r.Findings, tiers)
	dependsOnConsolidation := scaledown.DependsOnConsolidation(r.Findings)
	if isNodeNeededFinding(r.Findings[i]) {
		// The need leads so far. Look for a blocker that can take its place.
		i = slices.IndexFunc(r.Findings, isLastingBlockerFinding)
		if i < 0 || (!dependsOnConsolidation && !r.Findings[i].Matters()) {
			return
		}
	}
	blocker := r.Findings[i]
	freesNothing := r.Tried[i] && !fixFreesNode(blocker)
	neededRegardless := dependsOnConsolidation && v.Unblocked == report.FateNeeded
	fixIsUseless := freesNothing && neededRegardless && blocker.Code.Has(report.Liftable)
	if need := slices.IndexFunc(r.Findings, isNodeNeededFinding); need >= 0 && fixIsUseless && scaledown.BlocksRemoval(blocker) {
		tiers[need] = check.TierNeeded
	} else {
		tiers[i] = check.TierBlocks
	}
}
