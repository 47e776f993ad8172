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

// move is a set of fixes that the search tries together, as a candidate for one step of the plan.
type move struct {
	fixes []*proposal
	level level
	key   string
	// nodes are those that it is meant for, and worth is what they cost: about the most that it can save.
	nodes map[string]bool
	worth float64
	// divisible: the fixes are in the order of their worth, and the first ones may be enough. parts are the moves that it unites.
	divisible bool
	parts     []*move
	// unblocks: the move lifts all blockers of one of its nodes, and does no more.
	unblocks bool
}

// level is the search order of a move: first by tier, then changes of settings before those that need a workload's owner, then by risk.
type level struct {
	tier       tier
	needsOwner bool
	risk       report.Risk
}

// levelOf returns the search order of a set of fixes: their highest tier and risk, and whether any of them needs a workload's owner.
func levelOf(fixes []*proposal) level {
	l := level{risk: highestRisk(fixes)}
	for _, proposal := range fixes {
		l.tier = max(l.tier, proposal.tier)
		l.needsOwner = l.needsOwner || !proposal.setting
	}
	return l
}

// compare returns a negative number if the search should try l before other, a positive number if after, and otherwise 0.
func (l level) compare(other level) int {
	rank := func(l level) int {
		if l.needsOwner {
			return l.risk.Rank() + report.ClusterSetting.Rank() + 1
		}
		return l.risk.Rank()
	}
	return cmp.Or(cmp.Compare(l.tier, other.tier), rank(l)-rank(other))
}

func highestRisk(fixes []*proposal) report.Risk {
	return slices.MaxFunc(fixes, func(left, right *proposal) int { return left.risk.Rank() - right.risk.Rank() }).risk
}

// removesProtection reports whether the move's fixes weaken a protection that a workload may rely on, such as a PodDisruptionBudget.
func (m *move) removesProtection() bool {
	return m.level.needsOwner && (m.level.tier > routine || m.level.risk.Rank() > report.LowerRequests.Rank())
}

// changeCount returns the number of fixes in the move, which is used to rank moves by saving per change. A move that can be applied in
// part, such as lowering the requests of many workloads, counts as one change.
func (m *move) changeCount() float64 {
	if m.divisible {
		return 1
	}
	return float64(len(m.fixes))
}

// newMove returns a move, which is a set of fixes that are tried together. It sorts the fixes, so that equal sets get the same key.
func newMove(fixes []*proposal) *move {
	fixes = slices.SortedStableFunc(slices.Values(fixes), func(left, right *proposal) int {
		return cmp.Or(left.risk.Rank()-right.risk.Rank(), cmp.Compare(left.summary(), right.summary()))
	})
	var summaries []string
	for _, proposal := range fixes {
		summaries = append(summaries, proposal.summary())
	}
	return &move{fixes: fixes, level: levelOf(fixes), key: strings.Join(summaries, "\n"), nodes: map[string]bool{}}
}

// mergeMoves combines the fixes of several moves into one move that can later be trimmed. Testing the merged move takes only a few
// simulations, however many moves it contains.
func mergeMoves(moves []*move) *move {
	merged := &move{level: moves[0].level, key: fmt.Sprint("all of ", moves[0].level), nodes: map[string]bool{}, divisible: true, parts: moves}
	seen := map[*proposal]bool{}
	for _, m := range moves {
		for _, proposal := range m.fixes {
			if !seen[proposal] {
				seen[proposal] = true
				merged.fixes = append(merged.fixes, proposal)
			}
		}
		maps.Copy(merged.nodes, m.nodes)
	}
	merged.fixes = slices.DeleteFunc(merged.fixes, func(proposal *proposal) bool { return seen[proposal.next] })
	return merged
}

// moveCollector collects the moves of one outcome, each once.
type moveCollector struct {
	*search
	*candidates
	world *world
	byKey map[string]*move
	// moves have the lowest level first, and within it the most worth for each change.
	moves []*move
	// protections are the routine fixes that lift one. The value says whether a node that it protects also waits for a time.
	protections map[*proposal]bool
	// waiting has the time until which a window or a timer holds a node. postponed are those nodes that need a fix as well.
	waiting   map[string]time.Time
	postponed []string
}

