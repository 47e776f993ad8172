package plan

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// maxSingleSteps are chosen one by one. After that, the moves of one level are one step.
const maxSingleSteps = 12

// rounds yields the moves to try after some steps, in groups of which the earlier are preferred. A group is built only if those before
// it had no step.
func (s *search) rounds(at *outcome, taken int) iter.Seq[[]*move] {
	return func(yield func([]*move) bool) {
		all := s.movesAt(at).moves
		var later [][]*move
		for tier := routine; tier <= s.goal.maxTier; tier++ {
			for _, moves := range groupByLevel(all, tier) {
				if many := len(moves) > s.limits.singleMoves || taken >= maxSingleSteps; many && s.node == "" {
					moves = []*move{mergeMoves(moves)}
				}
				fresh := slices.DeleteFunc(slices.Clone(moves), func(m *move) bool { return s.limits.postpone && s.triedBefore[m.key] })
				if later = append(later, moves); !yield(fresh) {
					return
				}
			}
			if slices.ContainsFunc(later, func(moves []*move) bool { return !yield(moves) }) {
				return
			}
			later = nil
			for moves := range s.followUps(at, tier) {
				if !yield(moves) {
					return
				}
			}
		}
		if s.node != "" {
			s.movesFromPlans(yield)
		}
	}
}

// groupByLevel returns the moves of one tier, in groups of equal level. The moves must be sorted.
func groupByLevel(moves []*move, of tier) (levels [][]*move) {
	for i, m := range moves {
		if m.level.tier != of {
			continue
		}
		if i == 0 || m.level != moves[i-1].level {
			levels = append(levels, nil)
		}
		levels[len(levels)-1] = append(levels[len(levels)-1], m)
	}
	return levels
}

// followUps yields, for the first few unblocking moves, their combinations with the moves that their nodes need next. A blocked node is not
// simulated, so what else it needs shows only once its blockers are removed.
func (s *search) followUps(at *outcome, of tier) iter.Seq[[]*move] {
	return func(yield func([]*move) bool) {
		left := map[tier]int{}
		for _, first := range s.movesAt(at).moves {
			if !first.unblocks || first.level.tier > of || left[first.level.tier] == s.limits.followUps || s.exhausted() {
				continue
			}
			left[first.level.tier]++
			for _, moves := range groupByLevel(s.combineWithFollowUps(at, first), of) {
				if !yield(moves) {
					return
				}
			}
		}
	}
}

// combineWithFollowUps simulates first, and returns its combination with each further move that then applies to the same nodes. The result
// is cached.
func (s *search) combineWithFollowUps(at *outcome, first *move) []*move {
	joined, known := s.joined[first]
	if known {
		return joined
	}
	if lifted := s.simulateFixes(at, first.fixes); lifted.complete() {
		for _, second := range s.movesAt(lifted).moves {
			m := newMove(appendUnique(first.fixes, second.fixes...))
			affordable := len(m.fixes) <= max(maxFixesPerNode, len(first.fixes)+1)
			if !second.divisible && second.sharesNode(first) && affordable && s.movesAt(at).byKey[m.key] == nil {
				m.nodes, m.worth = first.nodes, first.worth
				joined = append(joined, m)
			}
		}
		delete(s.movers, lifted) // it holds a whole simulation
	}
	slices.SortStableFunc(joined, func(a, b *move) int { return cmp.Or(a.level.compare(b.level), len(a.fixes)-len(b.fixes)) })
	s.joined[first] = joined
	return joined
}

func (m *move) sharesNode(other *move) bool {
	for name := range m.nodes {
		if other.nodes[name] {
			return true
		}
	}
	return false
}

// movesFromPlans yields two moves for each pool's plan that removes the searched node, possibly as a side effect: the step that removes it,
// and then all steps up to that one.
func (s *search) movesFromPlans(yield func([]*move) bool) {
	for r := range s.plans() {
		last := slices.IndexFunc(r.steps, func(st step) bool { return st.Removed(s.node) })
		if last < 0 || r.goal.start != s.goal.start {
			continue
		}
		var all []*proposal
		for _, st := range r.steps[:last+1] {
			all = append(all, st.fixes...)
		}
		for _, fixes := range [][]*proposal{r.steps[last].fixes, all} {
			if !yield([]*move{{fixes: fixes, level: levelOf(fixes), key: fmt.Sprint("path ", r.pools, len(fixes))}}) {
				return
			}
		}
	}
}

// plans yields the plan of the node's pool, those of the other pools, and that of the whole cluster.
func (s *search) plans() iter.Seq[*result] {
	names := []string{scaledown.PoolOf(s.facts, s.node)}
	for _, pool := range slices.Concat(s.start.Pools, s.start.Groups) {
		if pool.Name != names[0] && pool.Now.Nodes > 0 {
			names = append(names, pool.Name)
		}
	}
	if len(names) > 1 {
		names = append(names, "")
	}
	return func(yield func(*result) bool) {
		for _, name := range names {
			q := question{pools: name}
			if s.results[q] == nil && s.exhausted() {
				continue
			}
			if !yield(s.Planner.solve(q)) {
				return
			}
		}
	}
}
