package check

import (
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The headline answers the command's question, so each question sorts findings into tiers, and [Lead] chooses.
// Tiers depend on the findings and on the recorded outcomes of their fixes. They are spaced so that a position in another
// list can be added to one.
const (
	// Tiers of the simulation of a node or a pool.
	TierChurn     Tier = iota * TierSpacing // the pool is disrupted too often
	TierFrees                               // a blocker whose fix frees nodes, as far as is known
	TierMoves                               // the autoscaler is removing or replacing nodes
	TierShrinks                             // the autoscaler is about to remove nodes
	TierBlocks                              // a blocker whose fix frees nothing
	TierRemovable                           // no blocker is known
	TierNeedEnds                            // a need that a change removes
	TierWaits                               // a timer, after which nodes are removed
	TierNeeded                              // the nodes are needed regardless

	TierUrgent     // what the other problems have to wait for
	TierProblem    // a current warning or critical finding
	TierComing     // such a problem that has not done harm yet
	TierOver       // such a problem that is over
	TierDecisive   // settles the question, whatever else is noted
	TierCause      // any other cause
	TierPassing    // a state that ends by itself
	TierOpen       // the question was examined and has no definite answer
	TierSideNote   // a warning about something that was not asked
	TierIncomplete // a check of a pod could not run
	TierHealthy
	TierMinor // worth more than no answer
	TierUnknown
	TierRest
	TierLast
)

// ProblemTier returns the priority of a warning or critical finding about a current or past problem. It returns false for any other
// finding.
func ProblemTier(f Finding) (Tier, bool) {
	switch role := f.Plays(); {
	case f.Severity == report.Info:
		return 0, false
	case role == report.RoleCause && f.Severity == report.Critical:
		return TierUrgent, true
	case role == report.RoleCause:
		return TierProblem, true
	case role == report.RolePast:
		return TierOver, true
	}
	return 0, false
}

// TierSpacing is the number of positions that fit between two tiers.
const TierSpacing = 3
