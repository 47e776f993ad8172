package diagnose

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/nodes"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/watch"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The headline answers the command's question, so each question sorts findings into tiers, and [check.Lead] chooses.
// Tiers depend on the findings and on the recorded outcomes of their fixes. They are spaced so that a position in another
// list can be added to one.
const (
	// Tiers of the simulation of a node or a pool.
	tierChurn     check.Tier = iota * maxCandidates // the pool is disrupted too often
	tierFrees                                       // a blocker whose fix frees nodes, as far as is known
	tierShrinks                                     // the autoscaler is about to remove nodes
	tierBlocks                                      // a blocker whose fix frees nothing
	tierRemovable                                   // no blocker is known
	tierNeedEnds                                    // a need that a change removes
	tierWaits                                       // a timer, after which nodes are removed
	tierNeeded                                      // the nodes are needed regardless

	tierUrgent     // what the other problems have to wait for
	tierProblem    // a current warning or critical finding
	tierOver       // such a problem that is over
	tierDecisive   // settles the question, whatever else is noted
	tierCause      // any other cause
	tierPassing    // a state that ends by itself
	tierOpen       // the question was examined and has no definite answer
	tierSideNote   // a warning about something that was not asked
	tierIncomplete // a check of a pod could not run
	tierHealthy
	tierMinor // worth more than no answer
	tierUnknown
	tierRest
	tierLast
)

// maxCandidates is how many blockers of a NodePool are simulated to find the one that leads.
const maxCandidates = 3

func cordoned(f check.Finding) bool  { return f.Code == report.NodeCordoned }
func removable(f check.Finding) bool { return f.Code == report.ProbablyRemovable }
func isNeed(f check.Finding) bool    { return f.Code.Has(report.Need) }

// problemTier is the tier of a warning or critical finding that is a problem of the subject.
func problemTier(f check.Finding) (check.Tier, bool) {
	switch role := f.Plays(); {
	case f.Severity == report.Info:
	case role == report.RoleCause && f.Severity == report.Critical:
		return tierUrgent, true
	case role == report.RoleCause:
		return tierProblem, true
	case role == report.RolePast:
		return tierOver, true
	}
	return 0, false
}

// podTiers answer: what is wrong with this pod? The answer about a healthy one shows its memory.
func podTiers(r check.Ranking, healthy bool) []check.Tier {
	crashing := slices.ContainsFunc(r.Findings, func(f check.Finding) bool {
		current := f.Severity != report.Info && !f.Past
		return current && (f.Code.Has(report.OutranksCPU) || termination.KilledByProbe(f))
	})
	return r.Each(func(f check.Finding) check.Tier {
		group, role := f.Code.Group(), f.Plays()
		switch tier, problem := problemTier(f); {
		case healthy && f.Code.Has(report.AllClear) && group == report.GroupMemory:
			return tierDecisive
		case problem && crashing && group == report.GroupCPU:
			return tierOver // the restart is the harm; SlowedStart decides whose fix applies
		case problem:
			return tier
		case f.Past && f.Code.Role() == report.RoleContext:
			return tierLast // such as the CPUs of a completed init container
		case lifecycle.Waiting(f):
			return tierOver
		case f.Code.Has(report.Decisive) && f.Headline != "":
			return tierDecisive
		case f.Code.Has(report.AllClear) && role == report.RoleUnknown:
			return tierOpen // the all-clear does not hold for the recent past
		case f.Code.Has(report.Minor):
			return tierSideNote
		case role == report.RoleCause && group != report.GroupPlacement:
			return tierCause
		case role == report.RolePast, group == report.GroupEvidence && f.Code.Role() == report.RoleHealthy:
			return tierSideNote
		case group == report.GroupEvidence, role == report.RoleUnknown && f.Severity != report.Info:
			return tierIncomplete
		case role == report.RoleHealthy:
			return tierHealthy
		}
		return tierRest
	})
}

// watchTiers answer: did the fix work? The finding of the watch says so, and without one the pod's problem.
func watchTiers(r check.Ranking) []check.Tier {
	tiers := podTiers(r, false)
	if i := slices.IndexFunc(r.Findings, watch.Owns); i >= 0 {
		tiers[i] = tierFrees
	}
	return tiers
}

