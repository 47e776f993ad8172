package scaledown

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PriceLabels are the labels by which Karpenter looks up the price of a node.
var PriceLabels = []string{corev1.LabelInstanceTypeStable, karpenter.CapacityTypeLabel, corev1.LabelTopologyZone}

// restorePriceLabels returns the fix that copies missing instance type, capacity type and zone labels to a Node from its NodeClaim.
func (*Fixer) restorePriceLabels(b Block) []FixOption {
	return restoreLabels(b.Node, PriceLabels, check.Remedy{Summary: "Restore the node's labels from its NodeClaim.", Effect: "consolidation can then evaluate the node"})
}

// restorePoolLabel returns the fix that copies a missing karpenter.sh/nodepool label to a Node from its NodeClaim.
func (*Fixer) restorePoolLabel(b Block) []FixOption {
	return restoreLabels(b.Node, []string{karpenter.NodePoolLabel}, check.Remedy{Summary: "Restore the node's NodePool label.", Effect: "the node belongs to its NodePool again"})
}

// restoreLabels returns the fix that copies the labels that a Node lacks from its NodeClaim, or nil unless the NodeClaim has them all.
func restoreLabels(n *disruption.Node, labels []string, r check.Remedy) []FixOption {
	if n.Node == nil || n.NodeClaim == nil {
		return nil
	}
	values := map[string]string{}
	for _, label := range labels {
		if _, has := n.Node.Labels[label]; has {
			continue
		}
		values[label] = n.NodeClaim.Labels[label]
		if values[label] == "" {
			return nil
		}
	}
	if len(values) == 0 {
		return nil
	}
	r.Steps = change.Label(change.Node(n.Node.Name), values)
	r.Risk = report.PodsMove
	return []FixOption{{Remedy: r, Target: "Node " + n.Node.Name, Action: "restore its labels", Planned: true}}
}
