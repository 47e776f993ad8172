package plan

import "slices"

// halvings is how often the fixes of a move are halved in the search for the fewest.
const halvings = 4

// shortestPrefix finds, by a bounded binary search, the shortest prefix of the fixes that saves about as much as all of them, and returns
// it with its outcome.
func (s *search) shortestPrefix(from *outcome, fixes []*proposal, all *outcome) ([]*proposal, *outcome) {
	low, high, best := 0, len(fixes), all
	for i := 0; i < halvings && high-low > 1 && s.err == nil; i++ {
		middle := (low + high) / 2
		if o := s.simulateFixes(from, fixes[:middle]); s.savesAboutAsMuch(from, o, all) {
			high, best = middle, o
		} else {
			low = middle
		}
	}
	return fixes[:high:high], best
}

// dropUnusedFixes drops the fixes of a merged move whose target nodes all remain, unless that lowers the saving.
func (s *search) dropUnusedFixes(from *outcome, m *move, after *outcome) ([]*proposal, *outcome) {
	used := map[*proposal]bool{}
	for _, part := range m.parts {
		for _, f := range part.fixes {
			used[f] = used[f] || after.removesAny(part.nodes)
		}
	}
	fewer := slices.DeleteFunc(slices.Clone(m.fixes), func(f *proposal) bool { return !used[f] && f.sizing == nil })
	if len(fewer) > 0 && len(fewer) < len(m.fixes) {
		if o := s.simulateFixes(from, fewer); s.savesAboutAsMuch(from, o, after) {
			return fewer, o
		}
	}
	return m.fixes, after
}

// savesAboutAsMuch reports whether o saves enough for a step, and nearly as much as the other outcome. The tolerance covers differences
// that come from the order of packing.
func (s *search) savesAboutAsMuch(from, o, as *outcome) bool {
	return s.savesEnough(from, o) && s.saving(o, as) < max(s.goal.minSaving, s.saving(from, as)/50)
}

// maxTrimmedPath is the most fixes for a node of which each is tried without.
const maxTrimmedPath = 8

// minimalStep returns the move as a step, without the fixes that are not needed to free the searched node.
func (s *search) minimalStep(m *move, after *outcome) step {
	path := step{m.fixes, after}
	for i := len(m.fixes) - 1; i >= 0 && !m.unblocks && len(m.fixes) <= maxTrimmedPath && len(path.fixes) > 1 && !s.exhausted(); i-- {
		without := slices.Delete(slices.Clone(path.fixes), i, i+1)
		if o := s.simulateFixes(s.goal.start, without); s.reachesGoal(s.goal.start, m, o) {
			path = step{without, o}
		}
	}
	return path
}

// countSettingSteps counts the leading steps that change only NodePool or autoscaler settings, and so need no workload's owner.
func countSettingSteps(steps []step) int {
	if i := slices.IndexFunc(steps, func(st step) bool { return levelOf(st.fixes).needsOwner }); i >= 0 {
		return i
	}
	return len(steps)
}

// simplifySteps drops the fixes that are not needed, gathers all lowered requests in the first step that has any, and simulates the changed
// steps again.
func (s *search) simplifySteps(steps []step) (out []step) {
	// The steps that only change settings may be all that gets applied, so a later step does not make one of them unnecessary.
	settings, needed := countSettingSteps(steps), map[*proposal]bool{}
	kept := s.appendNeededFixes(nil, steps[:settings])
	for _, f := range s.appendNeededFixes(kept, steps[settings:]) {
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
			o = s.simulateFixes(at, fixes)
		}
		if s.savesEnough(at, o) {
			out, at, fixes = append(out, step{fixes, o}), o, nil
		}
	}
	return out
}

// appendNeededFixes appends the fixes of steps to before, omitting each fix without which the saving is the same. It tries to omit the last
// one first.
func (s *search) appendNeededFixes(before []*proposal, steps []step) []*proposal {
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
		if o := s.simulateFixes(s.goal.start, without); o.complete() && s.saving(o, last.outcome) < s.goal.minSaving {
			kept = without
		}
	}
	return kept
}
