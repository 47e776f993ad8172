package placement

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// provision schedules the pending pods and finishes the running deletions. A node whose drain is blocked stays, and keeps consuming the
// budgets.
func (s *settler) provision() {
	command := Command{Step: Provisioning, Record: s.newRecord(choice{})}
	withoutKarpenter := len(s.cluster.Pools) == 0
	t := s.runTrial(trialRequest{maxNewNodes: anyNumber, scheduler: withoutKarpenter, autoscaler: withoutKarpenter, scored: withoutKarpenter})
	s.recordUndecided(t)
	launched := map[*claim]*host{}
	for _, c := range t.claims {
		r := cheapestLaunch(c)
		if r == nil {
			s.provisioningDoubts = addDoubt(s.provisioningDoubts, c.pods[0].pod, DoubtOthers)
			continue
		}
		launched[c] = s.launch(r)
		command.Launched = append(command.Launched, *r)
	}
	s.movePods(t, launched)
	for _, h := range s.hosts {
		stillHasPods := slices.ContainsFunc(h.residents, func(r *resident) bool { return r.reschedulable && r.on == h })
		if !h.gone && h.node.MarkedForDeletion() && !stillHasPods && !s.known.EndlessDrains[h.node.Name()] {
			s.removeBy(&command, h)
		}
	}
	s.recordPendingPods()
	s.poolBudgetCache = nil
	if len(command.Removed)+len(command.Launched) > 0 {
		s.commands = append(s.commands, command)
	}
}

// recordUndecided adds to s.leftOut the pods that a trial has placed without knowing that they can run there.
func (s *settler) recordUndecided(t *trial) {
	unknown := map[*claim]bool{}
	for _, c := range t.claims {
		unknown[c] = cheapestLaunch(c) == nil
	}
	for _, placed := range t.placed {
		if unknown[placed.at.claim] {
			s.leftOut = append(s.leftOut, Doubt{placed.pod, DoubtNewNode})
		} else if slices.Contains(s.doubtsOf(placed.resident, t.scheduler), DoubtNamespaces) {
			s.leftOut = append(s.leftOut, Doubt{placed.pod, DoubtNamespaces})
		}
	}
}

// recordPendingPods records the waiting pods that provisioning did not place as pending. They keep waiting only if a NodePool has limits:
// such a pod then takes part in every later trial, because it can use the capacity that a leaving node frees.
func (s *settler) recordPendingPods() {
	hasLimits := slices.ContainsFunc(s.templates, func(t *template) bool { return len(t.Spec.Limits) > 0 })
	var waiting []*resident
	recorded := map[*corev1.Pod]bool{} // by an earlier run
	for _, pod := range s.pending {
		recorded[pod] = true
	}
	s.stillPending = nil
	for _, r := range s.waiting {
		unplaced := r.on == nil && r.placedAt.host == nil && r.placedAt.claim == nil
		if unplaced && !recorded[r.pod] {
			s.pending = append(s.pending, r.pod)
		}
		if unplaced {
			s.stillPending = append(s.stillPending, r)
		}
		r.waiting = unplaced && hasLimits
		if r.waiting {
			waiting = append(waiting, r)
		}
	}
	s.waiting = waiting
}

// cheapestLaunch returns the cheapest node that satisfies a claim, or nil if too little is known of its instance types.
func cheapestLaunch(c *claim) *Replacement {
	filter := offeringFilterOf(c.labels)
	keys := slices.Collect(maps.Keys(c.labels))
	return cheapestReplacement(filterOptions(c.options, func(o *instanceOption) bool { return missingTypeData(o, c, keys, filter) == "" }), c, filter)
}

