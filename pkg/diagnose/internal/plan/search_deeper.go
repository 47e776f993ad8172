package plan

import (
	"cmp"
	"slices"
)

// How many of the moves that lift blockers get a second change. Each costs the verdicts of a whole outcome.
const (
	maxDeepened      = 6
	maxDeepenedLarge = 1
)

// deeper goes on after a move that frees nothing alone. A blocked node is not simulated, so what else it needs shows only once its
// blockers are lifted. The result is nil if no pair of moves saves anything.
func (s *search) deeper(from *outcome, moves []*move) (*move, *outcome) {
	budget := maxDeepened
	if s.large {
		budget = maxDeepenedLarge
	}
	tried := map[string]bool{}
	for _, m := range moves {
		tried[m.key] = true
	}
	for _, first := range moves {
		if !first.unblocks {
			continue
		}
		if budget--; budget < 0 || s.exhausted() {
			break
		}
		if m, o := s.best(from, s.followUps(from, first, tried)); m != nil {
			return m, o
		}
	}
	return nil, nil
}

// followUps are the move together with each that its nodes get afterwards, the least risk first.
func (s *search) followUps(from *outcome, first *move, tried map[string]bool) (joined []*move) {
	lifted := s.try(from, first.fixes)
	if !lifted.complete() {
		return nil
	}
	next, _ := s.moves(lifted)
	for _, second := range next {
		if second.divisible || !second.sharesNode(first) {
			continue
		}
		fixes := slices.Clone(first.fixes)
		for _, f := range second.fixes {
			fixes = appendNew(fixes, f)
		}
		m := newMove(fixes)
		if !tried[m.key] && len(fixes) <= maxFixesPerNode {
			m.nodes, m.worth, tried[m.key] = first.nodes, first.worth, true
			joined = append(joined, m)
		}
	}
	slices.SortStableFunc(joined, func(a, b *move) int { return cmp.Or(a.risk.Rank()-b.risk.Rank(), len(a.fixes)-len(b.fixes)) })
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
