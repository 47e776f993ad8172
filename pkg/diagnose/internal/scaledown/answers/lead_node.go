package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/nodes"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NodeTiers answer: what is wrong with this node, and if nothing is, will its autoscaler remove it? With supposed settings, the
// question is what a restart of the kubelet would do. v is nil unless an autoscaler manages the node.
func NodeTiers(r check.Ranking, v *report.NodeVerdict, supposed bool) []check.Tier {
	inDrain := draining(r.Findings)
	freeable := v != nil && v.Unblocked == report.FateDeleted && slices.ContainsFunc(r.Findings, func(f check.Finding) bool {
		return f.Code.Has(report.Liftable) && f.Subject.Kind == "Node" && f.Plays() == report.RoleCause
	})
	drifted := scaledown.Drifted(r.Findings)
	settingsAccepted := supposed && r.Findings[0].Severity == report.Info
	beingRemoved := inDrain || freeable || slices.ContainsFunc(r.Findings, removable)
	tiers := r.Each(func(f check.Finding) check.Tier {
		scaleDown, role := f.Code.Group() == report.GroupShrinking, f.Plays()
		switch tier, problem := check.ProblemTier(f); {
		case settingsAccepted && f.Code.Has(report.Decisive) && f.Code.Group() == report.GroupAdmission:
			return check.TierUrgent
		case cordoned(f) && beingRemoved:
			return check.TierOpen // the user knows of the cordon, and needs to know what blocks the removal
		case f.Code.Has(report.Churn):
			return check.TierLast // see weighChurn
		case problem && (!scaleDown || tier == check.TierUrgent):
			return tier
		case inDrain && f.Code.Has(report.BlocksEviction):
			return check.TierOver
		case removable(f):
			return check.TierDecisive + 1 // not while it is rebooting
		case scaleDown && f.Code.Has(report.Decisive):
			return check.TierDecisive
		case role == report.RoleCause && f.Code.Has(report.Minor):
			return check.TierMinor
		case drifted && f.Severity == report.Info && f.Code.Has(report.ConsolidationOnly):
			return check.TierOpen // a drifted node does not wait for consolidation
		case f.Passing && !f.Code.Has(report.Forced): // nothing holds a node that is already leaving
			return check.TierPassing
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
	})
	if v != nil {
		weighCordon(r, tiers)
	}
	if v != nil && v.Verdict == report.FateBlocked {
		weighBlockers(r, tiers, v)
	}
	if i := slices.IndexFunc(r.Findings, hasStep); i >= 0 {
		tiers[i] = check.TierFrees
	}
	return weighChurn(r, tiers, "Node")
}

func cordoned(f check.Finding) bool { return f.Code == report.NodeCordoned }

func removable(f check.Finding) bool { return f.Code == report.ProbablyRemovable }

func isNeed(f check.Finding) bool { return f.Code.Has(report.Need) }

// draining reports whether a node is cordoned, and has a pod that cannot be evicted.
func draining(findings []check.Finding) bool {
	return slices.ContainsFunc(findings, cordoned) && check.HasTrait(findings, report.BlocksEviction)
}

// weighCordon puts a blocker before the cordon if its fix frees the node. A cordon stays first while a drain or a controller is at work.
func weighCordon(r check.Ranking, tiers []check.Tier) {
	lead := r.Findings[check.Lead(r.Findings, tiers)]
	if !cordoned(lead) || nodes.CordonEnds(lead) {
		return
	}
	for i, f := range r.Findings {
		if scaledown.Blocks(f) && !f.Passing && (!r.Tried[i] || frees(f)) {
			tiers[i] = check.TierFrees
			return
		}
	}
}

// weighChurn puts high turnover before all that keeps nodes, and after a critical problem. A fault or a lasting blocker of the node that
// was asked about also comes first: that node is not among those that are replaced.
func weighChurn(r check.Ranking, tiers []check.Tier, asked string) []check.Tier {
	i := slices.IndexFunc(r.Findings, func(f check.Finding) bool { return f.Code.Has(report.Churn) })
	if i < 0 {
		return tiers
	}
	tiers[i] = check.TierLast
	f := r.Findings[check.Lead(r.Findings, tiers)]
	_, problem := check.ProblemTier(f)
	lastingBlocker := scaledown.Blocks(f) && !isNeed(f) && !f.Passing
	aboutAskedNode := asked == "Node" && f.Subject.Kind != "NodePool"
	nodeFault := aboutAskedNode && (lastingBlocker || !scaledown.AboutSize(f))
	if outranksChurn := problem && (nodeFault || f.Severity == report.Critical); !outranksChurn {
		tiers[i] = check.TierChurn
	}
	return tiers
}

// weighBlockers puts a blocker before the need of a blocked node, unless its fix frees nothing and the node is needed regardless.
func weighBlockers(r check.Ranking, tiers []check.Tier, v *report.NodeVerdict) {
	i, consolidates := check.Lead(r.Findings, tiers), scaledown.Consolidates(r.Findings)
	if isNeed(r.Findings[i]) {
		i = slices.IndexFunc(r.Findings, func(f check.Finding) bool { return scaledown.Blocks(f) && !isNeed(f) && !f.Passing })
		if i < 0 || (!consolidates && r.Findings[i].Severity == report.Info) {
			return
		}
	}
	blocker := r.Findings[i]
	freesNothing := r.Tried[i] && !frees(blocker)
	neededRegardless := consolidates && v.Unblocked == report.FateNeeded
	futile := freesNothing && neededRegardless && blocker.Code.Has(report.Liftable)
	if need := slices.IndexFunc(r.Findings, isNeed); need >= 0 && futile && scaledown.Blocks(blocker) {
		tiers[need] = check.TierNeeded
	} else {
		tiers[i] = check.TierBlocks
	}
}
