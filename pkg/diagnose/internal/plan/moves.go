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

// level orders moves: by tier, then settings before what needs an owner, then by risk.
type level struct {
	tier       tier
	needsOwner bool
	risk       report.Risk
}

func levelOf(fixes []*proposal) level {
	l := level{risk: highestRisk(fixes)}
	for _, f := range fixes {
		l.tier, l.needsOwner = max(l.tier, f.tier), l.needsOwner || !f.setting
	}
	return l
}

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
	return slices.MaxFunc(fixes, func(a, b *proposal) int { return a.risk.Rank() - b.risk.Rank() }).risk
}

// liftsProtection reports whether the move gives up something that a workload may rely on.
func (m *move) liftsProtection() bool {
	return m.level.needsOwner && (m.level.tier > routine || m.level.risk.Rank() > report.LowerRequests.Rank())
}

// changeCount returns the number of changes, by which the move's saving is divided for ranking. A divisible move, such as lower requests
// for many workloads, counts as one.
func (m *move) changeCount() float64 {
	if m.divisible {
		return 1
	}
	return float64(len(m.fixes))
}

func newMove(fixes []*proposal) *move {
	fixes = slices.SortedStableFunc(slices.Values(fixes), func(a, b *proposal) int {
		return cmp.Or(a.risk.Rank()-b.risk.Rank(), cmp.Compare(a.summary(), b.summary()))
	})
	var summaries []string
	for _, f := range fixes {
		summaries = append(summaries, f.summary())
	}
	return &move{fixes: fixes, level: levelOf(fixes), key: strings.Join(summaries, "\n"), nodes: map[string]bool{}}
}

// mergeMoves combines moves into one divisible move, which takes only a few simulations however many they are.
func mergeMoves(moves []*move) *move {
	all := &move{level: moves[0].level, key: fmt.Sprint("all of ", moves[0].level), nodes: map[string]bool{}, divisible: true, parts: moves}
	seen := map[*proposal]bool{}
	for _, m := range moves {
		for _, f := range m.fixes {
			if !seen[f] {
				seen[f], all.fixes = true, append(all.fixes, f)
			}
		}
		maps.Copy(all.nodes, m.nodes)
	}
	all.fixes = slices.DeleteFunc(all.fixes, func(f *proposal) bool { return seen[f.next] })
	return all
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

// movesAt returns the sorted candidate moves for the nodes that remain in an outcome, and caches them. Fixes that a node needs together
// form one move.
func (s *search) movesAt(from *outcome) *moveCollector {
	if s.movers[from] != nil {
		return s.movers[from]
	}
	m := &moveCollector{search: s, candidates: s.candidatesAt(from), world: &from.world, byKey: map[string]*move{}, protections: map[*proposal]bool{}, waiting: map[string]time.Time{}}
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
	slices.SortFunc(m.moves, func(a, b *move) int {
		return cmp.Or(a.level.compare(b.level), cmp.Compare(b.worth/b.changeCount(), a.worth/a.changeCount()), cmp.Compare(a.key, b.key))
	})
	s.movers[from] = m
	return m
}

// addKarpenterNode adds the moves that could free a node that Karpenter manages.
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
	m.addNode(v.Node, m.fixer.Blocks(v), m.fixer.Needs(v))
}

// addNode adds the moves that remove all blockers of a node: the first fix of each blocker, then the second of each, and so on. A node with
// a timed blocker is recorded as waiting instead.
func (m *moveCollector) addNode(n *disruption.Node, blocks, needs []scaledown.Block) {
	var lists [][]*proposal
	var until time.Time
	longest, liftable := 1, true
	for _, b := range blocks {
		if list := m.proposalsFor(b, false); len(list) > 0 {
			lists, longest = append(lists, list), max(longest, len(list))
		} else if liftable = liftable && !b.Until.IsZero(); b.Until.After(until) {
			until = b.Until
		}
	}
	m.noteProtections(lists, !until.IsZero())
	switch {
	case !liftable:
		return
	case !until.IsZero():
		if m.waiting[n.Name()] = until; len(lists) > 0 {
			m.postponed = append(m.postponed, n.Name())
		}
		return
	}
	var helping [][]*proposal
	for _, b := range needs {
		helping = append(helping, m.proposalsFor(b, true))
	}
	for i := range longest {
		var lifting []*proposal
		for _, list := range lists {
			lifting = appendUnique(lifting, list[min(i, len(list)-1)])
		}
		m.addCombinations(n, lifting, helping)
	}
}

