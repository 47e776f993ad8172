package warnings

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// OfNode returns the failed conditions of a node, and then its recurring warnings, newest first.
func OfNode(node *facts.Node) []report.Evidence {
	if node.Object == nil || node.Object.DeletionTimestamp != nil {
		return nil
	}
	started := node.Object.CreationTimestamp.Time
	if condition, ready, _ := node.Ready(); ready && condition.LastTransitionTime.After(started) {
		started = condition.LastTransitionTime.Time
	}
	events := slices.DeleteFunc(eventsOf(node.Snap, "Node", "", node.Name), func(event corev1.Event) bool {
		return event.Type != corev1.EventTypeWarning || !recurs(event, started, node.At)
	})
	return append(failedConditions(node), quoteKinds(events, node.At)...)
}

// OfPastedNode is [OfNode] for events that were pasted without their node.
func OfPastedNode(node *facts.Node) []report.Evidence {
	events := slices.DeleteFunc(eventsOf(node.Snap, "Node", "", node.Name), func(event corev1.Event) bool {
		return event.Type != corev1.EventTypeWarning
	})
	return quoteKinds(events, node.At)
}

// failedConditions quotes the conditions that have reported a fault for longer than a node takes to start.
func failedConditions(node *facts.Node) (quotes []report.Evidence) {
	for _, condition := range node.Object.Status.Conditions {
		since := condition.LastTransitionTime
		if !reportsFault(condition) || passing.Within(passing.NodeStart, since.Time, node.At) {
			continue
		}
		intro := fmt.Sprintf("%s=%s", condition.Type, condition.Status)
		if !since.IsZero() && node.At.After(since.Time) {
			intro += " for " + check.Duration(node.At.Sub(since.Time))
		}
		message := strings.Trim(condition.Reason+": "+condition.Message, ": ")
		quote := node.APIEvidence(fmt.Sprintf("status.conditions[%s]", condition.Type), check.Clip(message), intro)
		quote.At = since
		quotes = append(quotes, quote)
	}
	return quotes
}

// reportsFault goes by the names that monitoring agents give their conditions. Other names do not say which status is bad: k3s sets
// EtcdIsVoter to True on a healthy node.
func reportsFault(condition corev1.NodeCondition) bool {
	name := string(condition.Type)
	if condition.Status == corev1.ConditionFalse {
		return condition.Type != corev1.NodeReady && strings.HasSuffix(name, "Ready")
	}
	return condition.Status == corev1.ConditionTrue && (strings.HasSuffix(name, "Unhealthy") || strings.HasSuffix(name, "Problem"))
}
