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

// step is a set of fixes, with the forecast after they and all earlier steps are applied.
type step struct {
	fixes []*proposal
	*outcome
}

// result is a finished search. Without steps, its goal is the first one.
type result struct {
	*search
	steps []step
}

// newSearch returns a search for the pools or the node in q. It stops when the total simulation work exceeds limit.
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
	return (len(s.pools) == 0 || slices.Contains(s.pools, pool)) && !scaledown.HasDisruptiveTurnover(s.facts, pool)
}

// includesNode reports whether the search may propose fixes for node n, which belongs to the named pool.
func (s *search) includesNode(pool string, n *disruption.Node) bool {
	return (s.node == "" || s.node == n.Name()) && s.includesPool(pool)
}

// shouldStop reports whether the search has exceeded its limit on simulation work or was cancelled. In the first case it sets s.bounded.
func (s *search) shouldStop() bool {
	s.bounded = s.bounded || s.effort.Spent > s.limit
	return s.effort.Spent > s.limit || s.err != nil
}

// solve tries the goals in order of preference, and returns the plan steps for the first goal that can be reached.
func (s *search) solve() *result {
	if !s.start.complete() || (s.node != "" && !s.mayFreeNode()) {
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

// mayFreeNode reports whether it is worth searching for a fix that frees the target node. It is not if the node is removed anyway, has no
// pool, or is in a pool that the search excludes, such as one with high node turnover.
func (s *search) mayFreeNode() bool {
	pool := scaledown.PoolOf(s.facts, s.node)
	return pool != "" && s.includesPool(pool) && !s.start.Removed(s.node)
}

// findSteps greedily chooses steps toward the current goal. A search for one node returns at most one step.
func (s *search) findSteps() (steps []step) {
	s.triedBefore = map[string]bool{}
	for current := s.goal.start; current.complete() && !s.shouldStop(); {
		m, after := s.nextMove(current, len(steps))
		if m == nil {
			break
		}
		if s.node != "" {
			return []step{s.minimalStep(m, after)}
		}
		steps = append(steps, step{m.fixes, after})
		current = after
	}
	return s.simplifySteps(steps)
}

// nextMove picks the fixes for the next plan step. It returns the best move, with its forecast, from the first batch of candidates in
// which one reaches the goal, or nil if none does. current is the forecast after the stepsTaken steps so far.
func (s *search) nextMove(current *outcome, stepsTaken int) (*move, *outcome) {
	var tried []*move
	for moves := range s.moveBatches(current, stepsTaken) {
		if s.brief && stepsTaken > 0 && slices.ContainsFunc(moves, func(m *move) bool { return m.divisible }) {
			break
		}
		best, after := s.bestMove(current, moves)
		tried = append(tried, moves...)
		if best == nil && !s.shouldStop() {
			continue
		}
		for _, m := range tried {
			_, failed := s.failed[attemptKey{current, m.key}]
			for _, part := range append(m.parts, m) {
				s.triedBefore[part.key] = s.triedBefore[part.key] || failed || len(m.parts) > 0
			}
		}
		return best, after
	}
	return nil, nil
}

// bestMove simulates the moves (sets of fixes) and returns the one that saves the most per change, with its forecast. A search for one node
// returns the first move that frees the node, which has the fewest changes.
func (s *search) bestMove(from *outcome, moves []*move) (best *move, after *outcome) {
	var bestSaving float64
	for _, m := range moves {
		cannotWin := best != nil && (s.node != "" || m.worth/m.changeCount() <= bestSaving)
		if cannotWin || s.shouldStop() {
			break
		}
		if m, o := s.tryMove(from, m); m != nil && (best == nil || s.saving(from, o)/m.changeCount() > bestSaving) {
			best = m
			after = o
			bestSaving = s.saving(from, o) / m.changeCount()
		}
	}
	return best, after
}

// tryMove simulates a move (a set of fixes) and returns it with the resulting forecast, or nil if it does not reach the goal. A move that
// can be applied in part is trimmed to the fixes that are needed.
func (s *search) tryMove(from *outcome, m *move) (*move, *outcome) {
	key := attemptKey{from, m.key}
	if saving, failed := s.failed[key]; failed && saving < s.goal.minSaving {
		return nil, nil
	}
	trimmed := *m
	o := s.simulateFixes(from, m.fixes)
	if o == nil && m.divisible {
		trimmed.fixes = applicableFixes(from.world, m.fixes)
		o = s.simulateFixes(from, trimmed.fixes)
	}
	if o != nil {
		s.addDoubts(o.Doubts)
	}
	if !s.reachesGoal(from, m, o) {
		s.failed[key] = s.saving(from, o)
		if s.failed[key] >= s.goal.minSaving {
			s.failed[key] = 0 // it did not fail for its saving
		}
		return nil, nil
	}
	if m.divisible {
		trimmed.fixes, o = s.shortestPrefix(from, trimmed.fixes, o)
		trimmed.fixes, o = s.dropUnusedFixes(from, &trimmed, o)
	}
	return &trimmed, o
}

// simulateFixes applies the fixes to an outcome's cluster and returns the new forecast, or nil if they cannot be applied.
func (s *search) simulateFixes(from *outcome, fixes []*proposal) *outcome {
	w, steps, ok := applyFixes(from.world, fixes)
	if !ok {
		return nil
	}
	o := s.newOutcome(w, scaledown.Forecast(&w.Overlay, from.Settlement, s.effort))
	o.steps = steps
	s.bounded = s.bounded || o.Bounded
	return o
}

// applyFixes returns the simulated cluster w with the fixes applied, and the steps that were applied, which are exactly those that the plan
// prints. ok is false if a fix cannot be applied.
func applyFixes(w world, fixes []*proposal) (_ world, all change.Steps, ok bool) {
	var edits []change.Edit
	for i, proposal := range fixes {
		steps := proposal.steps(&w)
		if len(steps) == 0 {
			return w, nil, false
		}
		editsNodePool := false
		for _, step := range steps {
			for i, e := range step.Edits {
				if e.Kind == "NodePool" {
					step.Edits[i], _ = e.Resolved(w.Cluster.Pools[e.Name].Raw) // with fails the same way
					editsNodePool = true
				}
			}
		}
		// Only the steps for a NodePool depend on earlier ones. The others share a pass over the pods.
		all = append(all, steps...)
		edits = append(edits, steps.Edits()...)
		if editsNodePool || i == len(fixes)-1 {
			var err error
			w, err = w.withEdits(edits)
			if err != nil {
				return w, nil, false
			}
			edits = nil
		}
	}
	return w, all, true
}

// applicableFixes returns the fixes without those that conflict with an earlier one.
func applicableFixes(w world, fixes []*proposal) (out []*proposal) {
	for _, proposed := range fixes {
		if next, _, ok := applyFixes(w, []*proposal{proposed}); ok {
			w = next
			out = append(out, proposed)
		}
	}
	return out
}

// addDoubts records the reasons why a simulation may be inaccurate, and skips reasons that are already recorded.
func (s *search) addDoubts(doubts []placement.Doubt) {
	for _, d := range doubts {
		if !slices.ContainsFunc(s.doubts, func(have placement.Doubt) bool { return have.Why == d.Why }) {
			s.doubts = append(s.doubts, d)
		}
	}
}
