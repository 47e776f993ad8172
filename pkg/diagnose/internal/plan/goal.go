package plan

import (
	"math"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// goal is what one run of the search has to reach. The search's question says for which pools or node.
type goal struct {
	// start is the forecast without a change: now, or once wait has come.
	start *forecast
	wait  moment
	// minSaving is what a step has to save, and maxTier which changes it may make.
	minSaving float64
	maxTier   tier
}

// goals yields the goals to search for, the most desirable first: routine fixes before last resorts, now before later, and a large saving
// before any saving. The caller stops at the first goal for which it finds a plan step.
func (s *search) goals(yield func(goal) bool) {
	anySaving := scaledown.MinSaving(s.start.initialSize())
	if s.node != "" {
		if !yield(goal{start: s.start, minSaving: anySaving, maxTier: lastResort}) {
			return
		}
		for wait := range s.nodeWaitTimes {
			if !yield(goal{start: s.forecastAt(wait), wait: wait, minSaving: anySaving, maxTier: lastResort}) {
				return
			}
		}
		return
	}
	for _, maxTier := range []tier{unusual, lastResort} {
		for _, wait := range append([]moment{{}}, s.nextBlockerExpiries()...) {
			if !wait.at.IsZero() && (s.shouldStop() || !s.sizeUnchangedUntil(wait)) {
				break
			}
			for _, minSaving := range []float64{s.minStepSaving, anySaving} {
				if !yield(goal{start: s.forecastAt(wait), wait: wait, minSaving: minSaving, maxTier: maxTier}) {
					return
				}
			}
		}
	}
}

// sizeUnchangedUntil reports whether the cluster keeps its size until the given time if nothing is changed. If it does not, the plan's
// steps would be credited with a saving that waiting alone brings.
func (s *search) sizeUnchangedUntil(wait moment) bool {
	e := s.effect(s.start, s.forecastAt(wait))
	return e.Known && math.Abs(e.Saving) < s.least
}

// nodeWaitTimes yields the later times at which to retry freeing the target node: when its budget windows and timers stop blocking it, and
// the start time of each pool plan that has to wait.
func (s *search) nodeWaitTimes(yield func(moment) bool) {
	if until := s.candidateFixSets(s.start).waiting[s.node]; !until.IsZero() && !yield(moment{at: until.UTC()}) {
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
	e := s.effect(before, after)
	switch {
	case !e.Known || e.AddsPending:
		return false
	case s.node != "" && after.Removed(s.node) && scaledown.HasDrifted(s.facts, s.node): // whatever its replacement costs
		return true
	case s.node != "" && set.unblocks:
		return e.EndsSmaller() && (after.Removed(s.node) || s.removableAlone(after))
	case s.node != "":
		return after.Removed(s.node) && s.savesEnough(before, after)
	}
	// A saving on other nodes than the target nodes can depend on the order in which the autoscaler acts. It does not justify
	// removing a protection, and if it is small and removes no node, it may only be a different bin packing.
	mustFreeTargetNode := set.removesProtection() || (e.Saving < s.minStepSaving && e.Saves.Nodes == 0)
	return e.Saving >= s.goal.minSaving && (!mustFreeTargetNode || after.removesAny(set.nodes))
}

// savesEnough reports whether the forecast after saves at least the goal's minimum, compared with before. after may be nil.
func (s *search) savesEnough(before, after *forecast) bool {
	e := s.effect(before, after)
	return e.Worthwhile && e.Saving >= s.goal.minSaving
}

// removableAlone reports whether the autoscaler would remove the target node in f if that were its only candidate. The full forecast may
// keep the node because it removes other nodes first.
func (s *search) removableAlone(f *forecast) bool {
	n := s.facts.With(f.world.Overlay).NodeNamed(s.node)
	if n == nil {
		return false
	}
	if m := n.Considered(); m != nil {
		return m.Verdict().Removable()
	}
	v := n.Consolidation()
	if v == nil || len(v.Blockers) > 0 || v.NoBudget {
		return false
	}
	needsEmptyNode := slices.ContainsFunc(v.Moves, func(m placement.Move) bool { // the autoscaler removes an empty node first
		to := s.facts.NodeNamed(m.To.Name())
		return to != nil && to.Empty() && f.Removed(m.To.Name())
	})
	return !needsEmptyNode && (v.Decision == placement.Delete || v.Decision == placement.Replace)
}

func (f *forecast) removesAny(nodes map[string]bool) bool {
	for name := range nodes {
		if f.Removed(name) {
			return true
		}
	}
	return false
}
