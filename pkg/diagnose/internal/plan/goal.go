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
	start *outcome
	wait  moment
	// minSaving is what a step has to save, and maxTier which changes it may make.
	minSaving float64
	maxTier   tier
}

// goals yields what to search for, from the most to the least wanted. The first goal that has a step is the result.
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
			if !wait.at.IsZero() && (s.exhausted() || !s.sizeUnchangedUntil(wait)) {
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

// sizeUnchangedUntil reports whether waiting alone leaves the cluster's size as it is. Otherwise the steps would be credited with that change.
func (s *search) sizeUnchangedUntil(wait moment) bool {
	e := s.effect(s.start, s.forecastAt(wait))
	return e.Known && math.Abs(e.Saving) < s.least
}

// nodeWaitTimes yields the later times at which to try to free the searched node: when its own budget windows and timers end, and when each
// delayed plan of a pool starts.
func (s *search) nodeWaitTimes(yield func(moment) bool) {
	if until := s.movesAt(s.start).waiting[s.node]; !until.IsZero() && !yield(moment{at: until.UTC()}) {
		return
	}
	for r := range s.plans() {
		if len(r.steps) > 0 && !r.goal.wait.at.IsZero() && !yield(r.goal.wait) {
			return
		}
	}
}

// reachesGoal reports whether move m, which led from outcome from to o, frees the searched node or saves enough for a step. o may be nil.
func (s *search) reachesGoal(from *outcome, m *move, o *outcome) bool {
	e := s.effect(from, o)
	switch {
	case !e.Known || e.AddsPending:
		return false
	case s.node != "" && o.Removed(s.node) && scaledown.HasDrifted(s.facts, s.node): // whatever its replacement costs
		return true
	case s.node != "" && m.unblocks:
		return e.EndsSmaller() && (o.Removed(s.node) || s.removableAlone(o))
	case s.node != "":
		return o.Removed(s.node) && s.savesEnough(from, o)
	}
	// A saving on other nodes than the intended ones may hang on the order in which the autoscaler happens to act. That is no reason
	// to give up a protection, and a small one that removes no node may be no more than a shift in the packing.
	needsOwnNode := m.liftsProtection() || e.Saving < s.minStepSaving && e.Saves.Nodes == 0
	return e.Saving >= s.goal.minSaving && (!needsOwnNode || o.removesAny(m.nodes))
}

// savesEnough reports whether o, compared with from, saves at least the goal's minimum. o may be nil.
func (s *search) savesEnough(from, o *outcome) bool {
	e := s.effect(from, o)
	return e.Worthwhile && e.Saving >= s.goal.minSaving
}

// removableAlone reports whether the autoscaler would remove the node as its only candidate. The forecast may take others first.
func (s *search) removableAlone(o *outcome) bool {
	n := s.facts.With(o.world.Overlay).NodeNamed(s.node)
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
	needsEmptyNode := slices.ContainsFunc(v.Moves, func(m placement.Move) bool { // which is removed first
		to := s.facts.NodeNamed(m.To.Name())
		return to != nil && to.Empty() && o.Removed(m.To.Name())
	})
	return !needsEmptyNode && (v.Decision == placement.Delete || v.Decision == placement.Replace)
}

func (o *outcome) removesAny(nodes map[string]bool) bool {
	for name := range nodes {
		if o.Removed(name) {
			return true
		}
	}
	return false
}