// candidateMoves returns the moves that could free the nodes that remain in a forecast, in search order, and caches them. A move is a set
// of fixes that a node needs together.
func (s *search) candidateMoves(from *outcome) *moveCollector {
	if s.movers[from] != nil {
		return s.movers[from]
	}
	m := &moveCollector{search: s, candidates: s.newCandidates(from), world: &from.world, byKey: map[string]*move{}, protections: map[*proposal]bool{}, waiting: map[string]time.Time{}}
	ofKarpenter, inGroups := from.verdicts()
	for _, v := range ofKarpenter {
		if pool, _ := v.Node.NodePool(); s.includesNode(pool, v.Node) && from.world.Cluster.Pools[pool] != nil {
			m.addKarpenterNode(v)
		}
	}
	for _, v := range inGroups {
		if s.includesNode(v.Group.Name, v.Node) {
			blocks, needs := m.fixer.GroupBlocks(v)
			m.addNode(v.Node, blocks, needs)
		}
	}
	m.addLowerRequestMoves()
	slices.SortFunc(m.moves, func(left, right *move) int {
		return cmp.Or(left.level.compare(right.level), cmp.Compare(right.worth/right.changeCount(), left.worth/left.changeCount()), cmp.Compare(left.key, right.key))
	})
	s.movers[from] = m
	return m
}

// addKarpenterNode adds the moves (sets of fixes) that could let Karpenter remove the node of verdict v.
func (m *moveCollector) addKarpenterNode(v *placement.Verdict) {
	dead := m.proposalsFor(scaledown.Block{Check: scaledown.CheckDeadNode, Node: v.Node}, false)
	if len(dead) > 0 {
		m.addMove(dead, v.Node)
	}
	// Replacing a drifted node saves nothing, so only a question about that node looks for it.
	if blocks, drifted := m.fixer.DriftBlocks(v); drifted && m.node != "" && len(blocks) > 0 {
		m.addNode(v.Node, blocks, nil)
		return
	}
	m.addNode(v.Node, m.fixer.ConsolidationBlocks(v), m.fixer.ReasonsNeeded(v))
}

// addNode adds the moves (sets of fixes) that remove all blockers of a node: the first fix of each blocker, then the second, and so on.
// needs are the reasons why the node's pods cannot move elsewhere. A node whose blocker expires by itself is only recorded as waiting.
func (m *moveCollector) addNode(n *disruption.Node, blocks, needs []scaledown.Block) {
	var fixesPerBlocker [][]*proposal
	var until time.Time
	longest := 1
	removable := true
	for _, b := range blocks {
		if list := m.proposalsFor(b, false); len(list) > 0 {
			fixesPerBlocker = append(fixesPerBlocker, list)
			longest = max(longest, len(list))
		} else {
			removable = removable && !b.Until.IsZero()
			if b.Until.After(until) {
				until = b.Until
			}
		}
	}
	m.recordProtections(fixesPerBlocker, !until.IsZero())
	switch {
	case !removable:
		return
	case !until.IsZero():
		m.waiting[n.Name()] = until
		if len(fixesPerBlocker) > 0 {
			m.postponed = append(m.postponed, n.Name())
		}
		return
	}
	var fixesPerNeed [][]*proposal
	for _, b := range needs {
		fixesPerNeed = append(fixesPerNeed, m.proposalsFor(b, true))
	}
	for i := range longest {
		var unblocking []*proposal
		for _, list := range fixesPerBlocker {
			unblocking = appendUnique(unblocking, list[min(i, len(list)-1)])
		}
		m.addCombinations(n, unblocking, fixesPerNeed)
	}
}

