package karpenter

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Summary converts the verdict on a Karpenter node into a report's NodeVerdict. It is nil for any other node.
func (c *Cluster) Summary(n *scaledown.Node) *report.NodeVerdict {
	if !n.State.Managed() {
		return nil
	}
	return new(c.nodeOf(n.State).summary())
}

// summary returns the node's row in a report: its usage and price, its blockers, and what Karpenter will do with it.
func (n *nodeCase) summary() report.NodeVerdict {
	v := n.verdict()
	labels := n.State.Labels()
	out := report.NodeVerdict{Name: n.State.Name(), InstanceType: labels[corev1.LabelInstanceTypeStable], CapacityType: labels[karpenter.CapacityTypeLabel], Verdict: v.fate}
	out.CPU, out.Memory = scaledown.NodeUsage(n.Node)
	if price, known := n.Karpenter.Price(n.State); known {
		out.HourlyCost = &price
		out.PriceSource = scaledown.PriceSourceText(n.Node)
	}
	if v.fate == report.FateLeaving {
		return out
	}
	for _, cause := range v.causes {
		if !slices.Contains(out.Blockers, cause.Code) && !n.willBeConsolidated() {
			out.Blockers = append(out.Blockers, cause.Code)
		}
	}
	if len(n.hangingClaims()) > 0 {
		out.Blockers = append(out.Blockers, report.KarpenterUnsynced)
	}
	adjustSummaryFate(&out, v.replacedByDrift, len(v.doubts) > 0 && v.reported == nil)
	need := n.need()
	switch {
	case v.replacedByDrift:
		return out
	case need != nil && need.Need != nil:
		out.NeededBy = scaledown.PodName(need.Pod)
		out.Constraint = scaledown.ConstraintName(need.Constraint)
	case need == nil && v.fate != report.FateUnknown && out.Verdict != report.FateUnknown:
		describeRemoval(&out, n.simulatedVerdict(), n.requiredEmptyNode(), n.multiNodeCommand())
	}
	return out
}

// adjustSummaryFate overrides the fate that consolidation gives a node. Replacement for drift takes precedence over blockers, and blockers
// take precedence over doubts. inDoubt means that data is missing and Karpenter has reported no result of its own.
func adjustSummaryFate(out *report.NodeVerdict, replacedByDrift, inDoubt bool) {
	switch {
	case replacedByDrift:
		if out.Verdict != report.FateDeleted {
			out.Verdict = report.FateReplaced
		}
	case len(out.Blockers) > 0:
		out.Unblocked = out.Verdict
		out.Verdict = report.FateBlocked
	case inDoubt:
		out.Verdict = report.FateUnknown
	}
}

// describeRemoval adds what replaces a node that consolidation removes, and what that saves. If staysAfter is set, the row names that node
// instead of a saving. multiNode is the command that consolidates the node together with others, or nil.
func describeRemoval(out *report.NodeVerdict, v *placement.Verdict, staysAfter *disruption.Node, multiNode *placement.Command) {
	if staysAfter != nil {
		out.StaysAfter = staysAfter.Name()
	} else if v.Priced {
		out.HourlySaving = new(scaledown.Rounded(v.Saving))
	}
	if multiNode != nil && len(multiNode.Launched) > 0 {
		out.Replacement = multiNode.Launched[0].InstanceType
	} else if v.Replacement != nil {
		out.Replacement = v.Replacement.InstanceType
	}
}
