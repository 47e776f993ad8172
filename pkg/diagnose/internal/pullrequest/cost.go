package pullrequest

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// reportCost adds a consequence with the difference in cost between the forecasts without and with the change, and its cause.
func (a *assessment) reportCost(outlook *plan.Outlook, all *workloads) {
	if !outlook.ChangesCost {
		return
	}
	consequence := report.PlanConsequence{Kind: report.ConsequenceCost, Severity: report.Warning, Title: "Cost"}
	verb := "adds"
	why := a.costIncreaseReason(all)
	if outlook.Effect.Saving > 0 {
		consequence.Severity = report.Info
		verb = "saves"
		why = a.savingReason(outlook, all)
	}
	amount := describeAmount(outlook.Plan)
	consequence.Headline = fmt.Sprintf("this change %s %s", verb, amount)
	a.result.Nodes = fmt.Sprintf("%d → %d, which %s %s: %s.", outlook.Plan.Settled.Nodes, outlook.Plan.Steps[0].After.Nodes, verb, amount, why)
	a.addConsequence(consequence)
}

// describeAmount returns the size of a plan's saving or cost, such as "$280/month (50%)".
func describeAmount(forecast *report.Plan) string {
	amount := check.Cores(math.Abs(forecast.Saves.CPUs))
	if cost := cmp.Or(forecast.Saves.HourlyCost, forecast.Saves.PricedCost); cost != nil {
		amount = check.FormatMonthlyCost(math.Abs(*cost))
	}
	if share := forecast.SavesShare; share != nil {
		amount += fmt.Sprintf(" (%.0f%%)", math.Abs(*share)*100)
	}
	return amount
}

// demandChange reports whether the change increases or decreases the total requests of any workload. Both results can be true.
func demandChange(all *workloads) (grows, shrinks bool) {
	for _, rollout := range all.rollouts {
		if rollout.hasReplicas() {
			grows = grows || rollout.replicas > len(rollout.pods)
			shrinks = shrinks || rollout.replicas < len(rollout.pods)
		}
		if rollout.Kind == "DaemonSet" {
			grows = grows || rollout.Before == nil
			shrinks = shrinks || rollout.After == nil
		}
		if rollout.isResized() {
			grows = grows || exceeds(requestsOf(rollout.After), requestsOf(rollout.Before))
			shrinks = shrinks || exceeds(requestsOf(rollout.Before), requestsOf(rollout.After))
		}
	}
	return grows, shrinks
}

// costIncreaseReason returns a phrase that explains why the change makes the cluster more expensive.
func (a *assessment) costIncreaseReason(all *workloads) string {
	switch grows, _ := demandChange(all); {
	case grows:
		return "more pods or higher requests need more capacity"
	case len(a.result.Drift) > 0 || len(a.after.Cluster.Pools) < len(a.before.Cluster.Pools):
		return "the replacements cost more than the nodes that go"
	}
	for _, name := range slices.Sorted(maps.Keys(a.after.Cluster.Pools)) {
		old := a.before.Cluster.Pools[name]
		policy := a.after.Cluster.Pools[name].Disruption().ConsolidationPolicy
		if old != nil && slices.Index(policiesByStrictness, policy) > slices.Index(policiesByStrictness, old.Disruption().ConsolidationPolicy) {
			return fmt.Sprintf("consolidationPolicy %s keeps nodes that Karpenter would otherwise consolidate", policy)
		}
	}
	return "new constraints or blockers need nodes that the cluster would otherwise do without"
}

// policiesByStrictness ends with the policy that keeps the most nodes.
var policiesByStrictness = []karpenter.ConsolidationPolicy{karpenter.WhenEmptyOrUnderutilized, karpenter.Balanced, karpenter.WhenEmpty}

// savingReason returns a phrase that explains why the change makes the cluster cheaper.
func (a *assessment) savingReason(outlook *plan.Outlook, all *workloads) string {
	freedBy := map[placement.Step]bool{}
	for _, node := range outlook.Effect.Frees {
		removal := outlook.After.Commands[outlook.After.Removes[node]]
		freedBy[removal.Step] = true
	}
	switch _, shrinks := demandChange(all); {
	case shrinks:
		return "fewer pods or lower requests let the autoscaler remove nodes"
	case freedBy[placement.Drift]:
		return "replacing drifted nodes packs their pods onto fewer or cheaper nodes"
	case freedBy[placement.Provisioning]:
		return "the pods of the deleted nodes fit on fewer or cheaper nodes"
	}
	return "it lifts a blocker or a constraint, so the autoscaler removes or replaces nodes that it keeps today"
}

const spot = "spot"

// reportSpot adds a consequence that names the NodePools and workloads that the change newly allows to use spot nodes.
func (a *assessment) reportSpot(outlook *plan.Outlook, pools []edit[karpenter.NodePool], rollouts []*Rollout) {
	names := append(a.poolsGainingSpot(outlook, pools), a.workloadsGainingSpot(rollouts)...)
	if len(names) == 0 {
		return
	}
	a.raiseRisk(report.Interruptions)
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequenceSpot, Severity: report.Warning, Title: "Spot", Headline: "this change allows spot nodes for " + a.list(names),
		Pods: "The provider can interrupt a spot node with 2 minutes' notice or less, whatever PodDisruptionBudgets, budgets and do-not-disrupt say.",
	})
}

// poolsGainingSpot names the NodePools that allow spot nodes only with the change, and the new ones that launch any in the forecast.
func (a *assessment) poolsGainingSpot(outlook *plan.Outlook, pools []edit[karpenter.NodePool]) []string {
	var names []string
	for _, change := range pools {
		old := a.before.Cluster.Pools[change.Name]
		widened := old != nil && change.next != nil && allowsSpot(change.next) && !allowsSpot(old)
		isNewSpotPool := old == nil && launchesSpot(outlook.After, change.Name)
		if widened || isNewSpotPool {
			names = append(names, change.String())
		}
	}
	return names
}

// workloadsGainingSpot names the running workloads whose node selector now selects spot nodes, or no longer excludes them.
func (a *assessment) workloadsGainingSpot(rollouts []*Rollout) []string {
	var names []string
	hasSpot := slices.ContainsFunc(slices.Collect(maps.Values(a.after.Cluster.Pools)), allowsSpot)
	for _, rollout := range rollouts {
		if rollout.newestPod == nil || rollout.After == nil {
			continue
		}
		old := rollout.Before.Spec.NodeSelector[karpenter.CapacityTypeLabel]
		selected := rollout.After.Spec.NodeSelector[karpenter.CapacityTypeLabel]
		unpinned := selected == "" && old != "" && hasSpot
		if old != spot && (selected == spot || unpinned) {
			names = append(names, rollout.String())
		}
	}
	return names
}

func allowsSpot(pool *karpenter.NodePool) bool {
	unsatisfied := disruption.Unsatisfied(map[string]string{karpenter.CapacityTypeLabel: spot}, pool.Spec.Template.Spec.Requirements)
	return !slices.Contains(unsatisfied, karpenter.CapacityTypeLabel)
}

// launchesSpot reports whether Karpenter launches a spot node for a NodePool in a forecast.
func launchesSpot(forecast *scaledown.Settlement, pool string) bool {
	return slices.ContainsFunc(forecast.Commands, func(command placement.Command) bool {
		return slices.ContainsFunc(command.Launched, func(node placement.Replacement) bool { return node.NodePool == pool && node.CapacityType == spot })
	})
}
