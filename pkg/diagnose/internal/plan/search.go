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
	sizings     map[change.Object]*sizing
	oversized   []*sizing
	oversizedOn map[string][]*sizing

	movers map[*outcome]*mover
	joined map[*move][]*move
	// failed has the saving of each move that was tried and is no step, so that only a goal which asks for less tries it again.
	failed map[trial]float64
	// triedBefore are the keys of the moves that were tried before the last step.
	triedBefore map[string]bool
	// doubts are those of the moves that were tried, each kind once: one may have saved more than was simulated.
	doubts []placement.Doubt

	// limit is the effort at which the search stops, and bounded says that it or a simulation has.
	limit   int
	bounded bool
}

type trial struct {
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
		movers: map[*outcome]*mover{}, joined: map[*move][]*move{}, failed: map[trial]float64{}}
	if q.pools != "" {
		s.pools = strings.Split(q.pools, "\n")
	}
	return s
}

// searches is false for a pool with high turnover, because every step adds evictions.
func (s *search) searches(pool string) bool {
	return (len(s.pools) == 0 || slices.Contains(s.pools, pool)) && !scaledown.Churns(s.facts, pool)
}

// covers reports whether the search makes moves for a node of a pool.
func (s *search) covers(pool string, n *disruption.Node) bool {
	return (s.node == "" || s.node == n.Name()) && s.searches(pool)
}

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
		if steps := s.run(); len(steps) > 0 {
			return &result{s, steps}
		}
	}
	s.goal = goal{start: s.start, minSaving: s.minStepSaving}
	return &result{search: s}
}

// mayFreeNode is false if the search's node goes anyway, or if its pool must not get more evictions.
func (s *search) mayFreeNode() bool {
	pool := scaledown.PoolOf(s.facts, s.node)
	return pool != "" && s.searches(pool) && !s.start.Removed(s.node)
}

// run returns the steps toward the goal. A node takes one.
func (s *search) run() (steps []step) {
	s.triedBefore = map[string]bool{}
	for at := s.goal.start; at.complete() && !s.exhausted(); {
		m, after := s.next(at, len(steps))
		if m == nil {
			break
		}
		if s.node != "" {
			return []step{s.trimmedPath(m, after)}
		}
		steps, at = append(steps, step{m.fixes, after}), after
	}
	return s.tidy(steps)
}

// next is the best move of the first round that has one; nil if none does.
func (s *search) next(at *outcome, taken int) (*move, *outcome) {
	var tried []*move
	for moves := range s.rounds(at, taken) {
		if s.brief && taken > 0 && slices.ContainsFunc(moves, func(m *move) bool { return m.divisible }) {
			break
		}
		best, after := s.best(at, moves)
		if tried = append(tried, moves...); best == nil && !s.exhausted() {
			continue
		}
		for _, m := range tried {
			_, failed := s.failed[trial{at, m.key}]
			for _, part := range append(m.parts, m) {
				s.triedBefore[part.key] = s.triedBefore[part.key] || failed || len(m.parts) > 0
			}
		}
		return best, after
	}
	return nil, nil
}

// best is the move that saves the most for each change. For a node it is the first that frees it, which has the fewest changes.
func (s *search) best(from *outcome, moves []*move) (best *move, after *outcome) {
	var most float64
	for _, m := range moves {
		cannotWin := best != nil && (s.node != "" || m.worth/m.changes() <= most)
		if cannotWin || s.exhausted() {
			break
		}
		if m, o := s.tryMove(from, m); m != nil && (best == nil || s.saving(from, o)/m.changes() > most) {
			best, after, most = m, o, s.saving(from, o)/m.changes()
		}
	}
	return best, after
}

// tryMove is the move, or the part of a divisible one that is needed; nil if it does not reach the goal.
func (s *search) tryMove(from *outcome, m *move) (*move, *outcome) {
	key := trial{from, m.key}
	if saving, failed := s.failed[key]; failed && saving < s.goal.minSaving {
		return nil, nil
	}
	part := *m
	o := s.try(from, m.fixes)
	if o == nil && m.divisible {
		part.fixes = applicable(from.world, m.fixes)
		o = s.try(from, part.fixes)
	}
	if o != nil {
		s.note(o.Doubts)
	}
	if !s.reaches(from, m, o) {
		if s.failed[key] = s.saving(from, o); s.failed[key] >= s.goal.minSaving {
			s.failed[key] = 0 // it did not fail for its saving
		}
		return nil, nil
	}
	if m.divisible {
		part.fixes, o = s.fewest(from, part.fixes, o)
		part.fixes, o = s.withoutIdleParts(from, &part, o)
	}
	return &part, o
}

// try is nil where the fixes cannot be applied.
func (s *search) try(from *outcome, fixes []*proposal) *outcome {
	w, steps, ok := apply(from.world, fixes)
	if !ok {
		return nil
	}
	o := s.counted(w, scaledown.Forecast(&w.Overlay, from.Settlement, s.effort))
	o.steps, s.bounded = steps, s.bounded || o.Bounded
	return o
}

// apply makes the very edits that a step prints. ok is false where one cannot be made.
func apply(w world, fixes []*proposal) (_ world, all change.Steps, ok bool) {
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
			if w, err = w.with(edits); err != nil {
				return w, nil, false
			}
			edits = nil
		}
	}
	return w, all, true
}

// applicable leaves out each fix that conflicts with an earlier one.
func applicable(w world, fixes []*proposal) (out []*proposal) {
	for _, f := range fixes {
		if next, _, ok := apply(w, []*proposal{f}); ok {
			w, out = next, append(out, f)
		}
	}
	return out
}

func (s *search) note(doubts []placement.Doubt) {
	for _, d := range doubts {
		if !slices.ContainsFunc(s.doubts, func(have placement.Doubt) bool { return have.Why == d.Why }) {
			s.doubts = append(s.doubts, d)
		}
	}
}