// nodeTiers answer: what is wrong with this node, and if nothing is, will its autoscaler remove it? With supposed settings, the
// question is what a restart of the kubelet would do. v is nil unless an autoscaler manages the node.
func nodeTiers(r check.Ranking, v *report.NodeVerdict, supposed bool) []check.Tier {
	inDrain := draining(r.Findings)
	freeable := v != nil && v.Unblocked == report.FateDeleted && slices.ContainsFunc(r.Findings, func(f check.Finding) bool {
		return f.Code.Has(report.Liftable) && f.Subject.Kind == "Node" && f.Plays() == report.RoleCause
	})
	drifted := scaledown.Drifted(r.Findings)
	settingsAccepted := supposed && r.Findings[0].Severity == report.Info
	beingRemoved := inDrain || freeable || slices.ContainsFunc(r.Findings, removable)
	tiers := r.Each(func(f check.Finding) check.Tier {
		scaleDown, role := f.Code.Group() == report.GroupShrinking, f.Plays()
		switch tier, problem := problemTier(f); {
		case settingsAccepted && f.Code.Has(report.Decisive) && f.Code.Group() == report.GroupAdmission:
			return tierUrgent
		case cordoned(f) && beingRemoved:
			return tierOpen // the user knows of the cordon, and needs to know what blocks the removal
		case f.Code.Has(report.Churn):
			return tierLast // see weighChurn
		case problem && (!scaleDown || tier == tierUrgent):
			return tier
		case inDrain && f.Code.Has(report.BlocksEviction):
			return tierOver
		case removable(f):
			return tierDecisive + 1 // not while it is rebooting
		case scaleDown && f.Code.Has(report.Decisive):
			return tierDecisive
		case role == report.RoleCause && f.Code.Has(report.Minor):
			return tierMinor
		case drifted && f.Severity == report.Info && f.Code.Has(report.ConsolidationOnly):
			return tierOpen // a drifted node does not wait for consolidation
		case f.Passing && !f.Code.Has(report.Forced): // nothing holds a node that is already leaving
			return tierPassing
		case scaleDown && role == report.RoleCause:
			return tierCause
		case scaleDown && role == report.RoleUnknown:
			return tierOpen
		case f.Code.Has(report.Coverage) && f.Code.Role() == report.RoleHealthy:
			return tierHealthy
		case role == report.RoleUnknown:
			return tierUnknown
		case f.Severity != report.Info:
			return tierSideNote
		case role == report.RoleCause, role == report.RolePast:
			return tierMinor
		}
		return tierRest
	})
	if v != nil {
		weighCordon(r, tiers)
	}
	if v != nil && v.Verdict == report.FateBlocked {
		weighBlockers(r, tiers, v)
	}
	return weighChurn(r, tiers, "Node")
}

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
			tiers[i] = tierFrees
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
	tiers[i] = tierLast
	f := r.Findings[check.Lead(r.Findings, tiers)]
	_, problem := problemTier(f)
	lastingBlocker := scaledown.Blocks(f) && !isNeed(f) && !f.Passing
	aboutAskedNode := asked == "Node" && f.Subject.Kind != "NodePool"
	nodeFault := aboutAskedNode && (lastingBlocker || !scaledown.AboutSize(f))
	if outranksChurn := problem && (nodeFault || f.Severity == report.Critical); !outranksChurn {
		tiers[i] = tierChurn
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
		tiers[need] = tierNeeded
	} else {
		tiers[i] = tierBlocks
	}
}

// poolTiers answer: what keeps this pool from scaling down?
func poolTiers(r check.Ranking, kind report.Kind, about report.Subject, pool scaledown.PoolFindings) []check.Tier {
	tiers := faultTiers(r, kind)
	if asksSize(r.Findings, kind, pool) {
		weighPool(r, tiers, about, pool)
	}
	return tiers
}

// faultTiers rank the findings of a pool without a simulation. For a budget report, mistakes in the budgets count too.
func faultTiers(r check.Ranking, kind report.Kind) []check.Tier {
	open := slices.ContainsFunc(r.Findings, func(f check.Finding) bool { return f.Code.Role() == report.RoleHealthy })
	tiers := r.Each(func(f check.Finding) check.Tier {
		if kind == report.BudgetReport && f.Code.Has(report.Decisive) {
			return tierProblem - 1 // what happened inside a window is why people ask
		}
		if tier, ok := problemTier(f); ok {
			return tier
		}
		switch role := f.Plays(); {
		case f.Severity != report.Info && kind == report.BudgetReport:
			return tierProblem
		case open && f.Code.Has(report.PoolWide):
			return tierMinor // it blocks nothing that a node is waiting for
		case f.Passing:
			return tierPassing
		case role == report.RoleCause:
			return tierCause
		case role == report.RoleUnknown:
			return tierOpen
		case f.Severity != report.Info:
			return tierSideNote
		case role == report.RoleHealthy:
			return tierHealthy
		}
		return tierRest
	})
	return weighChurn(r, tiers, "NodePool")
}

