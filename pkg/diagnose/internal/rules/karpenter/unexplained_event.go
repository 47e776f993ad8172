package karpenter

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// UnexplainedEvent returns Karpenter's current Unconsolidatable event for a node, if no rule knows its message.
func (c *Cluster) UnexplainedEvent(node string) (_ corev1.Event, found bool) {
	named := c.NodeNamed(node)
	if named == nil || !named.State.Managed() {
		return corev1.Event{}, false
	}
	return c.nodeOf(named.State).unexplainedEvent()
}

// unexplainedEvent also counts for an empty node, and after a change elsewhere, because it is not known what would end such a blocker.
func (n *nodeCase) unexplainedEvent() (_ corev1.Event, found bool) {
	event, found := n.LastEvent(func(e corev1.Event) bool { return e.Reason == unconsolidatable })
	if !found || n.pool == nil || n.events.isSuperseded(event) {
		return corev1.Event{}, false
	}
	_, isKnown := blockedMessages.Match(event.Message)
	seen := facts.LastSeen(event)
	isCurrent := n.At.Sub(seen) <= verdictRepeatInterval && !seen.Before(n.timer().Start)
	return event, isCurrent && !isKnown
}
