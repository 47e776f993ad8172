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

// moveBatches yields the candidate moves (sets of fixes) for the next plan step, in batches, the most preferred first. Batches are built
// lazily, so the caller can stop at the first that works. current is the forecast after the stepsTaken steps so far.
func (s *search) moveBatches(current *outcome, stepsTaken int) iter.Seq[[]*move] {
	return func(yield func([]*move) bool) {
		all := s.candidateMoves(current).moves
		var later [][]*move
		for tier := routine; tier <= s.goal.maxTier; tier++ {
			for _, moves := range groupByLevel(all, tier) {
				if many := len(moves) > s.limits.singleMoves || stepsTaken >= maxSingleSteps; many && s.node == "" {
					moves = []*move{mergeMoves(moves)}
				}
				fresh := slices.DeleteFunc(slices.Clone(moves), func(m *move) bool { return s.limits.postpone && s.triedBefore[m.key] })
				later = append(later, moves)
				if !yield(fresh) {
					return
				}
			}
			if slices.ContainsFunc(later, func(moves []*move) bool { return !yield(moves) }) {
				return
			}
			later = nil
			for moves := range s.followUpMoves(current, tier) {
				if !yield(moves) {
					return
				}
			}
		}
		if s.node != "" {
			s.movesFromPoolPlans(yield)
		}
	}
}

// groupByLevel returns the moves of one tier, grouped by equal search order (see [level]). The moves must already be sorted.
func groupByLevel(moves []*move, wanted tier) (levels [][]*move) {
	for i, m := range moves {
		if m.level.tier != wanted {
			continue
		}
		if i == 0 || m.level != moves[i-1].level {
			levels = append(levels, nil)
		}
		levels[len(levels)-1] = append(levels[len(levels)-1], m)
	}
	return levels
}

// followUpMoves yields moves that combine the fixes that unblock a node with the fixes that the node needs next. A blocked node is not
// simulated, so its further needs show only once it is unblocked. Only the first few unblocking moves of each tier are extended.
func (s *search) followUpMoves(current *outcome, wanted tier) iter.Seq[[]*move] {
	return func(yield func([]*move) bool) {
		tried := map[tier]int{}
		for _, first := range s.candidateMoves(current).moves {
			if !first.unblocks || first.level.tier > wanted || tried[first.level.tier] == s.limits.followUps || s.shouldStop() {
				continue
			}
			tried[first.level.tier]++
			for _, moves := range groupByLevel(s.combineWithFollowUps(current, first), wanted) {
				if !yield(moves) {
					return
				}
			}
		}
	}
}

// combineWithFollowUps returns pairs of moves, which are candidate sets of fixes. Each pair is the given move and one that targets
// one of the same nodes after that move was simulated. The result is cached.
func (s *search) combineWithFollowUps(current *outcome, first *move) []*move {
	joined, known := s.joined[first]
	if known {
		return joined
	}
	if afterFirst := s.simulateFixes(current, first.fixes); afterFirst.complete() {
		for _, second := range s.candidateMoves(afterFirst).moves {
			m := newMove(appendUnique(first.fixes, second.fixes...))
			affordable := len(m.fixes) <= max(maxFixesPerNode, len(first.fixes)+1)
			if !second.divisible && second.sharesNode(first) && affordable && s.candidateMoves(current).byKey[m.key] == nil {
				m.nodes = first.nodes
				m.worth = first.worth
				joined = append(joined, m)
			}
		}
		delete(s.movers, afterFirst) // it holds a whole simulation
	}
	slices.SortStableFunc(joined, func(left, right *move) int {
		return cmp.Or(left.level.compare(right.level), len(left.fixes)-len(right.fixes))
	})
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

// movesFromPoolPlans reuses each pool's plan that removes the target node, possibly as a side effect. For each such plan it yields the
// fixes of the step that removes the node, and then the fixes of all steps up to that one.
func (s *search) movesFromPoolPlans(yield func([]*move) bool) {
	for r := range s.poolPlans() {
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

// poolPlans yields the scale-down plan of the target node's pool, then the plans of the other pools, then that of the whole cluster.
func (s *search) poolPlans() iter.Seq[*result] {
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
			if s.results[q] == nil && s.shouldStop() {
				continue
			}
			if !yield(s.Planner.solve(q)) {
				return
			}
		}
	}
}