// recordProtections records, for each blocker of a node, the routine fix that would remove a protection such as a PodDisruptionBudget.
// waits means that the node must also wait for a timer or budget window.
func (m *moveCollector) recordProtections(fixesPerBlocker [][]*proposal, waits bool) {
	for _, list := range fixesPerBlocker {
		if proposal := cmp.Or(list[0].next, list[0]); proposal.tier == routine && proposal.risk.Rank() > report.LowerRequests.Rank() {
			m.protections[proposal] = m.protections[proposal] || waits
		}
	}
}

// addCombinations adds moves (sets of fixes) for node n: the unblocking fixes alone, together with each single fix that helps the node's
// pods move elsewhere, and together with the first routine fix from every list in helping.
func (m *moveCollector) addCombinations(n *disruption.Node, unblocking []*proposal, helping [][]*proposal) {
	singleHelpers := slices.Concat(helping...)
	blocked := len(unblocking) > 0
	oversized := m.oversizedOn[n.Name()]
	if i := slices.IndexFunc(oversized, func(rightsizing *rightsizing) bool {
		return rightsizing.worth >= m.minStepSaving && rightsizing.podSpecUnchangedIn(m.world)
	}); i >= 0 && blocked {
		singleHelpers = append(singleHelpers, oversized[i].fix)
	}
	if blocked && m.limits.postpone {
		singleHelpers = slices.DeleteFunc(singleHelpers, func(proposal *proposal) bool { return proposal.risk.Rank() <= highestRisk(unblocking).Rank() })
		helping = nil
	}
	all := unblocking
	for _, list := range helping {
		if len(list) > 0 && list[0].tier == routine {
			all = appendUnique(all, list[0])
		}
	}
	sets := [][]*proposal{unblocking, all}
	for _, proposal := range singleHelpers {
		sets = append(sets, appendUnique(unblocking, proposal))
	}
	for i, fixes := range sets {
		if len(fixes) > 0 && ((i == 0 && m.node != "") || len(fixes) <= maxFixesPerNode) {
			added := m.addMove(fixes, n)
			added.unblocks = added.unblocks || i == 0
		}
	}
}

// addLowerRequestMoves adds one move that lowers the requests of the oversized workloads, and another that includes those whose rollout
// causes downtime. They make room for the pods of any node.
func (m *moveCollector) addLowerRequestMoves() {
	for _, risk := range []report.Risk{report.LowerRequests, report.Downtime} {
		candidate := &move{level: level{needsOwner: true, risk: risk}, key: "requests " + string(risk), nodes: map[string]bool{}, divisible: true}
		for _, rightsizing := range m.oversized {
			if rightsizing.fix.risk.Rank() <= risk.Rank() && rightsizing.podSpecUnchangedIn(m.world) {
				candidate.fixes = append(candidate.fixes, rightsizing.fix)
				m.addTargetNodes(candidate, rightsizing.on...)
			}
		}
		if len(candidate.fixes) > 0 && highestRisk(candidate.fixes) == risk {
			m.moves = append(m.moves, candidate)
		}
	}
}

// addMove finds or adds the move with these fixes, and makes n one of its target nodes.
func (m *moveCollector) addMove(fixes []*proposal, n *disruption.Node) *move {
	candidate := newMove(fixes)
	if m.byKey[candidate.key] == nil {
		m.byKey[candidate.key] = candidate
		m.moves = append(m.moves, candidate)
	}
	m.addTargetNodes(m.byKey[candidate.key], n)
	return m.byKey[candidate.key]
}

// addTargetNodes records that the candidate move aims to free the nodes, and adds their cost to the move's possible saving.
func (m *moveCollector) addTargetNodes(candidate *move, nodes ...*disruption.Node) {
	for _, n := range nodes {
		if !candidate.nodes[n.Name()] {
			candidate.nodes[n.Name()] = true
			candidate.worth += m.nodeCost(n)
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
	size.Cost, priced = p.start.world.Cluster.Price(n)
	if !priced {
		size.UnpricedCores = size.Cores
	}
	return p.measure(size)
}
