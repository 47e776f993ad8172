package diagnose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// podTiers returns a priority tier for each finding, by how well it explains what is wrong with a pod. The finding with the lowest tier
// becomes the answer. If the pod is healthy, the finding that its memory is fine has priority.
func podTiers(r check.Ranking, healthy bool) []check.Tier {
	crashing := slices.ContainsFunc(r.Findings, func(f check.Finding) bool {
		current := f.Severity != report.Info && !f.Past && f.Phase.Rank() == 0
		return current && (f.Code.Has(report.OutranksCPU) || termination.KilledByProbe(f))
	})
	backsOff := check.Has(r.Findings, report.CrashLoopBackOff)
	return r.MapTiers(func(f check.Finding) check.Tier {
		group := f.Code.Group()
		role := f.Plays()
		tier, problem := check.ProblemTier(f)
		switch { // the first case that matches decides
		case healthy && f.Code.Has(report.AllClear) && group == report.GroupMemory:
			return check.TierDecisive
		case problem && crashing && group == report.GroupCPU:
			return check.TierOver // restarts outrank CPU problems; SlowedStart decides which fix applies
		case problem:
			return laterByPhase(tier, f)
		case f.OfWorkload && role == report.RoleCause && backsOff:
			return check.TierPassing // a routine removal is over, and the crash loop is not
		case f.OfWorkload && role == report.RoleCause && !healthy:
			return check.TierOver + 1 // an unusual removal matters even if the current pods look fine
		case f.Past && f.Code.Role() == report.RoleContext:
			return check.TierLast // such as the CPUs of a completed init container
		case lifecycle.Waiting(f):
			return check.TierOver
		case f.Code.Has(report.Decisive) && f.Headline != "":
			return check.TierDecisive
		case f.Code.Has(report.AllClear) && role == report.RoleUnknown:
			return check.TierOpen // the pod is healthy now, but may not have been recently
		case f.Code.Has(report.Minor):
			return check.TierSideNote
		case role == report.RoleCause && group != report.GroupPlacement:
			return check.TierCause
		case role == report.RolePast, group == report.GroupEvidence && f.Code.Role() == report.RoleHealthy:
			return check.TierSideNote
		case group == report.GroupEvidence, role == report.RoleUnknown && f.Severity != report.Info:
			return check.TierIncomplete
		case role == report.RoleHealthy:
			return check.TierHealthy
		}
		return check.TierRest
	})
}

// raiseRemovals raises the priority of the findings about pods that were removed from a node, and returns the updated tiers. They then rank
// behind the node's faults and scale-down blockers, but ahead of the finding that the node is healthy.
func raiseRemovals(r check.Ranking, tiers []check.Tier) []check.Tier {
	for i, f := range r.Findings {
		if len(f.Removals) > 0 {
			tiers[i] = min(tiers[i], check.TierSideNote)
		}
	}
	return tiers
}

// watchTiers returns the priorities of podTiers for the verify command: the finding that says whether the fix worked, if any, comes first.
func watchTiers(r check.Ranking) []check.Tier {
	tiers := podTiers(r, false)
	if i := slices.IndexFunc(r.Findings, verify.IsVerdictFinding); i >= 0 {
		tiers[i] = check.TierFrees
	}
	return tiers
}

// placementTiers returns a priority for each finding of a placement report: problems first, then findings that show how CPUs are assigned.
func placementTiers(r check.Ranking) []check.Tier {
	return r.MapTiers(func(f check.Finding) check.Tier {
		switch {
		case f.Severity != report.Info:
			return check.TierProblem
		case f.Code.Has(report.Decisive):
			return check.TierDecisive
		}
		return check.TierRest
	})
}
