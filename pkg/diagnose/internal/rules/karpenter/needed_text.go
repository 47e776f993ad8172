package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// needText returns the headline and the rows that state a need. One has the pod that cannot move, and the other why no new node takes it.
func needText(need *need, podFirst bool) (headline string, rows []report.Figure) {
	replacement := replacementText(need)
	if need.Need == nil {
		return replacement, nil
	}
	headline = replacement
	cause := scaledown.JoinSentences(podSentence(need.Need), splitText(need))
	if podFirst {
		headline, cause = scaledown.UnmovablePodText(need.Need)
		cause = scaledown.JoinSentences(cause, check.Capitalize(replacement)+".")
	}
	rows = []report.Figure{report.FigureCause.Row(cause)}
	switch {
	case need.gate != "" && need.why == placement.TooFewSpot:
		rows[0].Text += " Merging spot nodes needs SpotToSpotConsolidation."
	case need.lifted != nil:
		rows = append(rows, scaledown.LiftedConstraintNote(need.lifted))
	case need.gate == placement.SpotToSpotOff:
		rows = append(rows, report.FigureNote.Row("SpotToSpotConsolidation is disabled, but enabling it would not replace this node by itself."))
	case need.gate != "":
		rows = append(rows, report.FigureNote.Row(check.Capitalize(noNewNodeText(need))+", but a higher limit would not replace this node by itself."))
	}
	return headline, rows
}

func podSentence(need *placement.Need) string {
	if _, amounts := scaledown.UnmovablePodText(need); need.Constraint.Kind == placement.ByResources {
		return amounts
	}
	return check.Capitalize(scaledown.UnmovablePodClause(need)) + "."
}

// splitText says why the pods do not share one new node, or returns "" if they do.
func splitText(need *need) string {
	switch split := need.verdict.Split; {
	case split == nil || need.why != placement.SeveralNodes:
		return ""
	case split.Constraint.Kind == placement.ByInstanceTypes:
		return "No instance type of NodePool " + need.verdict.NodePool + " holds all pods that would move."
	default:
		return fmt.Sprintf("Pod %s cannot share a new node of NodePool %s: %s.", scaledown.PodName(split.Pod), need.verdict.NodePool, scaledown.ConstraintName(split.Constraint))
	}
}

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
		return "the replacement would be spot, and SpotToSpotConsolidation is disabled"
	case placement.TooFewSpot:
		return fmt.Sprintf("%s; spot-to-spot consolidation requires %d", cheaperTypesText(need.reportedCountOr(need.verdict.Cheaper)), placement.MinSpotTypes)
	case placement.TooFewValues:
		return "too few instance types are cheaper to satisfy the NodePool's minValues"
	case placement.BelowThreshold:
		return "the savings are too small for consolidationPolicy: Balanced"
	}
	inPool := ""
	if need.verdict.NodePool != "" {
		inPool = " in NodePool " + need.verdict.NodePool
	}
	if need.reported != nil && need.gate == "" {
		return "Karpenter found no cheaper replacement node" + inPool
	}
	if need.onlyGivenPrices {
		return "no cheaper instance type in --prices fits the pods that would move"
	}
	return "no cheaper instance type" + inPool + " fits the pods that would move"
}

func cheaperTypesText(count string) string {
	if count == "1" {
		return "1 cheaper instance type fits"
	}
	return count + " cheaper instance types fit"
}

// reportedCountOr returns the count from Karpenter's event if there is one, and otherwise the simulated count.
func (n *need) reportedCountOr(simulated int) string {
	if n.reported != nil && n.gate == "" {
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
	return "no NodePool can launch a node for pod " + scaledown.PodName(need.Pod) + ": " + check.Join(pools)
}
