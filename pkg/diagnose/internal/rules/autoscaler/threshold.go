package autoscaler

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// DropUselessThresholdFixes removes, in place, the advice to change a utilization setting for each node that would not be scaled down
// anyway. It simulates each such node, so call it only for the findings that a report keeps.
func (c Cluster) DropUselessThresholdFixes(findings []check.Finding) []check.Finding {
	for i, f := range findings {
		if f.Code != report.CANotUnderutilized || f.Subject.Kind != "Node" {
			continue
		}
		if node := c.NodeOf(c.NodeNamed(f.Subject.Name)); node != nil {
			node.dropUselessThresholdFix(&findings[i])
		}
	}
	return findings
}

// dropUselessThresholdFix removes the advice to raise the utilization threshold if that alone would not free the node, and adds the other
// reason to f. A fix with steps is kept, because it is simulated separately, and the search may combine it with others.
func (n *Node) dropUselessThresholdFix(f *check.Finding) {
	if offersChange := slices.ContainsFunc(f.Remedies, func(r check.Remedy) bool { return !r.NoChange }); !offersChange {
		return
	}
	verdict := n.VerdictIfUnderutilized()
	if !verdict.Kept() {
		return
	}
	cause := report.FigureCause.Row("A higher threshold alone would not free the node: " + n.firstReasonToKeep(verdict) + ".")
	f.Figures = append(slices.Clip(f.Figures), cause)
	f.Remedies = slices.DeleteFunc(slices.Clone(f.Remedies), func(r check.Remedy) bool { return len(r.Steps) == 0 })
	f.Remedies = append(f.Remedies, check.NoChange(scaleDownCondition(verdict)))
}

// firstReasonToKeep describes the first reason why a verdict keeps the node.
func (n *Node) firstReasonToKeep(verdict *placement.GroupVerdict) string {
	switch {
	case verdict.Need != nil && verdict.Need.Constraint.Kind == "":
		return "pod " + scaledown.PodName(verdict.Need.Pod) + " has no other node to move to"
	case verdict.Need != nil:
		return fmt.Sprintf("pod %s fits on no other node (%s)", scaledown.PodName(verdict.Need.Pod), scaledown.ConstraintName(verdict.Need.Constraint))
	case len(verdict.Bars) > 0:
		return scaledown.BlockerOf(verdict.Bars[0]).Name
	}
	hold := verdict.Holds[0]
	return fmt.Sprintf("%s (%s)", scaledown.BlockerOf(hold.Reason).Name, scaledown.PodName(hold.Pod))
}

// scaleDownCondition returns a sentence that says what must change before a node above the utilization threshold can be scaled down.
func scaleDownCondition(verdict *placement.GroupVerdict) string {
	need := verdict.Need
	if need == nil || need.Constraint.Kind == placement.ByResources || need.Constraint.Kind == "" {
		return lowerRequestsAdvice
	}
	return "The node can only be scaled down if its pods request less, and " + scaledown.WorkloadName(need.Pod) + " can run on another node."
}
