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
	anySaving := scaledown.AnySaving(s.start.now())
	if s.node != "" {
		if !yield(goal{start: s.start, minSaving: anySaving, maxTier: lastResort}) {
			return
		}
		for wait := range s.waitsOfNode {
			if !yield(goal{start: s.future(wait), wait: wait, minSaving: anySaving, maxTier: lastResort}) {
				return
			}
		}
		return
	}
	for _, maxTier := range []tier{unusual, lastResort} {
		for _, wait := range append([]moment{{}}, s.laterMoments()...) {
			if !wait.at.IsZero() && (s.exhausted() || !s.staysUntil(wait)) {
				break
			}
			for _, minSaving := range []float64{s.minStepSaving, anySaving} {
				if !yield(goal{start: s.future(wait), wait: wait, minSaving: minSaving, maxTier: maxTier}) {
					return
				}
			}
		}
	}
}

// staysUntil reports whether waiting alone leaves the cluster's size as it is. Otherwise the steps would be credited with that change.
func (s *search) staysUntil(wait moment) bool {
	e := s.effect(s.start, s.future(wait))
	return e.Known && math.Abs(e.Saving) < s.least
}

// waitsOfNode yields when the node's own windows and timers have ended, and when the plans start that wait.
func (s *search) waitsOfNode(yield func(moment) bool) {
	if until := s.movesAt(s.start).waiting[s.node]; !until.IsZero() && !yield(moment{at: until.UTC()}) {
		return
	}
	for r := range s.plans() {
		if len(r.steps) > 0 && !r.goal.wait.at.IsZero() && !yield(r.goal.wait) {
			return
		}
	}
}

// reaches reports whether a move, which led from one outcome to another, is a step toward the goal. o may be nil.
func (s *search) reaches(from *outcome, m *move, o *outcome) bool {
	e := s.effect(from, o)
	switch {
	case !e.Known || e.AddsPending:
		return false
	case s.node != "" && o.Removed(s.node) && scaledown.HasDrifted(s.facts, s.node): // whatever its replacement costs
		return true
	case s.node != "" && m.unblocks:
		return e.EndsSmaller() && (o.Removed(s.node) || s.removableAlone(o))
	case s.node != "":
		return o.Removed(s.node) && s.saves(from, o)
	}
	// A saving on other nodes than the intended ones may hang on the order in which the autoscaler happens to act. That is no reason
	// to give up a protection, and a small one that removes no node may be no more than a shift in the packing.
	needsOwnNode := m.liftsProtection() || e.Saving < s.minStepSaving && e.Saves.Nodes == 0
	return e.Saving >= s.goal.minSaving && (!needsOwnNode || o.removesAny(m.nodes))
}

// saves reports whether an outcome, which may be nil, saves enough for a step.
func (s *search) saves(from, o *outcome) bool {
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
