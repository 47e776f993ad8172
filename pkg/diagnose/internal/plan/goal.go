package plan

import (
	"math"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// goal is what one run of the search has to reach. The search's question says for which pools or node.
type goal struct {
	// before is the forecast without any change: after the running timers, or at the end of the wait.
	before *forecast
	wait   blockerExpiry
	// minSaving is what a step has to save, and maxTier which changes it may make.
	minSaving float64
	maxTier   tier
}

// goals yields the goals to search for, the most desirable first: routine fixes before last resorts, now before a later budget window, and a
// large saving before any saving. The caller stops at the first goal for which it finds a plan step.
func (s *search) goals(yield func(goal) bool) {
	anySaving := scaledown.MinSaving(s.baseline.initialSize())
	if s.node != "" {
		s.yieldNodeGoals(anySaving, yield)
		return
	}
	for _, maxTier := range []tier{unusual, lastResort} {
		noWait := blockerExpiry{}
		for _, wait := range append([]blockerExpiry{noWait}, s.baseline.nextBlockerExpiries()...) {
			if !wait.at.IsZero() && (s.shouldStop() || !s.sizeUnchangedUntil(wait)) {
				break
			}
			for _, minSaving := range []float64{s.minStepSaving, anySaving} {
				if !yield(goal{before: s.forecastAt(wait), wait: wait, minSaving: minSaving, maxTier: maxTier}) {
					return
				}
			}
		}
	}
}

// yieldNodeGoals yields the goals of a search for one node: to free it now, and then at each later time that is worth a retry.
func (s *search) yieldNodeGoals(anySaving float64, yield func(goal) bool) {
	if !yield(goal{before: s.baseline, minSaving: anySaving, maxTier: lastResort}) {
		return
	}
	for wait := range s.nodeWaitTimes {
		if !yield(goal{before: s.forecastAt(wait), wait: wait, minSaving: anySaving, maxTier: lastResort}) {
			return
		}
	}
}

// sizeUnchangedUntil reports whether the cluster keeps its size until the given time if nothing is changed. If it does not, the plan's
// steps would be credited with a saving that waiting alone brings.
func (s *search) sizeUnchangedUntil(wait blockerExpiry) bool {
	e := s.effect(s.baseline, s.forecastAt(wait))
	return e.Known && math.Abs(e.Saving) < s.minDifference
}

// nodeWaitTimes yields the later times at which to retry freeing the target node: when budget windows and annotations stop blocking it, and
// the start time of each pool plan that has to wait.
func (s *search) nodeWaitTimes(yield func(blockerExpiry) bool) {
	if until := s.candidateFixSets(s.baseline).waiting[s.node]; !until.IsZero() && !yield(blockerExpiry{at: until.UTC()}) {
		return
	}
	for r := range s.poolPlans() {
		if len(r.steps) > 0 && !r.goal.wait.at.IsZero() && !yield(r.goal.wait) {
			return
		}
	}
}

// reachesGoal reports whether applying the fixes in set frees the target node or, for pools, saves enough for a plan step. before and after
// are the forecasts without and with set. after may be nil.
func (s *search) reachesGoal(before *forecast, set *fixSet, after *forecast) bool {
	effect := s.effect(before, after)
	if !effect.Known || effect.AddsPending {
		return false
	}
	if s.node != "" {
		return s.freesTargetNode(before, set, after, effect)
	}
	// A saving on other nodes than the target nodes can depend on the order in which the autoscaler acts. It does not justify
	// removing a protection, and if it is small and removes no node, it may only be a different bin packing.
	mustFreeTargetNode := set.removesProtection() || (effect.Saving < s.minStepSaving && effect.Saves.Nodes == 0)
	return effect.Saving >= s.goal.minSaving && s.helpsAskedPools(effect) && (!mustFreeTargetNode || after.removesAny(set.targetNodes))
}

// freesTargetNode reports whether a fix set reaches the goal of a search for one node. effect is the difference between the forecasts
// before and after it.
func (s *search) freesTargetNode(before *forecast, set *fixSet, after *forecast, effect scaledown.Effect) bool {
	switch {
	case after.Removed(s.node) && scaledown.HasDrifted(s.cluster, s.node): // a drifted node is replaced whatever its replacement costs
		return true
	case set.onlyUnblocks: // it is enough that the node becomes removable, even if the autoscaler picks another one first
		return effect.EndsSmaller() && (after.Removed(s.node) || s.removableAlone(after, s.node))
	}
	return after.Removed(s.node) && s.savesEnough(before, after)
}

// savesEnough reports whether the forecast after saves at least the goal's minimum, compared with before. after may be nil.
func (s *search) savesEnough(before, after *forecast) bool {
	e := s.effect(before, after)
	return e.Worthwhile && e.Saving >= s.goal.minSaving && s.helpsAskedPools(e)
}

// helpsAskedPools reports whether one of the pools that the search is limited to gains. A setting of the cluster may help only others.
func (s *search) helpsAskedPools(effect scaledown.Effect) bool {
	return len(s.pools) == 0 || effect.Helps(s.cluster, s.pools)
}

// removableAlone reports whether the autoscaler would remove a node in f if that were its only candidate. The full forecast may
// keep the node because it removes other nodes first.
func (p *Planner) removableAlone(f *forecast, name string) bool {
	edited := f.cluster.Overlay
	edited.Known.Now = f.Until
	node := p.cluster.With(edited).NodeNamed(name)
	if node == nil {
		return false
	}
	if groupNode := node.Considered(); groupNode != nil { // Cluster Autoscaler manages the node
		return groupNode.Verdict().Removable()
	}
	verdict := node.Consolidation()
	if verdict == nil || len(verdict.Blockers) > 0 || verdict.NoBudget {
		return false
	}
	needsEmptyNode := slices.ContainsFunc(verdict.Moves, func(move placement.Move) bool { // the autoscaler removes an empty node first
		to := p.cluster.NodeNamed(move.To.Name())
		return to != nil && to.Empty() && f.Removed(move.To.Name())
	})
	return !needsEmptyNode && (verdict.Decision == placement.Delete || verdict.Decision == placement.Replace)
}

func (f *forecast) removesAny(nodes map[string]bool) bool {
	for name := range nodes {
		if f.Removed(name) {
			return true
		}
	}
	return false
}
