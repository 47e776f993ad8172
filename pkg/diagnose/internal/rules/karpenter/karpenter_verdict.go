package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const noCheaper = "Can't replace with a cheaper node"

// statement is Karpenter's own result of simulating a node, from an event that can still hold.
type statement struct {
	corev1.Event
	why placement.Why
	// count is that of new nodes or of cheaper instance types, and pod the one that would not schedule, as namespace/name.
	count, pod string
}

// statementReasons are the messages that report a simulation, by their reason in the table of signatures.
var statementReasons = map[report.Reason]placement.Why{
	"NoCheaperNode": placement.NoCheaper, "SpotToSpotDisabled": placement.SpotToSpotOff, "TooFewSpotTypes": placement.TooFewSpot,
	"SeveralReplacements": placement.SeveralNodes, "PodWouldNotSchedule": placement.NoPlace,
}

// statement is nil where Karpenter has reported none, or where the pod that it names has left the node.
func (n *nodeCase) statement() *statement {
	e, ok := n.lastVerdict()
	s := parseStatement(e)
	if !ok || s == nil {
		// Drift reports a failed simulation as a blocker, in each pass.
		e, ok = n.LastEvent(func(e corev1.Event) bool {
			return e.Reason == disruptionBlocked && n.At.Sub(facts.LastSeen(e)) <= freshEvent && blockedMessages.Is(e.Message, "PodWouldNotSchedule")
		})
		s = parseStatement(e)
	}
	if !ok || (s.pod != "" && n.PodsErr == nil && podCalled(n.Node, s.pod) == nil) {
		return nil
	}
	if n.blamesLaunch(s.Message) || (n.pool != nil && simulatedWithoutPool(n.pool.Object, s)) {
		return nil
	}
	return s
}

func parseStatement(e corev1.Event) *statement {
	if e.Message == "" {
		return nil
	}
	m, _ := blockedMessages.Match(e.Message)
	if statementReasons[m.Reason] == "" {
		return nil
	}
	return &statement{Event: e, why: statementReasons[m.Reason], count: check.Truncate(m.Values["count"], 10), pod: m.Values["object"]}
}

// podCalled is the node's pod with a namespace/name, nil without one.
func podCalled(node *scaledown.Node, key string) *corev1.Pod {
	namespace, name, _ := strings.Cut(key, "/")
	return node.PodNamed(namespace, name)
}

// repeated is how long a verdict of consolidation can stay unsaid while it still
// holds: its event is kept back for 15 min, and Karpenter looks again after 5.
const repeated = 20*time.Minute + 10*time.Second

// lastVerdict is the last thing that consolidation said of the node, if it can
// still hold: said after the node became consolidatable, and not so long ago
// that it would have been said again. Of an empty node it says nothing: what was
// said was of pods that are gone.
func (n *nodeCase) lastVerdict() (last corev1.Event, ok bool) {
	if n.PodsErr == nil && n.pool != nil && n.Empty() {
		return corev1.Event{}, false
	}
	if n.pool == nil || !n.State.Managed() || n.State.Node == nil {
		return corev1.Event{}, false
	}
	timer := disruption.TimerOf(n.pool.Object, n.State.NodeClaim, n.At)
	if timer.State != disruption.TimerElapsed {
		return corev1.Event{}, false
	}
	for _, e := range append(n.EventsOn("NodeClaim", n.State.NodeClaim.Name), n.EventsOn("Node", n.State.Node.Name)...) {
		seen := facts.LastSeen(e)
		if (e.Reason != "Unconsolidatable" && e.Reason != "ConsolidationCandidate") || seen.After(n.At) || seen.Before(timer.Ends.Truncate(time.Second)) || (n.At.Sub(seen) > repeated && !n.blockedSince(seen)) {
			continue
		}
		if !ok || !seen.Before(facts.LastSeen(last)) {
			last = e
			ok = true
		}
	}
	return last, ok && last.Reason == "Unconsolidatable"
}

// blockedSince: something has kept the node from being looked at ever since, so that
// Karpenter's silence does not take back what it said.
func (n *nodeCase) blockedSince(verdict time.Time) bool {
	if len(n.blockers) == 0 {
		return false
	}
	return slices.ContainsFunc(n.EventsOn("Node", n.State.Node.Name), func(e corev1.Event) bool {
		first := e.FirstTimestamp.Time
		return e.Reason == disruptionBlocked && first.After(verdict) && first.Sub(verdict) <= repeated && !facts.LastSeen(e).After(n.At)
	})
}

func (events nodeEvents) verdictEvidence(e corev1.Event) report.Evidence {
	seen := facts.LastSeen(e)
	return report.Evidence{Source: "api:events/" + e.Namespace + "/" + e.Name, Field: "message", Value: check.Clip(e.Message), At: metav1.NewTime(seen),
		Means: fmt.Sprintf("last seen %s ago; Karpenter deduplicates this event for up to 15m", scaledown.FormatDuration(events.at.Sub(seen)))}
}
