package plan

import "slices"

// together tries all moves of one risk at once, which takes a few simulations however many they are. It is nil if they save nothing.
func (s *search) together(from *outcome, moves []*move) (*move, *outcome) {
	all, seen := &move{risk: moves[0].risk, nodes: map[string]bool{}, divisible: true}, map[*proposal]bool{}
	for _, m := range moves {
		for _, f := range m.fixes {
			if !seen[f] {
				seen[f], all.fixes = true, append(all.fixes, f)
			}
		}
		for name := range m.nodes {
			all.nodes[name] = true
		}
	}
	all.fixes = slices.DeleteFunc(all.fixes, func(f *proposal) bool { return seen[f.fallback] })
	m, after := s.tryMove(from, all)
	if m == nil {
		return nil, nil
	}
	// A fix that is meant only for nodes that stay has done nothing.
	removed, used := after.removed(), map[*proposal]bool{}
	for _, one := range moves {
		for name := range one.nodes {
			if removed[name] != nil {
				for _, f := range one.fixes {
					used[f] = true
				}
				break
			}
		}
	}
	fewer := slices.DeleteFunc(slices.Clone(m.fixes), func(f *proposal) bool { return !used[f] && s.sizingOf[f] == nil })
	if len(fewer) > 0 && len(fewer) < len(m.fixes) {
		if o := s.try(from, fewer); s.asGood(from, o, after) {
			m.fixes, after = fewer, o
		}
	}
	return m, after
}

// halvings is how often the fixes of a move are halved in the search for the fewest.
const halvings = 4

// fewest is about the shortest start of the fixes that saves as much as all of them.
func (s *search) fewest(from *outcome, fixes []*proposal, all *outcome) ([]*proposal, *outcome) {
	low, high, best := 0, len(fixes), all
	for i := 0; i < halvings && high-low > 1 && s.err == nil; i++ {
		middle := (low + high) / 2
		if o := s.try(from, fixes[:middle]); s.asGood(from, o, all) {
			high, best = middle, o
		} else {
			low = middle
		}
	}
	return fixes[:high:high], best
}

// asGood allows for the differences that come from the order of packing.
func (s *search) asGood(from, o, as *outcome) bool {
	return s.saves(from, o) && s.saving(o, as) < max(s.minStepSaving, s.saving(from, as)/50)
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
