package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// replacementText says why no new node takes the node's place.
func replacementText(need *need) string {
	switch need.why {
	case "":
		return "whether a cheaper node could replace this one is not known: " + string(need.verdict.Doubts[0].Why)
	case placement.NoPlace:
		return noNewNodeText(need)
	case placement.SeveralNodes:
		return fmt.Sprintf("the pods would need %s new nodes, and Karpenter launches at most 1", need.reportedCountOr(need.verdict.NewNodes))
	case placement.SpotToSpotOff:
		if need.spotGateWouldNotHelp && need.verdict.Cheaper == 0 {
			return "no cheaper instance type fits, so enabling SpotToSpotConsolidation would not replace this node by itself"
		} else if need.spotGateWouldNotHelp {
			return fmt.Sprintf("%s, too few to replace a single spot node; multi-node consolidation has no such minimum", cheaperTypesText(fmt.Sprint(need.verdict.Cheaper)))
		}
		return "the replacement would be spot, and SpotToSpotConsolidation is disabled"
	case placement.TooFewSpot:
		return fmt.Sprintf("%s; spot-to-spot consolidation requires %d", cheaperTypesText(need.reportedCountOr(need.verdict.Cheaper)), placement.MinSpotTypes)
	case placement.TooFewValues:
		return "too few instance types are cheaper to satisfy the NodePool's minValues"
	case placement.BelowThreshold:
		return "the savings are too small for consolidationPolicy: Balanced"
	}
	if need.reported != nil {
		return "Karpenter found no cheaper replacement node"
	}
	if need.onlyGivenPrices {
		return "no cheaper instance type in --prices fits the pods that would move"
	}
	return "no cheaper instance type fits the pods that would move"
}

func cheaperTypesText(count string) string {
	if count == "1" {
		return "1 cheaper instance type fits"
	}
	return count + " cheaper instance types fit"
}

// reportedCountOr returns the count from Karpenter's event if there is one, and otherwise the simulated count.
func (n *need) reportedCountOr(simulated int) string {
	if n.reported != nil {
		return n.reported.count
	}
	return fmt.Sprint(simulated)
}

// noNewNodeText explains why no NodePool can launch a node for the pods.
func noNewNodeText(need *need) string {
	if need.limitedPool != nil {
		return fmt.Sprintf("a new node would exceed spec.limits.%s of NodePool %s", need.limitedResource, need.limitedPool.Object.Name)
	}
	if need.Need == nil || need.Pools == nil {
		if need.reported != nil && need.reported.pod != "" {
			return "Karpenter found that pod " + need.reported.pod + " would be unschedulable"
		}
		return "the node's pods would not all be schedulable without it"
	}
	var pools []string
	for _, r := range need.Pools {
		pools = append(pools, fmt.Sprintf("%s (%s)", r.NodePool, scaledown.ConstraintName(placement.Constraint{Kind: r.Kind, Key: r.Key})))
	}
	const maxNamed = 2
	if len(pools) > maxNamed {
		pools = append(pools[:maxNamed], check.Plural(len(pools)-maxNamed, "other"))
	}
	return "no NodePool can launch a node for the pod: " + check.Join(pools)
}
