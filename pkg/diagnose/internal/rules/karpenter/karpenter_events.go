package karpenter

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reasons of Karpenter's events.
const (
	disruptionBlocked = "DisruptionBlocked"
	unconsolidatable  = "Unconsolidatable"
)

// nodeEvents reads what Karpenter has reported about one node up to a moment.
type nodeEvents struct {
	at       time.Time
	rules    karpenter.Rules
	last     func(match func(corev1.Event) bool) (corev1.Event, bool)
	evidence func(event corev1.Event, meaning string) report.Evidence
}

func eventsOf(c *scaledown.Cluster, node *scaledown.Node) nodeEvents {
	return nodeEvents{at: c.At, rules: c.Release.Rules, last: node.LastEvent, evidence: c.EventEvidence}
}

// messageEvidence returns the evidence of Karpenter's event with exactly this message, if there is one.
func (events nodeEvents) messageEvidence(reason, message string) []report.Evidence {
	e, ok := events.last(func(e corev1.Event) bool { return e.Reason == reason && e.Message == message })
	if !ok {
		return nil
	}
	return []report.Evidence{events.evidence(e, "Karpenter reports only the first blocker, and deduplicates events for minutes")}
}

func containsFold(text, phrase string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(phrase))
}

// isSuperseded reports whether Karpenter has given another verdict on the node after the event.
func (events nodeEvents) isSuperseded(event corev1.Event) bool {
	_, ok := events.last(func(e corev1.Event) bool {
		return (e.Reason == disruptionBlocked || e.Reason == unconsolidatable) && e.Message != event.Message && facts.LastSeen(e).After(facts.LastSeen(event))
	})
	return ok
}
