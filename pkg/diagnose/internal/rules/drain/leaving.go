package drain

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(leaving, report.DrainStuck)
	nodeRule(nodeUpdateFailed, report.NodeUpdateFailed)
}

// leaving reports a deletion or drain that does not finish. Karpenter's rules cover nodes with a NodeClaim.
func leaving(n *Node) []check.Finding {
	if n.State.Node == nil || n.State.Managed() {
		return nil
	}
	out := n.NotGone(n.KarpenterStopped())
	if len(out) > 0 || !n.NotKarpenters() {
		return out
	}
	out = n.PodsNotGone()
	if len(out) == 0 && len(n.Plan().Held) == 0 {
		out = n.DrainFails()
	}
	return out
}

// nodeUpdateFailed omits a failed drain that a PodDisruptionBudget explains, because that has its own finding.
func nodeUpdateFailed(n *Node) []check.Finding {
	out := n.ConfigFailed()
	if len(out) > 0 && out[0].Reason == "DrainFailed" && len(n.Plan().Held) > 0 {
		return nil
	}
	return out
}
