package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxFixesPerNode bounds the fixes that a plan makes to free one node. A question about that node has no such limit.
const maxFixesPerNode = 5

// fixSet is a set of fixes that the search tries together, as a candidate for one plan step.
type fixSet struct {
	fixes []*candidateFix
	level level
	key   string
	// targetNodes are the nodes that the fixes should free. nodeCost is their cost, which is about the most that the set can save.
	targetNodes map[string]bool
	nodeCost    float64
	// trimmable is set if the fixes are sorted by value, and the first ones may be enough. parts are the fix sets that it merges.
	trimmable bool
	parts     []*fixSet
	// onlyUnblocks is set if the fixes remove all blockers of one target node, and change nothing else.
	onlyUnblocks bool
}

// level is the search order of a fix set: first by tier, then changes of settings before those that need a workload's owner, then by risk.
type level struct {
	tier       tier
	needsOwner bool
	risk       report.Risk
}

// levelOf returns the search order of a set of fixes: their highest tier and risk, and whether any of them needs a workload's owner.
func levelOf(fixes []*candidateFix) level {
	l := level{risk: highestRisk(fixes)}
	for _, candidate := range fixes {
		l.tier = max(l.tier, candidate.tier)
		l.needsOwner = l.needsOwner || !candidate.setting
	}
	return l
}

// compare returns a negative number if the search should try l before other, a positive number if after, and otherwise 0.
func (l level) compare(other level) int {
	rank := func(l level) int {
		if l.needsOwner {
			// The offset sorts this after every change of a setting, whose risk is at most ClusterSetting.
			return l.risk.Rank() + report.ClusterSetting.Rank() + 1
		}
		return l.risk.Rank()
	}
	return cmp.Or(cmp.Compare(l.tier, other.tier), rank(l)-rank(other))
}

func highestRisk(fixes []*candidateFix) report.Risk {
	return slices.MaxFunc(fixes, func(left, right *candidateFix) int { return left.risk.Rank() - right.risk.Rank() }).risk
}

// removesProtection reports whether the fixes weaken a protection that a workload may rely on, such as a PodDisruptionBudget.
func (s *fixSet) removesProtection() bool {
	return s.level.needsOwner && (s.level.tier > routine || s.level.risk.Rank() > report.LowerRequests.Rank())
}

// liftsPodConstraint reports whether one of the fixes lets a workload's pods run on further nodes.
func (s *fixSet) liftsPodConstraint() bool {
	return slices.ContainsFunc(s.fixes, func(candidate *candidateFix) bool { return candidate.forNeed && !candidate.setting })
}

func (s *fixSet) changesWholeCluster() bool {
	return slices.ContainsFunc(s.fixes, func(candidate *candidateFix) bool { return candidate.risk == report.ClusterSetting })
}

// changeCount returns the number of fixes in the fix set, which is used to rank fix sets by saving per change. A fix set that can be
// applied in part, such as lowering the requests of many workloads, counts as one change.
func (s *fixSet) changeCount() float64 {
	if s.trimmable {
		return 1
	}
	return float64(len(s.fixes))
}

// newFixSet sorts the fixes, so that equal sets get the same key.
func newFixSet(fixes []*candidateFix) *fixSet {
	fixes = slices.SortedStableFunc(slices.Values(fixes), func(left, right *candidateFix) int {
		return cmp.Or(left.risk.Rank()-right.risk.Rank(), cmp.Compare(left.key, right.key))
	})
	var keys []string
	for _, candidate := range fixes {
		keys = append(keys, candidate.key)
	}
	return &fixSet{fixes: fixes, level: levelOf(fixes), key: strings.Join(keys, "\n"), targetNodes: map[string]bool{}}
}

