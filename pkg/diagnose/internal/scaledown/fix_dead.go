package scaledown

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// deadAfter is twice the time after which node repair, where it is enabled, replaces an unreachable node.
const deadAfter = time.Hour

// DeleteDead deletes the NodeClaim of a node whose kubelet has long stopped reporting. Such a node costs money and consumes the
// disruption budgets. ok is false for any other node, and for one that somebody preserves.
func (o *Overlay) DeleteDead(n *disruption.Node) (fix FixOption, ok bool) {
	if n.Node == nil || n.NodeClaim == nil || n.MarkedForDeletion() {
		return fix, false
	}
	preserved := n.Node.Annotations[karpenter.DoNotDisruptAnnotation] != "" || n.Node.Annotations[karpenter.DoNotRepairAnnotation] != ""
	for _, c := range n.Node.Status.Conditions {
		unreachable := c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown && !c.LastTransitionTime.IsZero()
		if age := o.Known.Now.Sub(c.LastTransitionTime.Time); unreachable && !preserved && age >= deadAfter {
			claim := change.NodeClaim(n.NodeClaim.Name)
			return FixOption{Target: claim.String(), Action: "delete the dead node", Planned: true, Remedy: report.Remedy{
				Summary: "Delete the NodeClaim of node " + n.Node.Name + ", which has been unreachable for " + Span(age.Truncate(time.Minute)) + ".",
				Steps:   change.Delete(claim), Risk: report.Protection,
				Cautions: report.Warn(report.CautionDataLoss, "The instance of "+n.Node.Name+" is terminated, with its logs and local data.")}}, true
		}
	}
	return fix, false
}
