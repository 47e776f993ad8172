package autoscaler

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

func init() { nodeRule(caRemovalFailed, report.CARemovalFailed) }

// maxFailureAge is how long a failed removal explains why the node still exists. The autoscaler retries once the node has been
// unneeded for long enough again.
const maxFailureAge = 3 * time.Hour

var removalErrors = signatures.Load("autoscaler-removal")

// caRemovalFailed reports a node that the autoscaler chose, but failed to remove (Cluster Autoscaler 1.36, core/scaledown/actuation).
func caRemovalFailed(node *Node) []check.Finding {
	event, ok := node.LastEvent(func(e corev1.Event) bool { return scaledown.IsAutoscalerEvent(e) && e.Reason == "ScaleDownFailed" })
	if !ok || node.At.Sub(facts.LastSeen(event)) > maxFailureAge {
		return nil
	}
	age := check.FormatDuration(node.At.Sub(facts.LastSeen(event)))
	cause := node.failureCause(event.Message)
	failure, recognized := removalErrors.Match(cause)
	// The step "readLog" marks an error that does not name the blocking pod, so that only the log shows it.
	drainFailed := recognized && (failure.Step == "readLog" || failure.Reason == "EvictionRejected")
	if drainFailed && scaledown.UnblockedByEdits(node.Node) {
		return nil // the simulated fix removes the cause of the failed drain
	}
	f := check.NewFinding(report.CARemovalFailed, report.Proven, node.Subject(),
		fmt.Sprintf("The Cluster Autoscaler tried to remove %s at %s and failed: %s.", node.Title(), check.UTC(facts.LastSeen(event)), strings.TrimSuffix(check.Truncate(cause, 300), ".")),
		node.EventEvidence(event, "Cluster Autoscaler retries once the node has been unneeded long enough"))
	f.Headline = "scale-down failed " + age + " ago: " + check.Truncate(cause, 90)
	if facts.LastSeen(event).IsZero() {
		f.Headline = "scale-down failed: " + check.Truncate(cause, 90)
	}
	if event.Count > 2 && !event.FirstTimestamp.IsZero() {
		f.Headline = fmt.Sprintf("scale-down failed %d times in %s: %s", event.Count, check.Duration(facts.LastSeen(event).Sub(event.FirstTimestamp.Time)), check.Truncate(cause, 90))
	}
	node.addRemovalFailureFix(&f, cause)
	if drainFailed && fragment.HasOnlyEvents(node.State.Node) {
		save := topic.Cluster()
		f.Remedies = []check.Remedy{check.Next("The events do not show what holds up the drain. "+save.Purpose, save.Steps)}
	}
	return []check.Finding{f}
}

// addRemovalFailureFix sets the fix of f to the next step of the investigation. For a known cause, it also sets the reason of f.
func (n *Node) addRemovalFailureFix(f *check.Finding, cause string) {
	advice := "Fix the error in the message. Cluster Autoscaler selected the node but could not remove it."
	steps := change.Describe(change.Node(n.State.Node.Name))
	if m, known := removalErrors.Match(cause); known {
		f.Reason = m.Reason
		advice = m.Fix
		if logs := n.Logs(); (logs != nil || n.Hosted) && m.Step == "readLog" { // the message names no pod
			advice = "Find the blocking pod in " + n.logName() + ": a PodDisruptionBudget protects it, or it terminates too slowly."
			if logs != nil {
				steps = logs.Flags("--since=1h")
			}
		}
	}
	f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: advice, Steps: steps}}
}

// failureCause returns the cause in the message of a ScaleDownFailed event.
func (n *Node) failureCause(message string) string {
	if _, why, ok := strings.Cut(message, "failed to delete "+n.State.Node.Name+": "); ok {
		return why
	}
	// The message often wraps an inner error, which follows the node's name.
	if _, inner, ok := strings.Cut(message, "/"+n.State.Node.Name+": "); ok {
		message = inner
	}
	return message
}