// mergeFixSets combines the fixes of several fix sets into one fix set that can later be trimmed. Testing the merged fix set takes only a few
// simulations, however many fix sets it contains.
func mergeFixSets(sets []*fixSet) *fixSet {
	merged := &fixSet{level: sets[0].level, key: fmt.Sprint("all of ", sets[0].level), targetNodes: map[string]bool{}, trimmable: true, parts: sets}
	seen := map[*candidateFix]bool{}
	for _, set := range sets {
		for _, candidate := range set.fixes {
			if !seen[candidate] {
				seen[candidate] = true
				merged.fixes = append(merged.fixes, candidate)
			}
		}
		maps.Copy(merged.targetNodes, set.targetNodes)
	}
	// A fix and its fallback are alternatives. If both are present, only the fallback is kept.
	merged.fixes = slices.DeleteFunc(merged.fixes, func(candidate *candidateFix) bool { return seen[candidate.fallback] })
	return merged
}

// fixSetCollector collects the fix sets of one forecast, each once.
type fixSetCollector struct {
	*search
	*candidates
	world *editedCluster
	byKey map[string]*fixSet
	// fixSets are sorted by level, and within a level by worth per change.
	fixSets []*fixSet
	// budgetSets is nil until higherBudgets has derived them.
	budgetSets []*fixSet
	// protections are the routine fixes that lift one. The value says whether a node that it protects also waits for a time.
	protections map[*candidateFix]bool
	// waiting has the time until which a window or a timed annotation holds a node. postponed are those nodes that need a fix as well.
	waiting   map[string]time.Time
	postponed []string
}

// candidateFixSets returns the fix sets that could free the nodes that remain in a forecast, in search order, and caches them.
func (s *search) candidateFixSets(from *forecast) *fixSetCollector {
	if s.collectors[from] != nil {
		return s.collectors[from]
	}
	collector := &fixSetCollector{search: s, candidates: s.newCandidates(from), world: &from.cluster, byKey: map[string]*fixSet{}, protections: map[*candidateFix]bool{}, waiting: map[string]time.Time{}}
	ofKarpenter, inGroups := from.verdicts()
	for _, v := range ofKarpenter {
		if pool, _ := v.Node.NodePool(); s.includesNode(pool, v.Node) && from.cluster.Cluster.Pools[pool] != nil {
			collector.addKarpenterNode(v)
		}
	}
	for _, v := range inGroups {
		if s.includesNode(v.Group.Name, v.Node) {
			blocks, needs := collector.fixer.GroupBlocks(v)
			collector.addNode(v.Node, blocks, needs)
		}
	}
	collector.addLowerRequestSets()
	slices.SortFunc(collector.fixSets, func(left, right *fixSet) int {
		return cmp.Or(left.level.compare(right.level), cmp.Compare(right.nodeCost/right.changeCount(), left.nodeCost/left.changeCount()), cmp.Compare(left.key, right.key))
	})
	s.collectors[from] = collector
	return collector
}

// addKarpenterNode adds the fix sets that could let Karpenter remove the node of verdict v.
func (c *fixSetCollector) addKarpenterNode(v *placement.Verdict) {
	deadNodeFixes := c.fixesFor(scaledown.Block{Check: scaledown.CheckDeadNode, Node: v.Node}, false)
	if len(deadNodeFixes) > 0 {
		c.addFixSet(deadNodeFixes, v.Node)
	}
	// Replacing a drifted node saves nothing, so only a question about that node looks for it.
	if blocks, drifted := c.fixer.DriftBlocks(v); drifted && c.node != "" && len(blocks) > 0 {
		c.addNode(v.Node, blocks, nil)
		return
	}
	c.addNode(v.Node, c.fixer.ConsolidationBlocks(v), c.fixer.ReasonsNeeded(v))
}

