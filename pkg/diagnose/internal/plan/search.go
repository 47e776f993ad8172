package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// search answers one question. It chooses steps greedily: the lowest level first, and within it the largest saving for each change.
type search struct {
	*Planner
	// pools limit the search, and none is all. node is set instead if the question is about one.
	pools []string
	node  string
	brief bool
	goal  goal

	demands demands
	// sizings are of the workloads with idle requests. oversized are those with a fix, the largest first; oversizedOn by their nodes.
	sizings     map[change.Object]*rightsizing
	oversized   []*rightsizing
	oversizedOn map[string][]*rightsizing
	// averted is the loss for which sizes were withdrawn.
	averted sizes.Loss

	collectors   map[*forecast]*fixSetCollector
	followUpSets map[*fixSet][]*fixSet
	// failed has the saving of each fix set that was tried and is no step, so that only a goal which asks for less tries it again.
	failed map[attemptKey]float64
	// triedBefore are the keys of the fix sets that were tried before the last step.
	triedBefore map[string]bool
	// doubts are those of the fix sets that were tried, each kind once: one may have saved more than was simulated.
	doubts []placement.Doubt

	// limit is the effort at which the search stops, and bounded says that it or a simulation has.
	limit   int
	bounded bool
}

// attemptKey identifies a fix set that was tried from a forecast.
type attemptKey struct {
	from *forecast
	key  string
}

// planStep is an accepted fix set, with the forecast after it and all earlier plan steps are applied.
type planStep struct {
	fixes []*candidateFix
	*forecast
	// verdict has the step's harm, or the words for its protection, and the warnings about the pods that it puts at risk.
	verdict check.Remedy
}

// result is a finished search. Without steps, its goal is the first one.
type result struct {
	*search
	steps []planStep
}

// newSearch returns a search for the pools or the node in q. It stops when the total simulation work exceeds limit.
func (p *Planner) newSearch(q question, limit int) *search {
	s := &search{Planner: p, node: q.node, brief: q.brief, goal: goal{before: p.baseline}, limit: limit, bounded: p.baseline.Bounded,
		collectors: map[*forecast]*fixSetCollector{}, followUpSets: map[*fixSet][]*fixSet{}, failed: map[attemptKey]float64{}}
	if q.pools != "" {
		s.pools = strings.Split(q.pools, "\n")
	}
	return s
}

// includesPool reports whether the search may propose fixes for a pool. It excludes pools with high turnover, because every step adds
// evictions.
func (s *search) includesPool(pool string) bool {
	return (len(s.pools) == 0 || slices.Contains(s.pools, pool)) && !scaledown.HasDisruptiveTurnover(s.cluster, pool)
}

// includesNode reports whether the search may propose fixes for node n, which belongs to the named pool.
func (s *search) includesNode(pool string, n *disruption.Node) bool {
	return (s.node == "" || s.node == n.Name()) && s.includesPool(pool)
}

// shouldStop reports whether the search has exceeded its limit on simulation work or was cancelled. In the first case it sets s.bounded.
func (s *search) shouldStop() bool {
	s.bounded = s.bounded || s.effort.Spent > s.limit
	return s.effort.Spent > s.limit || s.err != nil
}

// solve tries the goals in order of preference, and returns the plan steps for the first goal that can be reached.
func (s *search) solve() *result {
	if !s.baseline.complete() || (s.node != "" && !s.mayFreeNode()) {
		return &result{search: s}
	}
	if s.node == "" {
		s.findOversized()
	}
	for s.goal = range s.goals {
		if s.node != "" && s.goal.before.Removed(s.node) { // waiting is enough
			return &result{search: s}
		}
		if steps := s.findSteps(); len(steps) > 0 {
			return &result{s, s.secureSteps(steps)}
		}
	}
	s.goal = goal{before: s.baseline, minSaving: s.minStepSaving}
	return &result{search: s}
}

// mayFreeNode reports whether it is worth searching for a fix that frees the target node. It is not if the node is removed anyway, has no
// pool, or is in a pool that the search excludes, such as one with high node turnover.
func (s *search) mayFreeNode() bool {
	pool := scaledown.PoolOf(s.cluster, s.node)
	return pool != "" && s.includesPool(pool) && !s.baseline.Removed(s.node)
}