// asksSize reports whether the answer about a pool is about its size, because no fault of the pool comes first.
func asksSize(findings []check.Finding, kind report.Kind, pool scaledown.PoolFindings) bool {
	if pool.Summary == nil || slices.ContainsFunc(findings, scaledown.StopsScaleDown) {
		return false
	}
	lead := findings[check.Lead(findings, faultTiers(check.Ranking{Findings: findings}, kind))]
	return lead.Passing || scaledown.AboutSize(lead)
}

// weighPool puts first the finding with the first step of the pool's plan, or without a plan the blocker of the most nodes whose fix
// frees any. That is unless the autoscaler is about to remove more nodes than that, or every node is needed.
func weighPool(r check.Ranking, tiers []check.Tier, about report.Subject, pool scaledown.PoolFindings) {
	shrinks := 0
	if i := slices.IndexFunc(r.Findings, removable); i >= 0 {
		if tiers[i] = tierRemovable; pool.Summary.Settled != nil {
			shrinks = pool.Summary.Now.Nodes - pool.Summary.Settled.Nodes
		}
		if shrinks > 0 {
			tiers[i] = tierShrinks
		}
	}
	if i := slices.IndexFunc(r.Findings, hasPlanStep); i >= 0 {
		if tiers[i] = tierFrees; outweighed(r.Findings[i], len(check.ShownCheck(r.Findings[i]).Frees)+1, shrinks) {
			tiers[i] = tierBlocks
		}
		return
	}
	if i := slices.IndexFunc(r.Findings, func(f check.Finding) bool { return scaledown.DriftReplaces(pool.Summary, f) }); i >= 0 {
		tiers[i] = min(tiers[i], tierWaits)
	}
	lasting := false // an earlier blocker stays
	blocking := weighPassing(r, tiers, pool.Blocking)
	for position, b := range blocking[:min(len(blocking), maxCandidates)] {
		i := findingOf(r.Findings, b)
		if i < 0 || outweighed(r.Findings[i], b.Nodes, shrinks) {
			continue
		}
		if b.Freeable == 0 && r.Findings[i].Subject != about {
			continue // only a setting of the whole NodePool can free nodes that are each needed
		}
		c := check.ShownCheck(r.Findings[i])
		futile := c != nil && c.Reason == scaledown.ReasonFreesNothing
		outlasted := lasting && b.Code == report.ConsolidateAfterRunning // waiting does not help while the other blocker stays
		switch {
		case !r.Tried[i], frees(r.Findings[i]), !futile && b.Freeable > 0 && !outlasted:
			tiers[i] = min(tiers[i], tierFrees+check.Tier(position))
		case b.Freeable > 0, !futile:
			tiers[i], lasting = min(tiers[i], tierBlocks+check.Tier(position)), true
		}
	}
	if need := slices.IndexFunc(r.Findings, isNeed); need >= 0 && scaledown.NeededNodes(pool.Summary) > 0 {
		tiers[need] = min(tiers[need], tierNeeded)
		i := slices.IndexFunc(r.Findings, func(f check.Finding) bool {
			return isNeed(f) && slices.ContainsFunc(f.Remedies[:min(1, len(f.Remedies))], func(fix check.Remedy) bool { return scaledown.Simulable(f, fix) })
		})
		if i >= 0 && (!r.Tried[i] || frees(r.Findings[i])) {
			tiers[i] = min(tiers[i], tierNeedEnds)
		}
	}
}

// outweighed reports whether the removal that the autoscaler is about to make matters more than a blocker of some nodes. That
// removal is over in minutes, so it never outweighs a warning.
func outweighed(blocker check.Finding, nodes, shrinks int) bool {
	return blocker.Severity == report.Info && nodes <= shrinks
}

// weighPassing returns the blockers that last. A passing one that alone keeps some node comes before the nodes that are needed anyway.
func weighPassing(r check.Ranking, tiers []check.Tier, all []scaledown.Blocking) (lasting []scaledown.Blocking) {
	for _, b := range all {
		switch i := findingOf(r.Findings, b); {
		case i < 0 || !r.Findings[i].Passing:
			lasting = append(lasting, b)
		case b.Freeable > 0 && b.Code.Has(report.Liftable):
			tiers[i] = min(tiers[i], tierWaits)
		}
	}
	return lasting
}

// findingOf is the finding that is closest to a blocker; -1 without any.
func findingOf(findings []check.Finding, b scaledown.Blocking) int {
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

// placementTiers answer: who holds this node's CPUs, and is anything wrong with that?
func placementTiers(r check.Ranking) []check.Tier {
	return r.Each(func(f check.Finding) check.Tier {
		switch {
		case f.Severity != report.Info:
			return tierProblem
		case f.Code.Has(report.Decisive):
			return tierDecisive
		}
		return tierRest
	})
}