// addNode adds the fix sets that remove all blockers of a node: the first fix of each blocker, then the second, and so on.
// needs are the reasons why the node's pods cannot move elsewhere. A node whose blocker expires by itself is only recorded as waiting.
func (c *fixSetCollector) addNode(n *disruption.Node, blocks, needs []scaledown.Block) {
	fixesPerBlocker, until, hasPermanent := c.fixesOfBlockers(blocks)
	mustWait := !until.IsZero()
	c.recordProtections(fixesPerBlocker, mustWait)
	if hasPermanent {
		return
	}
	if mustWait {
		c.waiting[n.Name()] = until
		if len(fixesPerBlocker) > 0 {
			c.postponed = append(c.postponed, n.Name())
		}
		return
	}
	var fixesPerNeed [][]*candidateFix
	for _, b := range needs {
		fixesPerNeed = append(fixesPerNeed, c.fixesFor(b, true))
	}
	for _, unblocking := range unblockingAlternatives(fixesPerBlocker) {
		c.addCombinations(n, unblocking, fixesPerNeed)
	}
}

// fixesOfBlockers returns the fixes of each blocker that has any. until is the time when the last of the other blockers expires, and
// hasPermanent is true if one of them never does.
func (c *fixSetCollector) fixesOfBlockers(blocks []scaledown.Block) (fixesPerBlocker [][]*candidateFix, until time.Time, hasPermanent bool) {
	for _, b := range blocks {
		switch fixes := c.fixesFor(b, false); {
		case len(fixes) > 0:
			fixesPerBlocker = append(fixesPerBlocker, fixes)
		case b.Until.IsZero():
			hasPermanent = true
		case b.Until.After(until):
			until = b.Until
		}
	}
	return fixesPerBlocker, until, hasPermanent
}

// unblockingAlternatives returns lists of fixes that each remove all blockers: the first fix of each blocker, then the second, and so on. A
// blocker with fewer fixes repeats its last one. Without blockers, the result is one empty list.
func unblockingAlternatives(fixesPerBlocker [][]*candidateFix) [][]*candidateFix {
	count := 1
	for _, fixes := range fixesPerBlocker {
		count = max(count, len(fixes))
	}
	alternatives := make([][]*candidateFix, count)
	for i := range alternatives {
		for _, fixes := range fixesPerBlocker {
			alternatives[i] = appendUnique(alternatives[i], fixes[min(i, len(fixes)-1)])
		}
	}
	return alternatives
}

// recordProtections records, for each blocker of a node, the routine fix that would remove a protection such as a PodDisruptionBudget.
// mustWait means that the node must also wait for a timer or budget window.
func (c *fixSetCollector) recordProtections(fixesPerBlocker [][]*candidateFix, mustWait bool) {
	for _, fixes := range fixesPerBlocker {
		candidate := cmp.Or(fixes[0].fallback, fixes[0])
		removesProtection := candidate.risk.Rank() > report.LowerRequests.Rank()
		if candidate.tier == routine && removesProtection {
			c.protections[candidate] = c.protections[candidate] || mustWait
		}
	}
}

// addCombinations adds fix sets for node n: the unblocking fixes alone, and their combinations with the fixes that help the node's pods
// move elsewhere. It skips sets with more than maxFixesPerNode fixes, except for the unblocking fixes in a search for one node.
func (c *fixSetCollector) addCombinations(n *disruption.Node, unblocking []*candidateFix, fixesPerNeed [][]*candidateFix) {
	combinations := c.combineWithNeeds(n, unblocking, fixesPerNeed)
	if len(unblocking) > 0 && (c.node != "" || len(unblocking) <= maxFixesPerNode) {
		c.addFixSet(unblocking, n).onlyUnblocks = true
	}
	for _, fixes := range combinations {
		if len(fixes) > 0 && len(fixes) <= maxFixesPerNode {
			c.addFixSet(fixes, n)
		}
	}
}

