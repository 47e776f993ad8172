package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// move is a candidate for a step.
type move struct {
	fixes []*proposal
	risk  report.Risk
	key   string
	// nodes are those that it is meant for, and worth is what they cost: about the most that it can save.
	nodes map[string]bool
	worth float64
	// divisible: the fixes are in the order of their worth, and the first ones may be enough.
	divisible bool
	// unblocks: the move lifts all blockers of one of its nodes, and does no more.
	unblocks bool
}

// changes is what a saving is divided by. Lower requests are one change, however many workloads get them.
func (m *move) changes() float64 {
	if m.divisible {
		return 1
	}
	return float64(len(m.fixes))
}

// mover collects the moves of one world, each once.
type mover struct {
	*fixer
	byKey map[string]*move
	moves []*move
	// protections are the fixes that lift one. postponed are those of a node that a window or a timer holds too: they may save
	// something later.
	protections []*proposal
	postponed   map[*proposal]bool
}

// moves are the fixes for each node that is left, together where it takes several, the least risk first. protections are the fixes
// that lift one which holds a node now.
func (s *search) moves(from *outcome) (moves []*move, protections []*proposal) {
	x := s.fixerOf(from)
	m := &mover{fixer: x, byKey: map[string]*move{}, postponed: map[*proposal]bool{}}
	for _, v := range from.Verdicts() {
		name, _ := v.Node.NodePool()
		if pool := from.world.Cluster.Pools[name]; pool != nil && s.searches(name) {
			if fix, dead := x.world.DeleteDead(v.Node); dead {
				m.add([]*proposal{x.only(fix)}, v.Node)
			}
			lifting, ok := x.lifting(v, pool)
			m.recordLifted(lifting, x.waits(v, pool))
			if ok {
				m.addFor(v.Node, lifting, x.helping(v, pool))
			}
		}
	}
	inGroups := from.GroupVerdicts()
	x.countHolds(inGroups)
	for _, v := range inGroups {
		if s.searches(v.Group.Name) {
			lifting, ok := x.liftingInGroup(v)
			if m.recordLifted(lifting, false); ok {
				m.addFor(v.Node, lifting, x.helpingInGroup(v))
			}
		}
	}
	m.addRequests()
	m.sort()
	return m.moves, slices.DeleteFunc(m.protections, func(f *proposal) bool { return m.postponed[f] })
}

func (s *search) fixerOf(from *outcome) *fixer {
	x := &fixer{search: s, world: &from.world, found: map[fixKey]*proposal{}, sizes: map[string]int{}}
	for _, pool := range from.Pools {
		x.sizes[pool.Name] = pool.Settled.Nodes
	}
	return x
}

// waits reports whether a budget window or a timer holds a node, which ends by itself.
func (x *fixer) waits(v *placement.Verdict, pool *karpenter.NodePool) bool {
	return x.waitsForDate(v, pool) || slices.ContainsFunc(v.Blockers, func(b disruption.Blocker) bool { return !b.Until.IsZero() })
}

// sort puts the least risk first, and within it the most worth for each change.
func (m *mover) sort() {
	slices.SortFunc(m.moves, func(a, b *move) int {
		return cmp.Or(a.risk.Rank()-b.risk.Rank(), cmp.Compare(b.worth/b.changes(), a.worth/a.changes()), cmp.Compare(a.key, b.key))
	})
}

// searches is false for a pool with high turnover, because every step adds evictions.
func (s *search) searches(pool string) bool {
	return (len(s.NodePools) == 0 || slices.Contains(s.NodePools, pool)) && !scaledown.Churns(s.facts, pool)
}

func (m *mover) recordLifted(lifting []*proposal, waits bool) {
	for _, f := range lifting {
		f = cmp.Or(f.fallback, f)
		postponed, seen := m.postponed[f]
		if m.postponed[f] = postponed || waits; !seen && f.risk.Rank() >= report.WeakerPDB.Rank() {
			m.protections = append(m.protections, f)
		}
	}
}

// addFor adds the fixes that a node needs: alone, with each that may help, and with all of those.
func (m *mover) addFor(n *disruption.Node, needed, helping []*proposal) {
	all, on := helping, m.oversizedOn[n.Name()]
	if i := slices.IndexFunc(on, func(z *sizing) bool { return z.worth >= m.minStepSaving && z.left(m.world) }); i >= 0 && len(needed) > 0 {
		helping = append(slices.Clip(helping), on[i].fix)
	}
	if m.large && len(needed) > 0 { // a fix of no more risk gets its turn once the node is unblocked
		helping = slices.DeleteFunc(slices.Clone(helping), func(f *proposal) bool { return f.risk.Rank() <= riskOf(needed).Rank() })
		all = nil
	}
	sets := [][]*proposal{needed, slices.Concat(needed, all)}
	for _, f := range helping {
		sets = append(sets, append(slices.Clip(needed), f))
	}
	for i, fixes := range sets {
		if len(fixes) > 0 && len(fixes) <= maxFixesPerNode {
			added := m.add(fixes, n)
			added.unblocks = added.unblocks || i == 0
			if second := fallbacks(fixes); second != nil {
				m.add(second, n)
			}
		}
	}
}

// addRequests adds all oversized workloads as one move, and again with those whose rollout causes downtime. They make room for the
// pods of any node.
func (m *mover) addRequests() {
	for _, risk := range []report.Risk{report.LowerRequests, report.Downtime} {
		one := &move{risk: risk, nodes: map[string]bool{}, divisible: true}
		for _, z := range m.oversized {
			if z.fix.risk.Rank() <= risk.Rank() && z.left(m.world) {
				one.fixes = append(one.fixes, z.fix)
				m.meantFor(one, z.on...)
			}
		}
		if len(one.fixes) > 0 && riskOf(one.fixes) == risk {
			m.moves = append(m.moves, one)
		}
	}
}

func newMove(fixes []*proposal) *move {
	fixes = slices.SortedStableFunc(slices.Values(fixes), func(a, b *proposal) int {
		return cmp.Or(a.risk.Rank()-b.risk.Rank(), cmp.Compare(a.summary(), b.summary()))
	})
	return &move{fixes: fixes, risk: riskOf(fixes), key: strings.Join(summaries(fixes), "\n"), nodes: map[string]bool{}}
}

func (m *mover) add(fixes []*proposal, n *disruption.Node) *move {
	one := newMove(fixes)
	if m.byKey[one.key] == nil {
		m.byKey[one.key], m.moves = one, append(m.moves, one)
	}
	m.meantFor(m.byKey[one.key], n)
	return m.byKey[one.key]
}

func (m *mover) meantFor(one *move, nodes ...*disruption.Node) {
	for _, n := range nodes {
		if !one.nodes[n.Name()] {
			one.nodes[n.Name()] = true
			one.worth += m.worthOf(n)
		}
	}
}

func summaries(fixes []*proposal) (out []string) {
	for _, f := range fixes {
		out = append(out, f.summary())
	}
	return out
}

func riskOf(fixes []*proposal) report.Risk {
	return slices.MaxFunc(fixes, func(a, b *proposal) int { return a.risk.Rank() - b.risk.Rank() }).risk
}

func (s *search) worthOf(n *disruption.Node) float64 {
	var size placement.Size
	if n.Node != nil {
		size.Cores = n.Node.Status.Capacity.Cpu().AsApproximateFloat64()
	}
	var priced bool
	if size.Cost, priced = s.start.world.Cluster.Price(n); !priced {
		size.UnpricedCores = size.Cores
	}
	return s.measure(size)
}
