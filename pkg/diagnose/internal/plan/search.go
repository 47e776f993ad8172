package plan

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// search answers one question. It chooses steps greedily: the lowest level first, and within it the largest saving for each change.
type search struct {
	*Planner
	// pools limit the search, and none is all. node is set instead if the question is about one.
	pools []string
	node  string
	brief bool
	goal  goal

	demands demands
	// sizings are of the workloads with idle requests. oversized are those with a fix, the largest first; oversizedOn by their nodes.
	sizings     map[change.Object]*rightsizing
	oversized   []*rightsizing
	oversizedOn map[string][]*rightsizing

	movers map[*outcome]*moveCollector
	joined map[*move][]*move
	// failed has the saving of each move that was tried and is no step, so that only a goal which asks for less tries it again.
	failed map[attemptKey]float64
	// triedBefore are the keys of the moves that were tried before the last step.
	triedBefore map[string]bool
	// doubts are those of the moves that were tried, each kind once: one may have saved more than was simulated.
	doubts []placement.Doubt

	// limit is the effort at which the search stops, and bounded says that it or a simulation has.
	limit   int
	bounded bool
}

// attemptKey identifies a move that was tried from an outcome.
type attemptKey struct {
	from *outcome
	key  string
}

// step is fixes and where they lead, after the steps before.
type step struct {
	fixes []*proposal
	*outcome
}

// result is a finished search. Without steps, its goal is the first one.
type result struct {
	*search
	steps []step
}

func (p *Planner) newSearch(q question, limit int) *search {
	s := &search{Planner: p, node: q.node, brief: q.brief, goal: goal{start: p.start}, limit: limit, bounded: p.start.Bounded,
		movers: map[*outcome]*moveCollector{}, joined: map[*move][]*move{}, failed: map[attemptKey]float64{}}
	if q.pools != "" {
		s.pools = strings.Split(q.pools, "\n")
	}
	return s
}

// includesPool reports whether the search may propose fixes for a pool. It excludes pools with high turnover, because every step adds
// evictions.
func (s *search) includesPool(pool string) bool {
	return (len(s.pools) == 0 || slices.Contains(s.pools, pool)) && !scaledown.Churns(s.facts, pool)
}

// includesNode reports whether the search makes moves for a node of a pool.
func (s *search) includesNode(pool string, n *disruption.Node) bool {
	return (s.node == "" || s.node == n.Name()) && s.includesPool(pool)
}

// exhausted reports whether the search has used up its effort or was cancelled. In the first case it marks the search as bounded.
func (s *search) exhausted() bool {
	s.bounded = s.bounded || s.effort.Spent > s.limit
	return s.effort.Spent > s.limit || s.err != nil
}

// solve runs the search for one goal after the other, until one has a step.
func (s *search) solve() *result {
	if !s.start.complete() || s.node != "" && !s.mayFreeNode() {
		return &result{search: s}
	}
	if s.node == "" {
		s.findOversized()
	}
	for s.goal = range s.goals {
		if s.node != "" && s.goal.start.Removed(s.node) { // waiting is enough
			return &result{search: s}
		}
		if steps := s.findSteps(); len(steps) > 0 {
			return &result{s, steps}
		}
	}
	s.goal = goal{start: s.start, minSaving: s.minStepSaving}
	return &result{search: s}
}

// mayFreeNode reports whether a fix for the searched node is worth looking for. It is not if the node is removed anyway, has no pool, or
// its pool must not get more evictions.
func (s *search) mayFreeNode() bool {
	pool := scaledown.PoolOf(s.facts, s.node)
	return pool != "" && s.includesPool(pool) && !s.start.Removed(s.node)
}

// findSteps greedily chooses steps toward the current goal. A search for one node returns at most one step.
func (s *search) findSteps() (steps []step) {
	s.triedBefore = map[string]bool{}
	for at := s.goal.start; at.complete() && !s.exhausted(); {
		m, after := s.nextMove(at, len(steps))
		if m == nil {
			break
		}
		if s.node != "" {
			return []step{s.minimalStep(m, after)}
		}
		steps, at = append(steps, step{m.fixes, after}), after
	}
	return s.simplifySteps(steps)
}