// replaceDriftedNode replaces one drifted node with as many nodes as its pods need, at any price, and reports whether it did
// (pkg/controllers/disruption/drift.go).
func (s *settler) replaceDriftedNode() bool {
	hosts := s.driftCandidates()
	for i, h := range hosts {
		t := s.runTrial(trialRequest{leaving: []*host{h}, pods: h.candidate.pods, maxNewNodes: anyNumber})
		var replacements []*Replacement
		for _, c := range t.claims {
			replacements = append(replacements, cheapestLaunch(c))
		}
		if slices.Contains(replacements, nil) {
			t.doubts = addDoubt(t.doubts, nil, DoubtPrices)
		}
		s.irreplaceable[h.node.Name()] = t.unschedulable != nil
		if t.unschedulable == nil && len(t.doubts) == 0 {
			s.execute(choice{step: Drift, tied: tiedWith(t.leaving, hosts[i:], compareDrifted)}, t.leaving, t, replacements...)
			return true
		}
		s.failedDrift[h] = true
		s.addDoubts(t.doubts)
	}
	return false
}

// driftCandidates returns the drifted nodes that no blocker or budget keeps, except those that have already failed. Empty nodes come first,
// then the earliest to drift.
func (s *settler) driftCandidates() []*host {
	var hosts []*host
	for _, h := range s.hosts {
		if !h.isDriftCandidate() || s.failedDrift[h] {
			continue
		}
		s.candidateStateOf(h) // fills in h.candidate and h.blockers
		if s.poolBudgets()[h.pool].allowed[karpenter.Drifted] > 0 && !slices.ContainsFunc(h.blockers, func(b disruption.Blocker) bool { return !b.Forgiven }) {
			hosts = append(hosts, h)
		}
	}
	slices.SortStableFunc(hosts, compareDrifted)
	return hosts
}

func compareDrifted(left, right *host) int {
	since := func(h *host) time.Time {
		return h.node.NodeClaim.Condition(karpenter.ConditionDrifted).LastTransitionTime.Time
	}
	emptyFirst := min(len(left.candidate.pods), 1) - min(len(right.candidate.pods), 1)
	return cmp.Or(emptyFirst, since(left).Compare(since(right)))
}

// isDriftCandidate reports whether the host has drifted and belongs to a NodePool that is not static.
func (h *host) isDriftCandidate() bool {
	if h.gone || h.pool == nil || !h.node.Managed() {
		return false
	}
	return h.node.NodeClaim.IsTrue(karpenter.ConditionDrifted) && !h.pool.IsStatic()
}

func (s *settler) addDoubts(doubts []Doubt) {
	for _, d := range doubts {
		s.doubts = addDoubt(s.doubts, d.Pod, d.Why)
	}
}

// resetFailedCandidates makes the candidates that failed eligible again.
func (s *settler) resetFailedCandidates() {
	clear(s.failedSingleNode)
	clear(s.failedDrift)
	s.failedMultiNode = nil
}

// runDisruptionPass executes the command of the first of Karpenter's disruption methods that has one, and reports whether another pass may
// find more.
func (s *settler) runDisruptionPass() bool {
	s.doubts = slices.Clone(s.provisioningDoubts)
	empty, occupied := s.consolidationCandidates()
	if len(empty) > 0 {
		if s.cluster.Rules.DriftBeforeEmptiness && s.replaceDriftedNode() {
			return true
		}
		leaving := s.withinBudgets(sortCandidates(empty), karpenter.Empty)
		s.execute(choice{step: Emptiness, tied: tiedWith(leaving, empty, compareCandidates)}, leaving, nil)
		return true
	}
	// A large cluster skips the candidates that failed earlier, and retries them in another pass once nothing else is left to do.
	if len(s.hosts) < largeCluster {
		s.resetFailedCandidates()
	}
	postponed := len(s.failedSingleNode)+len(s.failedDrift) > 0 || s.failedMultiNode != nil
	s.spend(queueEffort * len(occupied))
	occupied = sortCandidates(occupied)
	if s.replaceDriftedNode() || s.consolidateMultiNode(occupied) || s.consolidateSingleNode(occupied) {
		return true
	}
	s.resetFailedCandidates()
	return postponed
}

// consolidationCandidates returns the empty and the occupied nodes that no blocker or budget keeps from consolidation.
func (s *settler) consolidationCandidates() (empty, occupied []*host) {
	for _, h := range s.hosts {
		if h.gone || h.pool == nil {
			continue
		}
		switch state := s.candidateStateOf(h); {
		case len(state.blockers) > 0, s.poolBudgets()[h.pool].allowed[state.reason()] == 0:
			continue
		case state.empty:
			empty = append(empty, h)
		default:
			occupied = append(occupied, h)
		}
	}
	return empty, occupied
}

