package impact

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// cycle is the time after which nearly all budgets repeat.
const cycle = 7 * 24 * time.Hour

// overFullCycle returns a copy of an overlay that settles where the original does once each of its budget windows has opened and its
// timers have elapsed. A forecast of it does not depend on the hour.
func overFullCycle(overlay scaledown.Overlay) *scaledown.Overlay {
	if len(overlay.Cluster.Pools) == 0 {
		return &overlay
	}
	sizes := map[string]int{}
	for _, node := range overlay.Cluster.Nodes {
		name, _ := node.NodePool()
		sizes[name]++
	}
	overlay.Cluster.Pools = maps.Clone(overlay.Cluster.Pools)
	for name, pool := range overlay.Cluster.Pools {
		overlay.Cluster.Pools[name] = withWidestBudgets(*pool, max(sizes[name], 1), overlay.Known.Now)
	}
	overlay.Known.Now = overlay.Known.Now.Add(cycle)
	return &overlay
}

// withWidestBudgets returns a NodePool that always has, for each reason, the budgets of the moment that allows the most. A reason that is
// never allowed stays blocked, and so does a NodePool with an invalid budget.
func withWidestBudgets(pool karpenter.NodePool, nodes int, now time.Time) *karpenter.NodePool {
	settings := pool.Disruption()
	budgets := budget.NewPool(settings)
	settings.Budgets = nil
	for _, reason := range []karpenter.Reason{karpenter.Empty, karpenter.Drifted, karpenter.Underutilized} {
		at := widestMoment(budgets, reason, nodes, now)
		if budgets.Allowed(reason, nodes, at).Err != nil {
			return &pool
		}
		for _, entry := range budgets.Budgets {
			if active, _ := entry.Active(at); active && entry.AppliesTo(reason) {
				settings.Budgets = append(settings.Budgets, karpenter.Budget{Nodes: entry.Nodes, Reasons: []karpenter.Reason{reason}})
			}
		}
	}
	pool.Spec.Disruption = &settings
	return &pool
}

// endOfFreeze returns the first time from now on at which the budgets allow a disruption, or now if they never do. A freeze can be longer than
// a week.
func endOfFreeze(budgets budget.Pool, reason karpenter.Reason, nodes int, now time.Time) time.Time {
	if budgets.Allowed(reason, nodes, now).Allowed > 0 {
		return now
	}
	if opens, found := budgets.NextChange(reason, nodes, now); found {
		return opens
	}
	return now
}

func widestMoment(budgets budget.Pool, reason karpenter.Reason, nodes int, now time.Time) time.Time {
	from := endOfFreeze(budgets, reason, nodes, now)
	segments := budgets.Timeline(reason, nodes, from, from.Add(cycle))
	return slices.MaxFunc(segments, func(left, right budget.Segment) int { return cmp.Compare(left.Allowed, right.Allowed) }).From
}