// nextMove returns the best move, with its outcome, from the first round of candidates in which one reaches the goal. It returns nil if
// none does.
func (s *search) nextMove(at *outcome, taken int) (*move, *outcome) {
	var tried []*move
	for moves := range s.rounds(at, taken) {
		if s.brief && taken > 0 && slices.ContainsFunc(moves, func(m *move) bool { return m.divisible }) {
			break
		}
		best, after := s.bestMove(at, moves)
		if tried = append(tried, moves...); best == nil && !s.exhausted() {
			continue
		}
		for _, m := range tried {
			_, failed := s.failed[attemptKey{at, m.key}]
			for _, part := range append(m.parts, m) {
				s.triedBefore[part.key] = s.triedBefore[part.key] || failed || len(m.parts) > 0
			}
		}
		return best, after
	}
	return nil, nil
}

// bestMove simulates the moves and returns the one that saves the most per change. For a node it returns the first that frees it, which has
// the fewest changes.
func (s *search) bestMove(from *outcome, moves []*move) (best *move, after *outcome) {
	var most float64
	for _, m := range moves {
		cannotWin := best != nil && (s.node != "" || m.worth/m.changeCount() <= most)
		if cannotWin || s.exhausted() {
			break
		}
		if m, o := s.tryMove(from, m); m != nil && (best == nil || s.saving(from, o)/m.changeCount() > most) {
			best, after, most = m, o, s.saving(from, o)/m.changeCount()
		}
	}
	return best, after
}

// tryMove simulates a move and returns it with its outcome, or nil if it does not reach the goal. A divisible move is reduced to the fixes
// that are needed.
func (s *search) tryMove(from *outcome, m *move) (*move, *outcome) {
	key := attemptKey{from, m.key}
	if saving, failed := s.failed[key]; failed && saving < s.goal.minSaving {
		return nil, nil
	}
	part := *m
	o := s.simulateFixes(from, m.fixes)
	if o == nil && m.divisible {
		part.fixes = applicableFixes(from.world, m.fixes)
		o = s.simulateFixes(from, part.fixes)
	}
	if o != nil {
		s.addDoubts(o.Doubts)
	}
	if !s.reachesGoal(from, m, o) {
		if s.failed[key] = s.saving(from, o); s.failed[key] >= s.goal.minSaving {
			s.failed[key] = 0 // it did not fail for its saving
		}
		return nil, nil
	}
	if m.divisible {
		part.fixes, o = s.shortestPrefix(from, part.fixes, o)
		part.fixes, o = s.dropUnusedFixes(from, &part, o)
	}
	return &part, o
}

// simulateFixes applies the fixes to an outcome's cluster and returns the new forecast, or nil if they cannot be applied.
func (s *search) simulateFixes(from *outcome, fixes []*proposal) *outcome {
	w, steps, ok := applyFixes(from.world, fixes)
	if !ok {
		return nil
	}
	o := s.newOutcome(w, scaledown.Forecast(&w.Overlay, from.Settlement, s.effort))
	o.steps, s.bounded = steps, s.bounded || o.Bounded
	return o
}

// applyFixes returns w after the fixes, and their steps. It applies exactly the edits that the plan prints. ok is false if one cannot be
// applied.
func applyFixes(w world, fixes []*proposal) (_ world, all change.Steps, ok bool) {
	var edits []change.Edit
	for i, f := range fixes {
		steps := f.steps(&w)
		if len(steps) == 0 {
			return w, nil, false
		}
		ofPool := false
		for _, step := range steps {
			for i, e := range step.Edits {
				if e.Kind == "NodePool" {
					step.Edits[i], _ = e.Resolved(w.Cluster.Pools[e.Name].Raw) // with fails the same way
					ofPool = true
				}
			}
		}
		// Only the steps for a NodePool depend on earlier ones. The others share a pass over the pods.
		if all, edits = append(all, steps...), append(edits, steps.Edits()...); ofPool || i == len(fixes)-1 {
			var err error
			if w, err = w.withEdits(edits); err != nil {
				return w, nil, false
			}
			edits = nil
		}
	}
	return w, all, true
}

// applicableFixes returns the fixes without those that conflict with an earlier one.
func applicableFixes(w world, fixes []*proposal) (out []*proposal) {
	for _, f := range fixes {
		if next, _, ok := applyFixes(w, []*proposal{f}); ok {
			w, out = next, append(out, f)
		}
	}
	return out
}

// addDoubts records the simulation's doubts, one for each reason.
func (s *search) addDoubts(doubts []placement.Doubt) {
	for _, d := range doubts {
		if !slices.ContainsFunc(s.doubts, func(have placement.Doubt) bool { return have.Why == d.Why }) {
			s.doubts = append(s.doubts, d)
		}
	}
}
