package scaledown

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// deadAfter is twice the time after which node repair, where it is enabled, replaces an unreachable node.
const deadAfter = time.Hour

// abandonedAfter is how long an empty node may fail to initialize before deleting it comes before finding out why.
const abandonedAfter = 24 * time.Hour

// DeleteDead returns the fix that deletes the NodeClaim of a node that has long been unreachable, or that is empty and has long failed to
// initialize. Such a node costs money, and Karpenter never removes it. ok is false for any other node, and for one with do-not-disrupt or
// do-not-repair.
func (o *Overlay) DeleteDead(n *disruption.Node) (fix FixOption, ok bool) {
	if n.Node == nil || n.NodeClaim == nil || n.MarkedForDeletion() {
		return fix, false
	}
	preserved := n.Node.Annotations[karpenter.DoNotDisruptAnnotation] != "" || n.Node.Annotations[karpenter.DoNotRepairAnnotation] != ""
	state := o.deadNodeReason(n)
	if preserved || state == "" {
		return fix, false
	}
	claim := change.NodeClaim(n.NodeClaim.Name)
	return FixOption{Target: claim.String(), Action: "delete the dead node", Planned: true,
		Summary: "Delete the node " + n.Node.Name + " by its NodeClaim: it " + state + ".", Short: "delete the NodeClaim",
		Steps: change.Delete(claim), Risk: report.Protection,
		Cautions: report.Warn(report.CautionDataLoss, "This terminates the instance of "+n.Node.Name+", with its logs and local data.")}, true
}

// deleteDeadNode returns the fix that deletes a long unreachable or never initialized node, if the block's node is one.
func (f *Fixer) deleteDeadNode(b Block) []FixOption { return fixIf(f.DeleteDead(b.Node)) }

// deadNodeReason returns why a node counts as dead, such as "has been unreachable for 2h", or "" if it may still work.
func (o *Overlay) deadNodeReason(n *disruption.Node) string {
	for _, c := range n.Node.Status.Conditions {
		unreachable := c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown && !c.LastTransitionTime.IsZero()
		if age := o.origin.At.Sub(c.LastTransitionTime.Time); unreachable && age >= deadAfter {
			return "has been unreachable for " + check.FormatDuration(age.Truncate(time.Minute))
		}
	}
	since := n.Node.CreationTimestamp
	if reboot := n.NodeClaim.Condition(karpenter.ConditionRebooting); reboot != nil {
		since = reboot.LastTransitionTime // a reboot empties a node, and resets its initialization
	}
	// A later --at does not show that the node failed to initialize until then.
	age := o.origin.Snap.Manifest().CapturedAt.Sub(since.Time)
	abandoned := !n.Initialized() && !since.IsZero() && age >= abandonedAfter
	if abandoned && o.origin.PodsErr == nil && !slices.ContainsFunc(n.Pods, disruption.IsReschedulable) {
		return "is empty, and has not initialized in " + check.FormatDuration(age.Truncate(time.Minute))
	}
	return ""
}
