package drain

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(stuckRemoval, report.DrainStuck)
	nodeRule(nodeUpdateFailed, report.NodeUpdateFailed)
}

// stuckRemoval reports a deletion or drain that does not finish. Karpenter's rules cover the deletion of a NodeClaim.
func stuckRemoval(n *Node) []check.Finding {
	if n.State.Node == nil || (n.State.Managed() && n.State.MarkedForDeletion()) {
		return nil
	}
	if n.State.Managed() {
		return n.notEmpty()
	}
	out := n.StuckOnFinalizers(n.KarpenterStopped())
	if len(out) > 0 {
		return out
	}
	out = n.notEmpty()
	if len(out) == 0 && n.NotKarpenters() && len(n.Plan().Held) == 0 { // a blocking PodDisruptionBudget has its own finding
		out = n.DrainFails()
	}
	return out
}

// nodeUpdateFailed reports a failed MachineConfig update of the node. It omits a failed drain that a PodDisruptionBudget explains, because
// that has its own finding.
func nodeUpdateFailed(n *Node) []check.Finding {
	out := n.MachineConfigFailed()
	if len(out) > 0 && out[0].Reason == "DrainFailed" && len(n.Plan().Held) > 0 {
		return nil
	}
	return out
}
