package scaledown

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// IsLeaving reports whether an autoscaler has begun to remove a node.
func IsLeaving(c *Cluster, name string) bool {
	node := c.NodeNamed(name)
	if node == nil {
		return false
	}
	if node.State.Node == nil {
		return node.State.MarkedForDeletion()
	}
	_, _, tainted := autoscaler.TaintOf(node.State.Node, autoscaler.ToBeDeletedTaint)
	return tainted || node.State.MarkedForDeletion()
}

// IsStuckDrain reports whether a finding is about a drain that something blocks.
func IsStuckDrain(f check.Finding) bool {
	return f.Code == report.DrainStuck && BlocksRemoval(f) && !f.Passing
}
