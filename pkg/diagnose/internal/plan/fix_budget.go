package plan

import (
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// The budgets that the search derives. The table of blockers has the budget of 2, and a higher one than the maximum is no routine change.
const (
	minDerivedBudget = 3
	maxDerivedBudget = 10
)

// higherBudgets returns a fix set for each NodePool whose nodes pay only if more are consolidated together than its budgets allow.
// That takes simulations, so a large cluster gets them only for a first step. After a change of a workload, such a saving
// depends too much on where its new pods land.
func (s *search) higherBudgets(current *forecast, stepsTaken int) []*fixSet {
	afterWorkloadChange := !scaledown.EditsOnlyAutoscalerSettings(s.cluster, current.steps.Edits())
	if s.node != "" || afterWorkloadChange || (s.limits.postpone && stepsTaken > 0) {
		return nil
	}
	collector := s.candidateFixSets(current)
	if collector.budgetSets != nil {
		return collector.budgetSets
	}
	needed := map[string][]*disruption.Node{}
	verdicts, _ := current.verdicts()
	for _, verdict := range verdicts {
		if pool, _ := verdict.Node.NodePool(); verdict.Decision == placement.Needed && s.includesPool(pool) {
			needed[pool] = append(needed[pool], verdict.Node)
		}
	}
	collector.budgetSets = []*fixSet{}
	for _, pool := range slices.Sorted(maps.Keys(needed)) {
		if current.cluster.Cluster.Pools[pool] != s.baseline.cluster.Cluster.Pools[pool] { // an earlier step may have set its budget
			continue
		}
		if set := collector.smallestBudget(current, pool, min(len(needed[pool]), maxDerivedBudget)); set != nil {
			collector.addTargetNodes(set, needed[pool]...)
			collector.budgetSets = append(collector.budgetSets, set)
		}
	}
	return collector.budgetSets
}

// smallestBudget returns the lowest budget of a NodePool that saves as much as the highest one, or nil if that saves nothing.
func (c *fixSetCollector) smallestBudget(current *forecast, pool string, highest int) *fixSet {
	best, most := c.tryBudget(current, pool, highest)
	if most < c.minDifference {
		return nil
	}
	for nodes := minDerivedBudget; nodes < highest; nodes++ {
		if set, saving := c.tryBudget(current, pool, nodes); most-saving < c.minDifference {
			return set
		}
	}
	return best
}

func (c *fixSetCollector) tryBudget(current *forecast, pool string, nodes int) (set *fixSet, saving float64) {
	if nodes < minDerivedBudget || c.shouldStop() {
		return nil, 0
	}
	for _, option := range c.fixer.AllowAtOnce(pool, nodes) {
		if candidate := c.newCandidateFix(option); candidate != nil {
			candidate.removes = scaledown.Block{Check: scaledown.CheckBudgetOfOne, Pool: current.cluster.Cluster.Pools[pool]}.Cause()
			candidate.forNeed = true
			set = newFixSet([]*candidateFix{candidate})
			return set, c.saving(current, c.simulateFixes(current, set.fixes))
		}
	}
	return nil, 0
}
