package plan

import "slices"

// halvings is how often the fixes of a move are halved in the search for the fewest.
const halvings = 4

// shortestPrefix uses a bounded binary search to find the shortest prefix of the fixes that saves about as much as all of them. It returns
// the prefix with its forecast. withAll is the forecast with all the fixes.
func (s *search) shortestPrefix(from *outcome, fixes []*proposal, withAll *outcome) ([]*proposal, *outcome) {
	low := 0
	high := len(fixes)
	best := withAll
	for i := 0; i < halvings && high-low > 1 && s.err == nil; i++ {
		middle := (low + high) / 2
		if o := s.simulateFixes(from, fixes[:middle]); s.savesAboutAsMuch(from, o, withAll) {
			high = middle
			best = o
		} else {
			low = middle
		}
	}
	return fixes[:high:high], best
}

// dropUnusedFixes removes from a merged move each fix that frees none of its target nodes, unless that lowers the saving. It returns the
// remaining fixes with their forecast.
func (s *search) dropUnusedFixes(from *outcome, m *move, after *outcome) ([]*proposal, *outcome) {
	used := map[*proposal]bool{}
	for _, part := range m.parts {
		for _, proposal := range part.fixes {
			used[proposal] = used[proposal] || after.removesAny(part.nodes)
		}
	}
	fewer := slices.DeleteFunc(slices.Clone(m.fixes), func(proposal *proposal) bool { return !used[proposal] && proposal.sizing == nil })
	if len(fewer) > 0 && len(fewer) < len(m.fixes) {
		if o := s.simulateFixes(from, fewer); s.savesAboutAsMuch(from, o, after) {
			return fewer, o
		}
	}
	return m.fixes, after
}

// savesAboutAsMuch reports whether candidate saves enough for a plan step, and nearly as much as reference. Both are compared with from.
// The tolerance covers differences that come from the order of bin packing.
func (s *search) savesAboutAsMuch(from, candidate, reference *outcome) bool {
	return s.savesEnough(from, candidate) && s.saving(candidate, reference) < max(s.goal.minSaving, s.saving(from, reference)/50)
}

// maxTrimmedPath is the largest number of fixes for which minimalStep checks whether each fix can be left out.
const maxTrimmedPath = 8

// minimalStep returns the move as a step, without the fixes that are not needed to free the searched node.
func (s *search) minimalStep(m *move, after *outcome) step {
	smallest := step{m.fixes, after}
	for i := len(m.fixes) - 1; i >= 0 && !m.unblocks && len(m.fixes) <= maxTrimmedPath && len(smallest.fixes) > 1 && !s.shouldStop(); i-- {
		without := slices.Delete(slices.Clone(smallest.fixes), i, i+1)
		if o := s.simulateFixes(s.goal.start, without); s.reachesGoal(s.goal.start, m, o) {
			smallest = step{without, o}
		}
	}
	return smallest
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
	settings := countSettingSteps(steps)
	needed := map[*proposal]bool{}
	kept := s.appendNeededFixes(nil, steps[:settings])
	for _, proposal := range s.appendNeededFixes(kept, steps[settings:]) {
		needed[proposal] = true
	}
	lists := make([][]*proposal, len(steps))
	firstWithRequests := -1
	for i, st := range steps {
		for _, proposal := range st.fixes {
			switch {
			case !needed[proposal]:
				continue
			case proposal.sizing == nil:
				lists[i] = append(lists[i], proposal)
			default:
				if firstWithRequests < 0 {
					firstWithRequests = i
				}
				lists[firstWithRequests] = append(lists[firstWithRequests], proposal)
			}
		}
	}
	var fixes []*proposal // those of a step that no longer saves anything alone join the next
	current := s.goal.start
	unchanged := true
	for i, list := range lists {
		o := steps[i].outcome
		unchanged = unchanged && slices.Equal(list, steps[i].fixes)
		fixes = append(fixes, list...)
		if len(list) == 0 {
			continue
		}
		if !unchanged {
			o = s.simulateFixes(current, fixes)
		}
		if s.savesEnough(current, o) {
			out = append(out, step{fixes, o})
			current = o
			fixes = nil
		}
	}
	return out
}

// appendNeededFixes appends the fixes of steps to before, and leaves out each fix that a simulation shows to add no real saving. It tests
// the fixes from last to first.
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
