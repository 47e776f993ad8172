package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Rules gives the answers of explain for a cluster. A plan tries every fix in them, so a rule registers its fix nowhere else.
type Rules func(*scaledown.Cluster) NodeRules

// NodeRules answer for one node at a time.
type NodeRules struct {
	Findings func(node string) []check.Finding
	// Unblock returns the fixes that free a blocked node together, or nil. It also finds the blockers that others hide, which takes
	// a simulation for each round.
	Unblock func(node string) []check.Remedy
}

// maxExplained is how many nodes of a large cluster are explained, each with another cause.
const maxExplained = 12

// explained is the best move among the fixes that explain offers for the nodes that are left; nil if none saves anything. It comes
// after the plan's own moves, which cover whole workloads and need no run of the rules.
func (s *search) explained(from *outcome, own []*move) (*move, *outcome) {
	moves, _ := s.explainedMoves(from)
	s.tooSmall = false
	return s.best(from, slices.DeleteFunc(moves, func(m *move) bool {
		return slices.ContainsFunc(own, func(tried *move) bool { return sameEdits(&from.world, tried, m) })
	}))
}

// smallSteps are for a plan that has no other: the fixes of explain that save less than the minimum for a step, or that lift hidden
// blockers. A whole node can be below that minimum beside expensive ones. In a large cluster, such a saving cannot be told from a
// shift in the packing.
func (s *search) smallSteps(useless []*proposal) (steps []step, stillUseless []*proposal) {
	if s.large || s.exhausted() {
		return nil, useless
	}
	defer func(usual float64) { s.minStepSaving = usual }(s.minStepSaving)
	s.minStepSaving = s.anySaving()
	var unblocking []*move
	for at := s.start; len(steps) < maxSteps; {
		m, after := s.explained(at, nil)
		if m == nil {
			unblocking = slices.DeleteFunc(s.unblockingMoves(at, notWaiting), (*move).needsOwner)
			m, after = s.best(at, unblocking)
		}
		if m == nil {
			break
		}
		steps, at = append(steps, step{m.fixes, after}), after
	}
	if len(steps) == 0 {
		steps = s.forOtherNodes(unblocking)
	}
	if len(steps) > 0 {
		_, useless = s.moves(steps[len(steps)-1].outcome)
	}
	return steps, useless
}

// forOtherNodes is the first move that saves by unblocking other nodes than those it is meant for, without the fixes that they do not need.
func (s *search) forOtherNodes(moves []*move) []step {
	for _, m := range moves {
		if s.exhausted() {
			break
		}
		if o := s.try(s.start, m.fixes); s.saves(s.start, o) {
			return s.tidy([]step{{m.fixes, o}})
		}
	}
	return nil
}

func sameEdits(w *world, a, b *move) bool {
	return slices.EqualFunc(a.fixes, b.fixes, func(x, y *proposal) bool { return x.steps(w).Equal(y.steps(w)) })
}

// explainedMoves are those that a plan may make, and those that only a workload's owner can decide.
func (s *search) explainedMoves(from *outcome) (moves, ownersOnly []*move) {
	if s.rules == nil {
		return nil, nil
	}
	if from.explained == nil {
		from.explained = s.explain(from)
	}
	for _, m := range from.explained.moves {
		if m.needsOwner() {
			ownersOnly = append(ownersOnly, m)
		} else {
			moves = append(moves, m)
		}
	}
	return moves, ownersOnly
}

func (m *move) needsOwner() bool {
	return slices.ContainsFunc(m.fixes, func(f *proposal) bool { return f.ownersOnly })
}

// explanation holds the moves of the nodes that were explained, and counts the causes that were not.
type explanation struct {
	moves   []*move
	skipped int
	// stopped is the finding that stops all scale-down, or nil.
	stopped *check.Finding
}

func (s *search) explain(from *outcome) *explanation {
	out := &explanation{}
	out.moves, out.skipped = s.askRules(from, notWaiting, func(m *mover, rules NodeRules, n *disruption.Node) {
		found := rules.Findings(n.Name())
		m.addExplained(n, found)
		if i := slices.IndexFunc(found, scaledown.StopsScaleDown); i >= 0 {
			out.stopped = &found[i]
		}
	})
	return out
}

// unblockingMoves are the fixes with which explain frees each blocked node.
func (s *search) unblockingMoves(from *outcome, which nodeSelection) []*move {
	moves, _ := s.askRules(from, which, func(m *mover, rules NodeRules, n *disruption.Node) {
		var fixes []*proposal
		for _, r := range rules.Unblock(n.Name()) {
			fixes = append(fixes, m.proposalOf(r))
		}
		if len(fixes) > 0 {
			m.add(fixes, n)
		}
	})
	return moves
}

// nodeSelection selects nodes by whether they wait for a date.
type nodeSelection bool

const (
	notWaiting nodeSelection = false
	waiting    nodeSelection = true
)

