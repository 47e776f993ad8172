package turnover

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// checkFix returns r with the outcome of validating its NodePool edit and simulating its cost. idle is the mean number of idle nodes that
// the fix would keep running.
func (p replacedPool) checkFix(r check.Remedy, idle float64) []check.Remedy {
	r = scaledown.RedirectToSource(p.cluster, r)
	if !p.High { // one wave gives no rate from which to estimate a cost
		return []check.Remedy{r}
	}
	after, err := p.cluster.After(r.Steps.Edits())
	if err == nil {
		var violations []karpenter.Violation
		violations, err = karpenter.DisruptionViolations(after.Karpenter.Pools[p.NodePool].Raw, p.cluster.Release.Rules)
		if before, _ := karpenter.DisruptionViolations(p.nodePool.Raw, p.cluster.Release.Rules); len(violations) > len(before) {
			r.Check = &report.Check{Outcome: report.Fails, Reason: "InvalidNodePool", Detail: "The API server would reject the changed NodePool."}
			return []check.Remedy{r}
		}
	}
	if err != nil {
		r.Check = &report.Check{Outcome: report.NotChecked, Reason: "EditDoesNotApply", Detail: "The change does not apply to the collected objects: " + check.Clip(err.Error()) + "."}
		return []check.Remedy{r}
	}
	r.Check = p.estimateCost(after, idle)
	return []check.Remedy{r}
}

// estimateCost returns a check with the extra cost of a fix. It takes the larger of two overlapping estimates: the nodes that the forecast
// keeps only after the fix, and the idle nodes expected at the recent rate.
func (p replacedPool) estimateCost(after *scaledown.Cluster, idle float64) *report.Check {
	withoutFix := p.cluster.SettlementAfterTimers()
	withFix := after.SettlementAfterTimers()
	if !withoutFix.Complete() || !withFix.Complete() {
		why := "The cluster is too large to simulate the cost."
		if !withoutFix.Bounded && !withFix.Bounded {
			why = "Simulating the cost needs all pods and nodes, which explain nodepool reads."
		}
		return &report.Check{Outcome: report.NotChecked, Reason: "CostUnknown", Detail: why}
	}
	extraNodes, cost, priced := p.extraNodesAndCost(withoutFix, withFix, idle)
	out := &report.Check{Outcome: report.Clears}
	if priced {
		out.HourlyCost = new(scaledown.Rounded(cost))
	}
	effect := extraCostClause(extraNodes, cost, priced)
	out.Detail = "Simulated: " + effect
	out.Effect = "That " + effect
	return out
}

// extraNodesAndCost returns how many more nodes a fix keeps, and their hourly cost. Each is the difference between the two forecasts, or
// the value for the idle nodes at the pool's mean node price if that is larger. priced is false if a price that the cost needs is unknown.
func (p replacedPool) extraNodesAndCost(withoutFix, withFix *scaledown.Settlement, idle float64) (extraNodes, cost float64, priced bool) {
	var nodePrice float64
	priced = true
	for i, pool := range withoutFix.Pools {
		settledWithFix := withFix.Pools[i].Settled
		extraNodes += float64(settledWithFix.Nodes - pool.Settled.Nodes)
		cost = cost + settledWithFix.Cost - pool.Settled.Cost
		priced = priced && settledWithFix.Unpriced == pool.Settled.Unpriced
		if pool.Name == p.NodePool {
			priced = priced && pool.Now.Unpriced == 0 && pool.Now.Nodes > 0
			nodePrice = pool.Now.Cost / float64(max(pool.Now.Nodes, 1))
		}
	}
	extraNodes = max(extraNodes, idle)
	cost = max(cost, idle*nodePrice, 0)
	return extraNodes, cost, priced
}

// extraCostClause describes the extra nodes and the extra cost of a fix, such as "costs about ...". It omits amounts too small to show.
func extraCostClause(extraNodes, hourlyCost float64, priced bool) string {
	const (
		minShownNodes       = 0.05
		minShownMonthlyCost = 0.5
	)
	countForPlural := int(max(extraNodes, 1) + 0.95) // a number is plural from 1.05 on
	kept := fmt.Sprintf("keeps %s more %s on average", formatNumber(extraNodes), check.Verb(countForPlural, "node", "nodes"))
	switch {
	case extraNodes >= minShownNodes && priced:
		return kept + ", and costs about " + check.FormatMonthlyCost(hourlyCost) + "."
	case extraNodes >= minShownNodes:
		return kept + "; prices are not known."
	case hourlyCost*report.HoursPerMonth >= minShownMonthlyCost:
		return "costs about " + check.FormatMonthlyCost(hourlyCost) + "."
	}
	return "costs nothing now, because the number of nodes does not grow."
}