// noteProtections records the routine fix of each list if it removes a protection, and whether the node also waits for a timer or window.
func (m *moveCollector) noteProtections(lists [][]*proposal, waits bool) {
	for _, list := range lists {
		if f := cmp.Or(list[0].next, list[0]); f.tier == routine && f.risk.Rank() > report.LowerRequests.Rank() {
			m.protections[f] = m.protections[f] || waits
		}
	}
}

// addCombinations adds moves for the fixes that unblock a node (lifting): alone, with each fix that helps its pods move (helping), and with
// a routine fix from every helping list.
func (m *moveCollector) addCombinations(n *disruption.Node, lifting []*proposal, helping [][]*proposal) {
	each, blocked := slices.Concat(helping...), len(lifting) > 0
	oversized := m.oversizedOn[n.Name()]
	if i := slices.IndexFunc(oversized, func(z *rightsizing) bool { return z.worth >= m.minStepSaving && z.podSpecUnchangedIn(m.world) }); i >= 0 && blocked {
		each = append(each, oversized[i].fix)
	}
	if blocked && m.limits.postpone {
		each, helping = slices.DeleteFunc(each, func(f *proposal) bool { return f.risk.Rank() <= highestRisk(lifting).Rank() }), nil
	}
	all := lifting
	for _, list := range helping {
		if len(list) > 0 && list[0].tier == routine {
			all = appendUnique(all, list[0])
		}
	}
	sets := [][]*proposal{lifting, all}
	for _, f := range each {
		sets = append(sets, appendUnique(lifting, f))
	}
	for i, fixes := range sets {
		if len(fixes) > 0 && (i == 0 && m.node != "" || len(fixes) <= maxFixesPerNode) {
			added := m.addMove(fixes, n)
			added.unblocks = added.unblocks || i == 0
		}
	}
}

// addLowerRequestMoves adds one move that lowers the requests of the oversized workloads, and another that includes those whose rollout
// causes downtime. They make room for the pods of any node.
func (m *moveCollector) addLowerRequestMoves() {
	for _, risk := range []report.Risk{report.LowerRequests, report.Downtime} {
		one := &move{level: level{needsOwner: true, risk: risk}, key: "requests " + string(risk), nodes: map[string]bool{}, divisible: true}
		for _, z := range m.oversized {
			if z.fix.risk.Rank() <= risk.Rank() && z.podSpecUnchangedIn(m.world) {
				one.fixes = append(one.fixes, z.fix)
				m.addTargetNodes(one, z.on...)
			}
		}
		if len(one.fixes) > 0 && highestRisk(one.fixes) == risk {
			m.moves = append(m.moves, one)
		}
	}
}

// addMove finds or adds the move with these fixes, and makes n one of its target nodes.
func (m *moveCollector) addMove(fixes []*proposal, n *disruption.Node) *move {
	one := newMove(fixes)
	if m.byKey[one.key] == nil {
		m.byKey[one.key], m.moves = one, append(m.moves, one)
	}
	m.addTargetNodes(m.byKey[one.key], n)
	return m.byKey[one.key]
}

// addTargetNodes records that a move aims to free the nodes, and adds their cost to its worth.
func (m *moveCollector) addTargetNodes(one *move, nodes ...*disruption.Node) {
	for _, n := range nodes {
		if !one.nodes[n.Name()] {
			one.nodes[n.Name()] = true
			one.worth += m.nodeCost(n)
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
	if size.Cost, priced = p.start.world.Cluster.Price(n); !priced {
		size.UnpricedCores = size.Cores
	}
	return p.measure(size)
}
