package scaledown

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Consolidation simulates Karpenter's single-node consolidation of this node, as if nothing blocked it, and caches the verdict. It returns
// nil for a node that Karpenter does not manage.
func (n *Node) Consolidation() *placement.Verdict {
	if n.verdict == nil && n.State.Managed() {
		n.cluster.Planner().Limit(baseVerdictEffort + n.cluster.effortBySize())
		n.verdict = n.cluster.Planner().Consolidate(n.State)
	}
	if n.verdict != nil {
		n.recordPlacementGaps(len(n.verdict.Moves) > 0)
	}
	return n.verdict
}

// IsNeed reports whether a finding code says that a node is needed because its pods have no better place, as opposed to being blocked.
func IsNeed(code report.Code) bool { return code.Has(report.Need) }

// Cause is one reason for which nodes stay, with its owner.
type Cause struct {
	Code report.Code
	// Key is the key of the finding about this cause, and Name is its name in a list.
	Key, Name string
	// Object is what has to change. Ends completes "It ends when", and Until is the time if it ends by itself.
	Object, Ends string
	Until        time.Time
}

// Blocking counts the nodes of a NodePool that a cause blocks.
type Blocking struct {
	Cause
	// Freeable is how many of them are not known to stay anyway.
	Nodes, Freeable int
	// Example is the name of the first freeable node.
	Example string
}