// askRules calls add for each explainable node, and returns the moves that it added.
func (s *search) askRules(from *outcome, which nodeSelection, add func(*mover, NodeRules, *disruption.Node)) (moves []*move, skipped int) {
	m := &mover{fixer: s.fixerOf(from), byKey: map[string]*move{}}
	nodes, skipped := m.explainable(from, which)
	if s.rules == nil || len(nodes) == 0 {
		return nil, 0
	}
	c := s.facts
	if from != s.start {
		c = c.With(from.world.Overlay)
	}
	defer c.NoteIn(c.Gaps)
	c.NoteIn(&gap.Log{}) // those of a node's explanation are not the plan's
	rules := s.rules(c)
	for _, n := range nodes {
		add(m, rules, n)
	}
	m.sort()
	return m.moves, skipped
}

// explainable are the nodes that are left, in a large cluster one for each cause.
func (m *mover) explainable(from *outcome, which nodeSelection) (nodes []*disruption.Node, skipped int) {
	seen := map[string]bool{}
	add := func(n *disruption.Node, pool string, causes []report.PlanKept) {
		key := fmt.Sprint(pool, causes)
		repeated := m.large && seen[key]
		if repeated || m.facts.NodeNamed(n.Name()) == nil || !m.searches(pool) {
			return
		}
		if seen[key] = true; m.large && len(nodes) == maxExplained {
			skipped++
			return
		}
		nodes = append(nodes, n)
	}
	for _, v := range from.Verdicts() {
		name, _ := v.Node.NodePool()
		if pool := from.world.Cluster.Pools[name]; pool != nil && nodeSelection(m.waitsForDate(v, pool)) == which {
			add(v.Node, name, m.causesOf(v))
		}
	}
	if which == notWaiting {
		for _, v := range from.GroupVerdicts() {
			add(v.Node, v.Group.Name, groupCauses(v))
		}
	}
	return nodes, skipped
}

// waitsForDate reports whether a budget window or a timed annotation holds a node. Unlike consolidateAfter, neither restarts.
func (x *fixer) waitsForDate(v *placement.Verdict, pool *karpenter.NodePool) bool {
	waitsForWindow := v.NoBudget && x.openBudget(pool, v.Reason) == nil
	return waitsForWindow || slices.ContainsFunc(v.Blockers, func(b disruption.Blocker) bool { return b.OfPod() && !b.Until.IsZero() })
}

// addExplained adds the fixes that lift all blockers of a node: the first of each, and each other one in its place. Every fix of a
// need is tried on top.
func (m *mover) addExplained(n *disruption.Node, findings []check.Finding) {
	var blockers [][]*proposal
	var helping []*proposal
	for _, f := range findings {
		if !scaledown.Blocks(f) || !scaledown.Simulated(f) || f.Passing {
			continue
		}
		switch fixes := m.offered(f); {
		case f.Code.Has(report.Need):
			helping = append(helping, fixes...)
		case len(fixes) > 0:
			blockers = append(blockers, fixes)
		}
	}
	with := func(blocker int, fix *proposal) (needed []*proposal) {
		for i, fixes := range blockers {
			if i == blocker {
				needed = appendNew(needed, fix)
			} else {
				needed = appendNew(needed, fixes[0])
			}
		}
		return needed
	}
	sets := [][]*proposal{with(-1, nil)}
	for i, fixes := range blockers {
		for _, f := range fixes[1:] {
			sets = append(sets, with(i, f))
		}
	}
	for _, f := range helping {
		sets = append(sets, appendNew(with(-1, nil), f))
	}
	for _, fixes := range sets {
		if len(fixes) > 0 {
			m.add(fixes, n)
		}
	}
}

// offered are the fixes of a finding that can be simulated.
func (m *mover) offered(f check.Finding) (fixes []*proposal) {
	for _, r := range f.Remedies {
		if scaledown.Simulable(f, r) && !check.Failed(r) {
			fixes = append(fixes, m.proposalOf(r))
		}
	}
	return fixes
}

// proposalOf takes a fix that states no risk to lift a protection, unless it edits only NodePools.
func (m *mover) proposalOf(r check.Remedy) *proposal {
	edits := r.Steps.Edits()
	target := edits[len(edits)-1].Object.String() // a template comes after its pods
	risk := report.Protection
	if scaledown.OnlyNodePools(edits) {
		risk = report.PodsMove
	}
	action := cmp.Or(r.Short, strings.TrimSuffix(r.Summary, "."))
	// Two fixes can have the same sentence, such as those that open a budget for different reasons.
	return m.once("explained "+action+"\n"+r.Steps.String(), target, func() *proposal {
		return &proposal{target: target, action: action, advice: r.Summary, risk: cmp.Or(r.Risk, risk), cautions: r.Cautions,
			steps: func(*world) change.Steps { return r.Steps }, ownersOnly: m.world.ExposesIrreplaceable(edits)}
	})
}
