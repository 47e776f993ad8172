package topologymanager

import (
	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/trace"
)

// merger walks all choices of one hint from each list, the first list slowest (policy.go, HintMerger).
type merger struct {
	lists   [][]hint.Hint
	weights []int // of the scores of each list
	// within is the size that the nodes of a choice that is not preferred should have: the largest of the lists' smallest.
	within int
	best   hint.Hint
	found  bool
	err    error
	walked int // choices
}

// maxWalked bounds the choices that are walked one by one. The kubelet walks all, and with so many would not come to an end.
const maxWalked = 1 << 28

// maxSeen is the number of nodes up to which it is noted which common nodes were gone on from already.
const maxSeen = 10

// seenBefore reports whether the lists from i on were already walked with these common nodes and no chance to be preferred, and notes that
// they now are. Which of two hints is better does not hang on the order in which they come, so another walk would change nothing.
func (m *Manager) seenBefore(i int, common hint.Mask) bool {
	place := 0
	for rest := common; rest != 0; rest &= rest - 1 {
		place |= 1 << m.rank[rest.Lowest()]
	}
	place += i << maxSeen
	if m.seen[place] {
		return true
	}
	m.seen[place] = true
	return false
}

func (m *Manager) merge(lists [][]hint.Hint, weights []int) (hint.Hint, error) {
	m.merger = merger{lists: lists, weights: weights, within: maxOfMin(lists)}
	// The score of a set of nodes is that of the first choice that comes to it, so that the order of the choices matters.
	scored := m.ScoresHints()
	if !scored && many(lists) && m.all.Count() <= maxSets && m.orderFree() {
		m.mergeSets()
		return m.merged()
	}
	// Two lists give each pair once. Where the kubelet can crash, which choice it comes to first matters.
	m.skip = len(lists) > 2 && m.all.Count() <= maxSeen && !m.closest && !scored
	if m.skip {
		m.seen = append(m.seen[:0], make([]bool, len(lists)<<maxSeen)...)
	}
	m.choose(0, choice{common: m.all, preferred: true})
	return m.merged()
}

func (m *Manager) merged() (hint.Hint, error) {
	if m.merger.err != nil {
		return hint.Hint{}, m.merger.err
	}
	if !m.merger.found {
		return hint.Hint{Mask: m.all, Aligned: true}, nil
	}
	return m.merger.best, nil
}

func maxOfMin(lists [][]hint.Hint) int {
	most := 0
	for _, list := range lists {
		least := -1
		for i := range list {
			if n := list[i].Mask.Count(); list[i].Aligned && (least < 0 || n < least) {
				least = n
			}
		}
		most = max(most, least)
	}
	return most
}

// choice is one hint from each of the first lists.
type choice struct {
	common    hint.Mask // nodes in all of them
	first     hint.Mask // nodes of the first that named some
	named     bool      // one did
	preferred bool      // it can still be
	// The scores by their weights, and the sum of these weights.
	scores, weight int
}

func (c choice) with(h hint.Hint, weight int) choice {
	c.preferred = c.preferred && h.Preferred
	if !h.Aligned {
		return c
	}
	if c.named {
		c.preferred = c.preferred && h.Mask == c.first
	} else {
		c.first, c.named = h.Mask, true
	}
	c.common &= h.Mask
	if h.Score > 0 {
		c.scores += weight * int(h.Score)
		c.weight += weight
	}
	return c
}

func (c choice) merged() hint.Hint {
	h := hint.Hint{Mask: c.common, Aligned: true, Preferred: c.preferred}
	if c.weight > 0 {
		h.Score = uint8(c.scores / c.weight)
	}
	return h
}

// choose goes on from the hints chosen in the lists before i. Choices that cannot change the result are left out: those without a common
// node, and those that are not preferred once one that is was found.
func (m *Manager) choose(i int, c choice) {
	if c.common == 0 || m.merger.err != nil || !c.preferred && m.merger.found && m.merger.best.Preferred {
		return
	}
	if m.merger.walked++; m.merger.walked > maxWalked {
		m.merger.err = hint.ErrWouldHang
		return
	}
	if i == len(m.merger.lists) {
		m.compare(c.merged())
		return
	}
	if i >= 2 && m.skip && !c.preferred && m.seenBefore(i, c.common) {
		return
	}
	weight := 0
	if m.merger.weights != nil {
		weight = m.merger.weights[i]
	}
	for _, h := range m.merger.lists[i] {
		m.choose(i+1, c.with(h, weight))
	}
}

// compare keeps the better of the best so far and the candidate.
func (m *Manager) compare(candidate hint.Hint) {
	best := m.merger.best
	if !m.merger.found || !best.Preferred && candidate.Preferred {
		m.merger.best, m.merger.found = candidate, true
		return
	}
	if best.Preferred && !candidate.Preferred {
		return
	}
	tie := true
	if !best.Preferred {
		b, c, within := best.Mask.Count(), candidate.Mask.Count(), m.merger.within
		switch {
		case b > within:
		case b == within:
			if c != within {
				return
			}
		case c > within:
			return
		case c == within, c > b:
			tie = false
		case c < b:
			return
		}
	}
	if !tie || candidate.Mask != best.Mask && m.better(candidate, best) {
		m.merger.best = candidate
	}
}

// better reports whether a hint wins a tie over the current one, which is of another mask.
func (m *Manager) better(h, current hint.Hint) bool {
	if h.Mask.Count() != current.Mask.Count() {
		return h.Mask.Narrower(current.Mask)
	}
	if m.closest {
		if a, b := m.average(current.Mask), m.average(h.Mask); a != b {
			return b < a
		}
	}
	if h.Score != current.Score && h.Score > 0 && current.Score > 0 {
		switch m.strategy {
		case mostAllocated:
			return h.Score > current.Score
		case leastAllocated:
			return h.Score < current.Score
		}
	}
	return h.Mask < current.Mask
}

// Tiebreak names the comparison by which best wins over another set that every resource prefers.
func (m *Manager) Tiebreak(best, rival hint.Mask) trace.Outcome {
	switch {
	case best.Count() != rival.Count():
		return trace.Wider
	case m.closest && m.average(best) != m.average(rival):
		return trace.Farther
	case m.ScoresHints():
		return trace.LostByScore
	}
	return trace.LostByID
}

// average is the mean distance between the nodes of the mask, each to itself included. The rows hold one value for each online node,
// but are indexed by id: where ids have gaps, the kubelet crashes.
func (m *Manager) average(mask hint.Mask) float64 {
	var sum, n float64
	for a := mask; a != 0; a &= a - 1 {
		row := m.distances[a.Lowest()]
		for b := mask; b != 0; b &= b - 1 {
			to := b.Lowest()
			if to >= len(row) {
				if m.merger.err == nil {
					m.merger.err = hint.IndexOutOfRange(to, len(row))
				}
				return 0
			}
			sum += float64(row[to])
			n++
		}
	}
	return sum / n
}