// sortCandidates sorts hosts in place into the order in which Karpenter tries them. Their candidate state must be computed already. Ties,
// which Karpenter breaks at random, are broken by name.
func sortCandidates(hosts []*host) []*host {
	slices.SortFunc(hosts, func(left, right *host) int {
		return cmp.Or(compareCandidates(left, right), left.index-right.index)
	})
	return hosts
}

func compareCandidates(left, right *host) int {
	return cmp.Compare(left.candidate.order, right.candidate.order)
}

// withinBudgets returns the first hosts of each NodePool, as many as its disruption budgets allow for the reason.
func (s *settler) withinBudgets(hosts []*host, reason karpenter.Reason) []*host {
	var out []*host
	taken := map[*pool]int{}
	for _, h := range hosts {
		if taken[h.pool] < s.poolBudgets()[h.pool].allowed[reason] {
			taken[h.pool]++
			out = append(out, h)
		}
	}
	return out
}

// maxMultiNodeCandidates is how many nodes multi-node consolidation looks at.
const maxMultiNodeCandidates = 101

// consolidateMultiNode consolidates the longest prefix of the candidates that at most one node can replace, found by binary search, and
// reports whether there was one (pkg/controllers/disruption/multinodeconsolidation.go).
func (s *settler) consolidateMultiNode(candidates []*host) bool {
	hosts := s.withinBudgets(candidates, karpenter.Underutilized)
	if len(hosts) < 2 {
		return false
	}
	// The two first candidates identify the batch. Skip it if it has already failed.
	first := []*candidateState{hosts[0].candidate, hosts[1].candidate}
	if slices.Equal(s.failedMultiNode, first) {
		return false
	}
	best, plan := s.longestBatch(hosts)
	if best == nil {
		s.failedMultiNode = first
		return false
	}
	rivals := s.withBatchRivals(tiedWith(plan.leaving, candidates, compareCandidates), plan.leaving, candidates)
	s.execute(choice{step: MultiNode, tied: rivals, score: best.score}, plan.leaving, plan, best.Replacement)
	return true
}

// longestBatch searches for the longest prefix of at least two hosts that can be consolidated together. It returns nil if it finds none.
func (s *settler) longestBatch(hosts []*host) (best *Verdict, plan *trial) {
	hosts = hosts[:min(len(hosts), maxMultiNodeCandidates)]
	for low, high := 1, len(hosts)-1; low <= high; {
		last := (low + high) / 2
		if v, t := s.computeConsolidation(hosts[:last+1], false); v.Decision == Delete || v.Decision == Replace {
			best = v
			plan = t
			low = last + 1
		} else {
			high = last - 1
		}
	}
	return best, plan
}

// consolidateSingleNode deletes or replaces the first candidate that allows it, taking the NodePools in turns, and reports whether there
// was one (pkg/controllers/disruption/singlenodeconsolidation.go).
func (s *settler) consolidateSingleNode(candidates []*host) bool {
	for _, h := range interleaveByNodePool(candidates) {
		if s.failedSingleNode[h] == h.candidate { // it already failed with the same pods
			continue
		}
		v, t := s.computeConsolidation([]*host{h}, false)
		if v.Decision == Delete || v.Decision == Replace {
			rivals := s.withBatchRivals(s.singleNodeRivals(h, candidates), t.leaving, candidates)
			s.execute(choice{step: SingleNode, tied: rivals, score: v.score}, t.leaving, t, v.Replacement)
			return true
		}
		s.failedSingleNode[h] = h.candidate
		s.addDoubts(v.Doubts)
	}
	return false
}

// interleaveByNodePool returns the first candidate of each NodePool, then the second of each, and so on.
func interleaveByNodePool(candidates []*host) []*host {
	var turns [][]*host
	seen := map[*pool]int{}
	for _, h := range candidates {
		turn := seen[h.pool]
		seen[h.pool]++
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], h)
	}
	return slices.Concat(turns...)
}
