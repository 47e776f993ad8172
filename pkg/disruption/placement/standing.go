package placement

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// candidateState is a host's state as a disruption candidate, with its current pods.
type candidateState struct {
	blockers []disruption.Blocker
	pods     []*resident // those that have to move
	empty    bool
	price    float64
	priced   bool
	cost     float64 // of disrupting it
	order    float64 // candidates are tried in ascending order
}

func (s *candidateState) reason() karpenter.Reason {
	if s.empty {
		return karpenter.Empty
	}
	return karpenter.Underutilized
}

// coreHour orders nodes without a price by their size; no saving is computed from it.
const coreHour = 0.04

// candidateStateOf returns a host's blockers, pods to move, price and disruption cost. The result is cached until its pods change.
func (s *simulator) candidateStateOf(h *host) *candidateState {
	if h.candidate != nil {
		return h.candidate
	}
	rules := s.cluster.Rules
	// Work on a copy of the node that has the pods which the simulation has put on it.
	node := *h.node
	node.Pods = nil
	out := &candidateState{}
	for _, r := range h.residents {
		node.Pods = append(node.Pods, r.pod)
		if r.reschedulable {
			out.pods = append(out.pods, r)
		}
	}
	out.empty = disruption.IsEmpty(node.Pods, rules)
	out.cost = disruption.RescheduleDisruptionCost(node.Pods, rules)
	out.price, out.priced = s.cluster.Price(&node)
	switch {
	case !rules.OrderBySavingsRatio && node.Managed(): // the lowest disruption cost comes first
		withFinished := node // a finished pod needs no room, but adds to this cost
		withFinished.Pods = append(slices.DeleteFunc(slices.Clone(h.node.Pods), func(pod *corev1.Pod) bool { return !isTerminal(pod) }), node.Pods...)
		out.order = disruption.DisruptionCost(&withFinished, s.known.Now, rules)
	case out.priced: // the highest saving per disruption cost comes first
		out.order = -out.price / out.cost
	default: // likewise, with a price that is estimated from the CPUs
		out.order = -float64(h.capacity.at(s.cpu)) / 1000 * coreHour / out.cost
	}
	if !h.blockersKnown {
		h.blockers = slices.DeleteFunc(s.cluster.Blockers(&node, s.known.Now), s.known.Passing.ends)
		h.blockersKnown = true
	}
	out.blockers = slices.Clip(h.blockers)
	if h.pool != nil && node.Managed() {
		out.blockers = append(out.blockers, s.methodBlockers(h, out)...)
	}
	h.candidate = out
	return out
}

// methodBlockers returns why the applicable disruption method skips the host. It uses the timer and not the condition Consolidatable, which would
// not reflect an edit of the NodePool.
func (s *simulator) methodBlockers(h *host, state *candidateState) []disruption.Blocker {
	methods := disruption.Methods(s.cluster.Rules)
	method := methods[slices.IndexFunc(methods, func(m disruption.Method) bool { return m.Reason == state.reason() })]
	out := slices.DeleteFunc(s.cluster.Filter(method, &disruption.Candidate{Node: h.node, Pool: h.pool.NodePool, Empty: state.empty}),
		func(b disruption.Blocker) bool { return b.Check == disruption.CheckNotConsolidatable })
	timer, restarts := s.timerOf(h.pool.NodePool, h.node)
	if restarts {
		return append(out, disruption.Blocker{Check: disruption.CheckNotConsolidatable})
	}
	if !h.launched && (timer.State == disruption.TimerRunning || timer.State == disruption.TimerNotInitialized) {
		out = append(out, disruption.Blocker{Check: disruption.CheckNotConsolidatable, Until: timer.Ends})
	}
	return out
}

// poolBudget is a NodePool's totals and remaining budgets during a pass.
type poolBudget struct {
	disruption.Totals
	unpriced bool // Totals.Cost lacks a node
	// allowed is how many nodes the budgets leave for a command.
	allowed map[karpenter.Reason]int
}

// poolBudgets returns each NodePool's remaining allowed disruptions and cost totals. The result is cached until a command is executed.
func (s *simulator) poolBudgets() map[*pool]*poolBudget {
	if s.poolBudgetCache != nil {
		return s.poolBudgetCache
	}
	s.poolBudgetCache = map[*pool]*poolBudget{}
	members := map[*pool][]*host{}
	for _, h := range s.hosts {
		if !h.gone && h.pool != nil && h.node.Managed() {
			members[h.pool] = append(members[h.pool], h)
		}
	}
	s.spend(len(s.hosts) + len(s.pools))
	for _, nodePool := range s.pools {
		poolBudget := s.balancedTotalsOf(nodePool, members[nodePool])
		poolBudget.allowed = s.remainingDisruptionsOf(nodePool, members[nodePool])
		s.poolBudgetCache[nodePool] = poolBudget
	}
	return s.poolBudgetCache
}

// balancedTotalsOf returns a poolBudget with the total price and disruption cost of a NodePool's nodes. They are zero unless its policy is
// Balanced. If a node has no price, the cost that is known for the whole NodePool is used instead.
func (s *simulator) balancedTotalsOf(nodePool *pool, members []*host) *poolBudget {
	totals := &poolBudget{}
	for _, h := range members {
		if nodePool.Disruption().ConsolidationPolicy == karpenter.Balanced {
			state := s.candidateStateOf(h)
			totals.Cost += state.price
			totals.Disruption += state.cost
			totals.unpriced = totals.unpriced || !state.priced
		}
	}
	if cost := s.cluster.PoolCosts[nodePool.Name]; totals.unpriced && cost > 0 {
		totals.Cost = cost
		totals.unpriced = false
	}
	return totals
}

// remainingDisruptionsOf returns, for each reason, how many more of a NodePool's nodes its budgets allow Karpenter to disrupt.
func (s *simulator) remainingDisruptionsOf(nodePool *pool, members []*host) map[karpenter.Reason]int {
	total := 0
	consuming := 0
	for _, h := range members {
		total += h.usage.Total
		consuming += len(h.usage.Consumers)
	}
	if nodePool.budgets == nil {
		nodePool.budgets = new(budget.NewPool(nodePool.Disruption()))
	}
	values := nodePool.budgets.At(total, s.known.BudgetTime(nodePool.Name))
	allowed := map[karpenter.Reason]int{}
	for _, reason := range []karpenter.Reason{karpenter.Empty, karpenter.Drifted, karpenter.Underutilized} {
		allowed[reason] = values.Allowed(reason).Remaining(consuming)
	}
	return allowed
}
