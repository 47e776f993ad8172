package plan

import "slices"

// maxBisections limits the binary search for the fewest fixes of a fix set.
const maxBisections = 4

// shortestPrefix uses a bounded binary search to find the shortest prefix of the fixes that saves about as much as all of them. It returns
// the prefix with its forecast. withAll is the forecast with all the fixes.
func (s *search) shortestPrefix(from *forecast, fixes []*candidateFix, withAll *forecast) ([]*candidateFix, *forecast) {
	low := 0
	high := len(fixes)
	best := withAll
	for i := 0; i < maxBisections && high-low > 1 && s.err == nil; i++ {
		middle := (low + high) / 2
		if f := s.simulateFixes(from, fixes[:middle]); s.savesAboutAsMuch(from, f, withAll) {
			high = middle
			best = f
		} else {
			low = middle
		}
	}
	return fixes[:high:high], best
}

// dropUnusedFixes removes from a merged fix set each fix that frees none of its target nodes, unless that lowers the saving. It returns the
// remaining fixes with their forecast.
func (s *search) dropUnusedFixes(from *forecast, set *fixSet, after *forecast) ([]*candidateFix, *forecast) {
	used := map[*candidateFix]bool{}
	for _, part := range set.parts {
		for _, candidate := range part.fixes {
			used[candidate] = used[candidate] || after.removesAny(part.targetNodes)
		}
	}
	fewer := slices.DeleteFunc(slices.Clone(set.fixes), func(candidate *candidateFix) bool { return !used[candidate] && candidate.sizing == nil })
	if len(fewer) > 0 && len(fewer) < len(set.fixes) {
		if f := s.simulateFixes(from, fewer); s.savesAboutAsMuch(from, f, after) {
			return fewer, f
		}
	}
	return set.fixes, after
}

// savesAboutAsMuch reports whether candidate saves enough for a plan step, and nearly as much as reference. Both are compared with from.
// The tolerance covers differences that come from the order of bin packing.
func (s *search) savesAboutAsMuch(from, candidate, reference *forecast) bool {
	if !s.savesEnough(from, candidate) {
		return false
	}
	lostSaving := s.saving(candidate, reference)
	tolerance := max(s.goal.minSaving, s.saving(from, reference)/50) // at least 2% of the reference's saving
	return lostSaving < tolerance
}

// maxTrimmedPath is the largest number of fixes for which minimalStep checks whether each fix can be left out.
const maxTrimmedPath = 8

// hasManySizes reports whether the fixes lower the requests of too many workloads to test which of them are needed. Those stay together, as
// the review offers them.
func hasManySizes(fixes []*candidateFix) bool {
	return len(slices.DeleteFunc(slices.Clone(fixes), func(candidate *candidateFix) bool { return candidate.sizing == nil })) > maxTrimmedPath
}

// minimalStep returns the fix set as a step, without the fixes that are not needed to free the searched node.
func (s *search) minimalStep(set *fixSet, after *forecast) planStep {
	smallest := planStep{fixes: set.fixes, forecast: after}
	if set.onlyUnblocks || len(set.fixes) > maxTrimmedPath {
		return smallest // each fix removes a blocker, or there are too many to test
	}
	for i := len(set.fixes) - 1; i >= 0 && len(smallest.fixes) > 1 && !s.shouldStop(); i-- {
		without := slices.Delete(slices.Clone(smallest.fixes), i, i+1)
		if f := s.simulateFixes(s.goal.before, without); s.reachesGoal(s.goal.before, set, f) {
			smallest = planStep{fixes: without, forecast: f}
		}
	}
	return smallest
}

// countSettingSteps counts the leading steps that change only NodePool or autoscaler settings, and so need no workload's owner.
func countSettingSteps(steps []planStep) int {
	if i := slices.IndexFunc(steps, func(st planStep) bool { return levelOf(st.fixes).needsOwner }); i >= 0 {
		return i
	}
	return len(steps)
}

// simplifySteps drops the fixes that are not needed, gathers all lowered requests in the first step that has any, and simulates the changed
// steps again.
func (s *search) simplifySteps(steps []planStep) []planStep {
	// The steps that only change settings may be all that gets applied, so a later step does not make one of them unnecessary.
	settings := countSettingSteps(steps)
	needed := map[*candidateFix]bool{}
	kept := s.appendNeededFixes(nil, steps[:settings])
	for _, candidate := range s.appendNeededFixes(kept, steps[settings:]) {
		needed[candidate] = true
	}
	return s.resimulateSteps(steps, regroupNeededFixes(steps, needed))
}

// regroupNeededFixes returns the needed fixes of each step. It moves all fixes that lower requests into the first step that has one.
func regroupNeededFixes(steps []planStep, needed map[*candidateFix]bool) [][]*candidateFix {
	fixesPerStep := make([][]*candidateFix, len(steps))
	firstWithRequests := -1
	for i, st := range steps {
		for _, candidate := range st.fixes {
			switch {
			case !needed[candidate]:
				continue
			case candidate.sizing == nil:
				fixesPerStep[i] = append(fixesPerStep[i], candidate)
			default:
				if firstWithRequests < 0 {
					firstWithRequests = i
				}
				fixesPerStep[firstWithRequests] = append(fixesPerStep[firstWithRequests], candidate)
			}
		}
	}
	return fixesPerStep
}

// resimulateSteps returns the steps with their fixes replaced by fixesPerStep. It reuses the forecasts up to the first step that differs.
// The fixes of a step that no longer saves enough alone join the next step.
func (s *search) resimulateSteps(steps []planStep, fixesPerStep [][]*candidateFix) (out []planStep) {
	var fixes []*candidateFix
	current := s.goal.before
	unchanged := true
	for i, list := range fixesPerStep {
		f := steps[i].forecast
		unchanged = unchanged && slices.Equal(list, steps[i].fixes)
		fixes = append(fixes, list...)
		if len(list) == 0 {
			continue
		}
		if !unchanged {
			f = s.simulateFixes(current, fixes)
		}
		if s.savesEnough(current, f) {
			out = append(out, planStep{fixes: fixes, forecast: f})
			current = f
			fixes = nil
		}
	}
	return out
}

// appendNeededFixes appends the fixes of steps to before, and leaves out each fix that a simulation shows to add no real saving. It tests
// the fixes from last to first.
func (s *search) appendNeededFixes(before []*candidateFix, steps []planStep) []*candidateFix {
	kept := slices.Clip(before)
	for _, st := range steps {
		kept = append(kept, st.fixes...)
	}
	total := len(kept)
	// At most limits.trims fixes are tested, and the tests may exceed the search's limit on simulation work by half.
	mayTest := func(i int) bool { return total-i <= s.limits.trims && s.err == nil && s.effort.Spent < s.limit*3/2 }
	keepsSizes := hasManySizes(kept)
	for i := total - 1; i >= len(before) && len(kept) > 1 && mayTest(i); i-- {
		if keepsSizes && kept[i].sizing != nil {
			continue
		}
		last := steps[len(steps)-1]
		if len(last.fixes) == 1 && i == total-1 {
			continue // the only fix of the last step is known to add a saving
		}
		without := slices.Delete(slices.Clone(kept), i, i+1)
		if f := s.simulateFixes(s.goal.before, without); f.complete() && s.saving(f, last.forecast) < s.goal.minSaving {
			kept = without
		}
	}
	return kept
}