// findSteps greedily chooses steps toward the current goal. A search for one node returns at most one step.
func (s *search) findSteps() (steps []planStep) {
	s.triedBefore = map[string]bool{}
	for current := s.goal.before; current.complete() && !s.shouldStop(); {
		set, after := s.nextFixSet(current, len(steps))
		if set == nil {
			break
		}
		if s.node != "" {
			return []planStep{s.minimalStep(set, after)}
		}
		steps = append(steps, planStep{fixes: set.fixes, forecast: after})
		current = after
	}
	return s.simplifySteps(steps)
}

// nextFixSet picks the fixes for the next plan step. It returns the best fix set, with its forecast, from the first batch of candidates in
// which one reaches the goal, or nil if none does. current is the forecast after the stepsTaken steps so far.
func (s *search) nextFixSet(current *forecast, stepsTaken int) (*fixSet, *forecast) {
	var tried []*fixSet
	for sets := range s.fixSetBatches(current, stepsTaken) {
		if s.brief && stepsTaken > 0 && slices.ContainsFunc(sets, func(set *fixSet) bool { return set.trimmable }) {
			break // such a step is costly to find, and a brief answer does not show it
		}
		best, after := s.bestFixSet(current, sets)
		tried = append(tried, sets...)
		if best == nil && !s.shouldStop() {
			continue
		}
		s.markTriedBefore(current, tried)
		if best != nil && s.node == "" && best.changesWholeCluster() {
			return s.preferLiftedBlocker(current, best, after)
		}
		return best, after
	}
	return nil, nil
}

// preferLiftedBlocker returns a fix set that only lifts blockers, if it saves as much in the same pools as a setting for the whole cluster.
// Otherwise it returns the setting.
func (s *search) preferLiftedBlocker(current *forecast, setting *fixSet, withSetting *forecast) (*fixSet, *forecast) {
	effect := s.effect(current, withSetting)
	pools := map[string]bool{}
	for _, node := range effect.Frees {
		pools[scaledown.PoolOf(s.cluster, node)] = true
	}
	isInPools := func(node string) bool { return pools[scaledown.PoolOf(s.cluster, node)] }
	enough := effect.Saving - s.minDifference
	tries := s.limits.followUps
	for _, set := range s.candidateFixSets(current).fixSets {
		isRival := set.onlyUnblocks && set.level.tier < lastResort && !set.changesWholeCluster() && set.nodeCost >= enough
		if !isRival || tries == 0 || !slices.ContainsFunc(slices.Collect(maps.Keys(set.targetNodes)), isInPools) {
			continue
		}
		tries--
		if rival, after := s.tryFixSet(current, set); rival != nil && s.saving(current, after) >= enough {
			return rival, after
		}
	}
	return setting, withSetting
}

// markTriedBefore records which of the fix sets that were tried from a forecast can be postponed in later steps: those that failed, and
// merged ones together with their parts.
func (s *search) markTriedBefore(from *forecast, tried []*fixSet) {
	for _, set := range tried {
		_, failed := s.failed[attemptKey{from, set.key}]
		isMerged := len(set.parts) > 0
		for _, part := range append(set.parts, set) {
			s.triedBefore[part.key] = s.triedBefore[part.key] || failed || isMerged
		}
	}
}

// bestFixSet simulates the fix sets and returns the one that saves the most per change, with its forecast. A search for one node
// returns the first fix set that frees the node, which has the fewest changes.
func (s *search) bestFixSet(from *forecast, sets []*fixSet) (best *fixSet, after *forecast) {
	var bestSaving float64
	for _, set := range sets {
		// A fix set saves at most about the cost of its nodes, and the sets are sorted by that cost per change.
		cannotWin := best != nil && (s.node != "" || set.nodeCost/set.changeCount() <= bestSaving)
		if cannotWin || s.shouldStop() {
			break
		}
		if set, f := s.tryFixSet(from, set); set != nil && (best == nil || s.saving(from, f)/set.changeCount() > bestSaving) {
			best = set
			after = f
			bestSaving = s.saving(from, f) / set.changeCount()
		}
	}
	return best, after
}

