package scaledown

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Consolidation is what Karpenter does with the node alone, once nothing blocks it. It is nil for a node that is not Karpenter's.
func (n *Node) Consolidation() *placement.Verdict {
	if n.verdict == nil && n.State.Managed() {
		n.in.Planner().Limit(baseVerdictEffort + n.in.effortBySize())
		n.verdict = n.in.Planner().Consolidate(n.State)
	}
	if n.verdict != nil {
		n.notePlacementGaps(len(n.verdict.Moves) > 0)
	}
	return n.verdict
}

// IsNeed reports whether a code says that a node's pods have nowhere better to run, as opposed to a blocker that could be lifted.
func IsNeed(code report.Code) bool { return code.Has(report.Need) }

// Cause is one reason for which nodes stay, with its owner.
type Cause struct {
	Code report.Code
	// Key is that of a finding about it, and Name how a list calls it.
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
	// Example is the first of those.
	Example string
}
