package turnover

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// checkFix validates a fix and simulates its cost. idle is the mean number of nodes that it keeps between a removal and the next launch.
func (p highTurnoverPool) checkFix(r check.Remedy, idle float64) []check.Remedy {
	r = scaledown.RedirectToSource(p.cluster, r)
	after, err := p.cluster.After(r.Steps.Edits())
	if err == nil {
		var violations []karpenter.Violation
		violations, err = karpenter.DisruptionViolations(after.Karpenter.Pools[p.NodePool].Raw, p.cluster.Release.Rules)
		if before, _ := karpenter.DisruptionViolations(p.object.Raw, p.cluster.Release.Rules); len(violations) > len(before) {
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

// estimateCost returns the larger of two estimates, which overlap: the nodes that Karpenter no longer removes from the cluster as it is now, and
// the idle ones at the recent rate.
func (p highTurnoverPool) estimateCost(after *scaledown.Cluster, idle float64) *report.Check {
	was := p.cluster.Settlement()
	is := after.Settlement()
	if !was.Complete() || !is.Complete() {
		why := "The cluster is too large to simulate the cost."
		if !was.Bounded && !is.Bounded {
			why = "Simulating the cost needs all pods and nodes, which explain nodepool reads."
		}
		return &report.Check{Outcome: report.NotChecked, Reason: "CostUnknown", Detail: why}
	}
	var nodes, cost, price float64
	priced := true
	for i, pool := range was.Pools {
		then := is.Pools[i].Settled
		nodes += float64(then.Nodes - pool.Settled.Nodes)
		cost = cost + then.Cost - pool.Settled.Cost
		priced = priced && then.Unpriced == pool.Settled.Unpriced
		if pool.Name == p.NodePool {
			priced = priced && pool.Now.Unpriced == 0 && pool.Now.Nodes > 0
			price = pool.Now.Cost / float64(max(pool.Now.Nodes, 1))
		}
	}
	nodes = max(nodes, idle)
	cost = max(cost, idle*price, 0)
	out := &report.Check{Outcome: report.Clears}
	if priced {
		out.HourlyCost = new(scaledown.Rounded(cost))
	}
	kept := fmt.Sprintf("keeps %s more %s on average", formatNumber(nodes), check.Verb(int(max(nodes, 1)+0.95), "node", "nodes"))
	effect := "costs nothing now, because the number of nodes does not grow."
	switch costs := cost*report.HoursPerMonth >= 0.5; {
	case nodes >= 0.05 && priced:
		effect = kept + ", and costs about " + scaledown.FormatMonthlyCost(cost) + "."
	case nodes >= 0.05:
		effect = kept + "; prices are not known."
	case costs:
		effect = "costs about " + scaledown.FormatMonthlyCost(cost) + "."
	}
	out.Detail = "Simulated: " + effect
	out.Effect = "That " + effect
	return out
}