// combineWithNeeds returns lists that extend the unblocking fixes of node n. The first adds the first fix of every need, where that is
// routine. Each of the others adds a single fix: one for a need or, if the node is blocked, lower requests of a workload on it.
func (c *fixSetCollector) combineWithNeeds(n *disruption.Node, unblocking []*candidateFix, fixesPerNeed [][]*candidateFix) [][]*candidateFix {
	singleFixes := slices.Concat(fixesPerNeed...)
	blocked := len(unblocking) > 0
	if lowerRequests := c.largestRightsizingOn(n); lowerRequests != nil && blocked {
		singleFixes = append(singleFixes, lowerRequests)
	}
	if blocked && c.limits.postpone {
		// In a large cluster, the mild fixes for the needs of a blocked node are postponed. Only the riskier ones are tried now.
		singleFixes = slices.DeleteFunc(singleFixes, func(candidate *candidateFix) bool { return candidate.risk.Rank() <= highestRisk(unblocking).Rank() })
		fixesPerNeed = nil
	}
	withRoutineFixes := unblocking
	for _, fixes := range fixesPerNeed {
		if len(fixes) > 0 && fixes[0].tier == routine {
			withRoutineFixes = appendUnique(withRoutineFixes, fixes[0])
		}
	}
	combinations := [][]*candidateFix{withRoutineFixes}
	for _, candidate := range singleFixes {
		combinations = append(combinations, appendUnique(unblocking, candidate))
	}
	return combinations
}

// largestRightsizingOn returns the fix that lowers the requests of the most oversized workload on a node. It skips workloads that an
// earlier step has edited, and returns nil if no fix frees enough for a plan step.
func (c *fixSetCollector) largestRightsizingOn(n *disruption.Node) *candidateFix {
	for _, sizing := range c.oversizedOn[n.Name()] {
		if sizing.freedCost >= c.minStepSaving && sizing.podSpecUnchangedIn(c.world) {
			return sizing.fix
		}
	}
	return nil
}

// addLowerRequestSets adds one fix set that lowers the requests of the oversized workloads, and another that includes those whose rollout
// causes downtime. They make room for the pods of any node.
func (c *fixSetCollector) addLowerRequestSets() {
	for _, risk := range []report.Risk{report.LowerRequests, report.Downtime} {
		candidate := &fixSet{level: level{needsOwner: true, risk: risk}, key: "requests " + string(risk), targetNodes: map[string]bool{}, trimmable: true}
		for _, rightsizing := range c.oversized {
			if rightsizing.fix.risk.Rank() <= risk.Rank() && rightsizing.podSpecUnchangedIn(c.world) {
				candidate.fixes = append(candidate.fixes, rightsizing.fix)
				c.addTargetNodes(candidate, rightsizing.nodes...)
			}
		}
		if len(candidate.fixes) > 0 && highestRisk(candidate.fixes) == risk { // otherwise the second set would repeat the first
			c.fixSets = append(c.fixSets, candidate)
		}
	}
}

// addFixSet finds or adds the fix set with these fixes, and makes n one of its target nodes.
func (c *fixSetCollector) addFixSet(fixes []*candidateFix, n *disruption.Node) *fixSet {
	candidate := newFixSet(fixes)
	if c.byKey[candidate.key] == nil {
		c.byKey[candidate.key] = candidate
		c.fixSets = append(c.fixSets, candidate)
	}
	c.addTargetNodes(c.byKey[candidate.key], n)
	return c.byKey[candidate.key]
}

// addTargetNodes records that candidate aims to free the nodes, and adds their cost to the fix set's possible saving.
func (c *fixSetCollector) addTargetNodes(candidate *fixSet, nodes ...*disruption.Node) {
	for _, n := range nodes {
		if !candidate.targetNodes[n.Name()] {
			candidate.targetNodes[n.Name()] = true
			candidate.nodeCost += c.nodeCost(n)
		}
	}
}

// nodeCost returns a node's cost in the unit of savings: dollars an hour, or CPUs if no price is known.
func (p *Planner) nodeCost(n *disruption.Node) float64 {
	var size placement.Size
	if n.Node != nil {
		size.Cores = n.Node.Status.Capacity.Cpu().AsApproximateFloat64()
	}
	var priced bool
	size.Cost, priced = p.baseline.cluster.Cluster.Price(n)
	if !priced {
		size.UnpricedCores = size.Cores
	}
	return p.measure(size)
}