// tryFixSet simulates a fix set and returns it with the resulting forecast, or nil if it does not reach the goal. A fix set that
// can be applied in part is trimmed to the fixes that are needed.
func (s *search) tryFixSet(from *forecast, set *fixSet) (*fixSet, *forecast) {
	key := attemptKey{from, set.key}
	if saving, failed := s.failed[key]; failed && saving < s.goal.minSaving {
		return nil, nil
	}
	trimmed := *set
	f := s.simulateFixes(from, set.fixes)
	if f == nil && set.trimmable {
		trimmed.fixes = applicableFixes(from.cluster, set.fixes)
		f = s.simulateFixes(from, trimmed.fixes)
	}
	if f != nil {
		s.addDoubts(f.realDoubts())
	}
	if !s.reachesGoal(from, set, f) {
		s.failed[key] = s.saving(from, f)
		if s.failed[key] >= s.goal.minSaving {
			s.failed[key] = 0 // it failed for another reason, so a lower goal does not retry it
		}
		return nil, nil
	}
	isOneReview := hasManySizes(trimmed.fixes) && len(set.parts) == 0
	if set.trimmable && !isOneReview {
		trimmed.fixes, f = s.shortestPrefix(from, trimmed.fixes, f)
		trimmed.fixes, f = s.dropUnusedFixes(from, &trimmed, f)
	}
	return &trimmed, f
}

// simulateFixes applies the fixes to a forecast's cluster and returns the new forecast, or nil if they cannot be applied.
func (s *search) simulateFixes(from *forecast, fixes []*candidateFix) *forecast {
	cluster, steps, ok := applyFixes(from.cluster, fixes)
	if !ok {
		return nil
	}
	f := s.forecastAfter(from, cluster)
	f.steps = steps
	s.bounded = s.bounded || f.Bounded
	return f
}

// applyFixes returns the simulated cluster with the fixes applied, and the steps that were applied, which are exactly those that the plan
// prints. ok is false if a fix cannot be applied.
func applyFixes(cluster editedCluster, fixes []*candidateFix) (_ editedCluster, all change.Steps, ok bool) {
	var edits []change.Edit
	for i, candidate := range fixes {
		steps := candidate.steps(&cluster)
		if len(steps) == 0 {
			return cluster, nil, false
		}
		editsNodePool := resolveNodePoolEdits(&cluster, steps)
		all = append(all, steps...)
		edits = append(edits, steps.Edits()...)
		// Edits of a NodePool are applied at once, because later steps depend on them. The others share one pass over the pods.
		if editsNodePool || i == len(fixes)-1 {
			var err error
			cluster, err = cluster.withEdits(edits)
			if err != nil {
				return cluster, nil, false
			}
			edits = nil
		}
	}
	return cluster, all, true
}

// resolveNodePoolEdits resolves each edit of a NodePool in the steps, in place, against that NodePool in the cluster. It reports whether
// there is such an edit.
func resolveNodePoolEdits(cluster *editedCluster, steps change.Steps) (editsNodePool bool) {
	for _, step := range steps {
		for i, e := range step.Edits {
			if e.Kind == "NodePool" {
				step.Edits[i], _ = e.Resolved(cluster.Cluster.Pools[e.Name].Raw) // withEdits reports the same error
				editsNodePool = true
			}
		}
	}
	return editsNodePool
}

// applicableFixes returns the fixes without those that conflict with an earlier one.
func applicableFixes(cluster editedCluster, fixes []*candidateFix) (out []*candidateFix) {
	for _, proposed := range fixes {
		if next, _, ok := applyFixes(cluster, []*candidateFix{proposed}); ok {
			cluster = next
			out = append(out, proposed)
		}
	}
	return out
}

// addDoubts records the reasons why a simulation may be inaccurate, and skips reasons that are already recorded.
func (s *search) addDoubts(doubts []placement.Doubt) {
	for _, d := range doubts {
		if !slices.ContainsFunc(s.doubts, func(have placement.Doubt) bool { return have.Why == d.Why }) {
			s.doubts = append(s.doubts, d)
		}
	}
}
