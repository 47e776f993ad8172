package karpenter

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(nodeRebooting, report.NodeRebooting) }

// rebootIssued is the condition's reason once the provider restarts the instance.
const rebootIssued = "RebootIssued"

// IsRebooting reports whether Karpenter is rebooting the node's instance, so that the node cannot be ready.
func (c *Cluster) IsRebooting(node string) bool {
	return slices.ContainsFunc(c.Karpenter.Nodes, func(n *disruption.Node) bool {
		if n.Node == nil || n.Node.Name != node {
			return false
		}
		return c.Release.Rules.Reboots && n.Rebooting() && n.NodeClaim.Condition(karpenter.ConditionRebooting).Reason == rebootIssued
	})
}

// nodeRebooting reports that node repair or drift reboots the node's instance instead of replacing it. Until it is back, no disruption method
// considers it, and it counts against every budget (Karpenter 1.15, pkg/controllers/nodeclaim/reboot).
func nodeRebooting(n *nodeCase) []check.Finding {
	if !n.Release.Rules.Reboots || !n.State.Rebooting() || n.isLeaving() {
		return nil
	}
	c := n.State.NodeClaim.Condition(karpenter.ConditionRebooting)
	stage := "its pods are being evicted before the instance reboots"
	headline := "Karpenter is draining the node to reboot it"
	if c.Reason == rebootIssued {
		stage = "its instance is rebooting, and Karpenter replaces it unless it is Ready within 20m"
		headline = "Karpenter is rebooting the node"
	}
	e := n.claimField("status.conditions["+karpenter.ConditionRebooting+"]", cmp.Or(check.Truncate(c.Reason, 60), "True"), cmp.Or(check.Truncate(c.Message, 200), "the node is rebooted in place"))
	e.At = c.LastTransitionTime
	f := check.NewFinding(report.NodeRebooting, report.Proven, n.Subject(),
		fmt.Sprintf("%s is being rebooted in place %s: %s; meanwhile Karpenter does not disrupt it, and it counts against every disruption budget of its NodePool.", n.Title(), n.Since(c.LastTransitionTime), stage), e)
	f.Headline = headline
	return []check.Finding{f}
}
