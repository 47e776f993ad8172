package plan

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// maxSingleSteps are chosen one by one. After that, the fix sets of one level are one step.
const maxSingleSteps = 12

// fixSetBatches yields the candidate fix sets for the next plan step, in batches, the most preferred first. Batches are built
// lazily, so the caller can stop at the first that works. current is the forecast after the stepsTaken steps so far.
func (s *search) fixSetBatches(current *forecast, stepsTaken int) iter.Seq[[]*fixSet] {
	return func(yield func([]*fixSet) bool) {
		all := s.candidateFixSets(current).fixSets
		for tier := routine; tier <= s.goal.maxTier; tier++ {
			if !s.yieldLevelBatches(groupByLevel(all, tier), stepsTaken, yield) {
				return
			}
			if tier == routine && !yield(s.higherBudgets(current, stepsTaken)) {
				return
			}
			for sets := range s.followUpFixSets(current, tier) {
				if !yield(sets) {
					return
				}
			}
		}
		if s.node != "" {
			s.fixSetsFromPoolPlans(yield)
		}
	}
}

// yieldLevelBatches yields one batch for each level of fix sets, and reports whether the caller wants more. It makes two passes: in a large
// cluster, the first leaves out the fix sets that were tried before the last step, and the second includes them.
func (s *search) yieldLevelBatches(levels [][]*fixSet, stepsTaken int, yield func([]*fixSet) bool) bool {
	var secondPass [][]*fixSet
	for _, sets := range levels {
		if tooManyToTrySingly := len(sets) > s.limits.maxSingleSets || stepsTaken >= maxSingleSteps; tooManyToTrySingly && s.node == "" {
			sets = []*fixSet{mergeFixSets(sets)}
		}
		fresh := slices.DeleteFunc(slices.Clone(sets), func(set *fixSet) bool { return s.limits.postpone && s.triedBefore[set.key] })
		secondPass = append(secondPass, sets)
		if !yield(fresh) {
			return false
		}
	}
	for _, sets := range secondPass {
		if !yield(sets) {
			return false
		}
	}
	return true
}

// groupByLevel returns the fix sets of one tier, grouped by equal search order (see [level]). The fix sets must already be sorted.
func groupByLevel(sets []*fixSet, wanted tier) (levels [][]*fixSet) {
	for i, set := range sets {
		if set.level.tier != wanted {
			continue
		}
		if i == 0 || set.level != sets[i-1].level {
			levels = append(levels, nil)
		}
		levels[len(levels)-1] = append(levels[len(levels)-1], set)
	}
	return levels
}

// followUpFixSets yields fix sets that combine the fixes that unblock a node with the fixes that the node needs next. A blocked node is not
// simulated, so its further needs show only once it is unblocked. Likewise, a simulation ends at the first pod without a place, so the next
// one shows only once that can move. Only the first few fix sets of each kind and tier are extended.
func (s *search) followUpFixSets(current *forecast, wanted tier) iter.Seq[[]*fixSet] {
	return func(yield func([]*fixSet) bool) {
		type kind struct {
			tier     tier
			unblocks bool
		}
		tried := map[kind]int{}
		liftsSeveral := s.limits.severalConstraints || s.node != ""
		for queue := slices.Clone(s.candidateFixSets(current).fixSets); len(queue) > 0; queue = queue[1:] {
			first := queue[0]
			key := kind{first.level.tier, first.onlyUnblocks}
			mayUncoverMore := first.onlyUnblocks || (liftsSeveral && first.liftsPodConstraint())
			if !mayUncoverMore || first.level.tier > wanted || tried[key] == s.limits.followUps || s.shouldStop() {
				continue
			}
			tried[key]++
			joined := s.combineWithFollowUps(current, first)
			for _, sets := range groupByLevel(joined, wanted) {
				if !yield(sets) {
					return
				}
			}
			queue = append(queue, joined...)
		}
	}
}

// combineWithFollowUps simulates the fix set first, and returns its union with each fix set that then targets one of the same nodes. It
// skips unions that are too large or are candidates already, and caches the result.
func (s *search) combineWithFollowUps(current *forecast, first *fixSet) []*fixSet {
	joined, known := s.followUpSets[first]
	if known {
		return joined
	}
	if afterFirst := s.simulateFixes(current, first.fixes); afterFirst.complete() {
		for _, second := range s.candidateFixSets(afterFirst).fixSets {
			set := newFixSet(appendUnique(first.fixes, second.fixes...))
			affordable := len(set.fixes) <= max(maxFixesPerNode, len(first.fixes)+1)
			if !second.trimmable && second.sharesNode(first) && affordable && s.candidateFixSets(current).byKey[set.key] == nil {
				set.targetNodes = first.targetNodes
				set.nodeCost = first.nodeCost
				joined = append(joined, set)
			}
		}
		delete(s.collectors, afterFirst) // it holds a whole simulation
	}
	slices.SortStableFunc(joined, func(left, right *fixSet) int {
		return cmp.Or(left.level.compare(right.level), len(left.fixes)-len(right.fixes))
	})
	s.followUpSets[first] = joined
	return joined
}

func (s *fixSet) sharesNode(other *fixSet) bool {
	for name := range s.targetNodes {
		if other.targetNodes[name] {
			return true
		}
	}
	return false
}

// fixSetsFromPoolPlans reuses each pool's plan that removes the target node, possibly as a side effect. For each such plan it yields the
// fixes of the step that removes the node, and then the fixes of all steps up to that one.
func (s *search) fixSetsFromPoolPlans(yield func([]*fixSet) bool) {
	for r := range s.poolPlans() {
		last := slices.IndexFunc(r.steps, func(st planStep) bool { return st.Removed(s.node) })
		if last < 0 || r.goal.before != s.goal.before {
			continue
		}
		var all []*candidateFix
		for _, st := range r.steps[:last+1] {
			all = append(all, st.fixes...)
		}
		for _, fixes := range [][]*candidateFix{r.steps[last].fixes, all} {
			if !yield([]*fixSet{{fixes: fixes, level: levelOf(fixes), key: fmt.Sprint("path ", r.pools, len(fixes))}}) {
				return
			}
		}
	}
}

// poolPlans yields the scale-down plan of the target node's pool, then the plans of the other pools, then that of the whole cluster.
func (s *search) poolPlans() iter.Seq[*result] {
	names := []string{scaledown.PoolOf(s.cluster, s.node)}
	for _, pool := range slices.Concat(s.baseline.Pools, s.baseline.Groups) {
		if pool.Name != names[0] && pool.Now.Nodes > 0 {
			names = append(names, pool.Name)
		}
	}
	if len(names) > 1 {
		names = append(names, "") // no name means all pools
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
