package plan

import "slices"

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

// withoutIdleParts drops the fixes of a united move that are meant only for nodes that stay.
func (s *search) withoutIdleParts(from *outcome, m *move, after *outcome) ([]*proposal, *outcome) {
	used := map[*proposal]bool{}
	for _, part := range m.parts {
		for _, f := range part.fixes {
			used[f] = used[f] || after.removesAny(part.nodes)
		}
	}
	fewer := slices.DeleteFunc(slices.Clone(m.fixes), func(f *proposal) bool { return !used[f] && f.sizing == nil })
	if len(fewer) > 0 && len(fewer) < len(m.fixes) {
		if o := s.try(from, fewer); s.asGood(from, o, after) {
			return fewer, o
		}
	}
	return m.fixes, after
}

// asGood allows for the differences that come from the order of packing.
func (s *search) asGood(from, o, as *outcome) bool {
	return s.saves(from, o) && s.saving(o, as) < max(s.goal.minSaving, s.saving(from, as)/50)
}

// maxTrimmedPath is the most fixes for a node of which each is tried without.
const maxTrimmedPath = 8

// trimmedPath drops the fixes of a move that only other nodes than the search's need.
func (s *search) trimmedPath(m *move, after *outcome) step {
	path := step{m.fixes, after}
	for i := len(m.fixes) - 1; i >= 0 && !m.unblocks && len(m.fixes) <= maxTrimmedPath && len(path.fixes) > 1 && !s.exhausted(); i-- {
		without := slices.Delete(slices.Clone(path.fixes), i, i+1)
		if o := s.try(s.goal.start, without); s.reaches(s.goal.start, m, o) {
			path = step{without, o}
		}
	}
	return path
}

// settingSteps counts the first steps, which need no workload's owner.
func settingSteps(steps []step) int {
	if i := slices.IndexFunc(steps, func(st step) bool { return levelOf(st.fixes).needsOwner }); i >= 0 {
		return i
	}
	return len(steps)
}

// tidy drops the fixes that are not needed, gathers all lower requests in the first step that has any, and gives the steps that change
// their own outcomes.
func (s *search) tidy(steps []step) (out []step) {
	// The steps that only change settings may be all that gets applied, so a later step does not make one of them unnecessary.
	settings, needed := settingSteps(steps), map[*proposal]bool{}
	kept := s.neededOf(nil, steps[:settings])
	for _, f := range s.neededOf(kept, steps[settings:]) {
		needed[f] = true
	}
	lists, first := make([][]*proposal, len(steps)), -1
	for i, st := range steps {
		for _, f := range st.fixes {
			switch {
			case !needed[f]:
			case f.sizing == nil:
				lists[i] = append(lists[i], f)
			default:
				if first < 0 {
					first = i
				}
				lists[first] = append(lists[first], f)
			}
		}
	}
	var fixes []*proposal // those of a step that no longer saves anything alone join the next
	at, same := s.goal.start, true
	for i, list := range lists {
		o := steps[i].outcome
		same = same && slices.Equal(list, steps[i].fixes)
		if fixes = append(fixes, list...); len(list) == 0 {
			continue
		}
		if !same {
			o = s.try(at, fixes)
		}
		if s.saves(at, o) {
			out, at, fixes = append(out, step{fixes, o}), o, nil
		}
	}
	return out
}

// neededOf adds the fixes of some steps to those before them, but for each without which they save as much. It tries the last first.
func (s *search) neededOf(before []*proposal, steps []step) []*proposal {
	kept := slices.Clip(before)
	for _, st := range steps {
		kept = append(kept, st.fixes...)
	}
	all := len(kept)
	affordable := func(i int) bool { return all-i <= s.limits.trims && s.err == nil && s.effort.Spent < s.limit*3/2 }
	for i := all - 1; i >= len(before) && len(kept) > 1 && affordable(i); i-- {
		last := steps[len(steps)-1]
		if len(last.fixes) == 1 && i == all-1 {
			continue // it was chosen for what it adds
		}
		without := slices.Delete(slices.Clone(kept), i, i+1)
		if o := s.try(s.goal.start, without); o.complete() && s.saving(o, last.outcome) < s.goal.minSaving {
			kept = without
		}
	}
	return kept
}
