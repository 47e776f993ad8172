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

// reportedResult is the result of Karpenter's own simulation of a node, from an event that may still be valid.
type reportedResult struct {
	corev1.Event
	why placement.Why
	// count is that of new nodes or of cheaper instance types, and pod the one that would not schedule, as namespace/name.
	count, pod string
}

// simulationReasons are the messages that report a simulation, by their reason in the table of signatures.
var simulationReasons = map[report.Reason]placement.Why{
	"NoCheaperNode": placement.NoCheaper, "SpotToSpotDisabled": placement.SpotToSpotOff, "TooFewSpotTypes": placement.TooFewSpot,
	"SeveralReplacements": placement.SeveralNodes, "PodWouldNotSchedule": placement.NoPlace,
}

// lastReportedResult returns the result of Karpenter's last simulation of the node, from its events. It returns nil if there is none or it
// is outdated, for example because the pod that it names has left the node.
func (n *nodeCase) lastReportedResult() *reportedResult {
	e, ok := n.lastVerdictEvent()
	result := parseReportedResult(e)
	if !ok || result == nil {
		// Drift reports a failed simulation as a blocker, in each pass.
		e, ok = n.LastEvent(func(e corev1.Event) bool {
			return e.Reason == disruptionBlocked && n.At.Sub(facts.LastSeen(e)) <= maxEventAge && blockedMessages.Is(e.Message, "PodWouldNotSchedule")
		})
		result = parseReportedResult(e)
	}
	if !ok {
		return nil
	}
	if podLeft := result.pod != "" && n.PodsErr == nil && podByKey(n.Node, result.pod) == nil; podLeft {
		return nil
	}
	// The simulation may have failed for a temporary reason: a node was starting, or the NodePool was not Ready.
	if n.failedForStartingNode(result.Message) || (n.pool != nil && simulatedWithoutPool(n.pool.Object, result)) {
		return nil
	}
	return result
}

// parseReportedResult returns the simulation result in a Karpenter event, or nil if the event is not about a simulation.
func parseReportedResult(e corev1.Event) *reportedResult {
	if e.Message == "" {
		return nil
	}
	m, _ := blockedMessages.Match(e.Message)
	if simulationReasons[m.Reason] == "" {
		return nil
	}
	return &reportedResult{Event: e, why: simulationReasons[m.Reason], count: check.Truncate(m.Values["count"], 10), pod: m.Values["object"]}
}

// podByKey is the node's pod with a namespace/name, nil without one.
func podByKey(node *scaledown.Node, key string) *corev1.Pod {
	namespace, name, _ := strings.Cut(key, "/")
	return node.PodNamed(namespace, name)
}

// verdictRepeatInterval is the longest time between two events with the same consolidation verdict. Karpenter suppresses a repeat for 15
// minutes, and checks again after 5.
const verdictRepeatInterval = 20*time.Minute + 10*time.Second

// lastVerdictEvent returns consolidation's last event about the node. ok is true only if that is an Unconsolidatable event that may still
// be valid: it came after the node became consolidatable, and is not so old that Karpenter would have repeated it. For an empty node ok is
// false, because the event was about pods that are gone.
func (n *nodeCase) lastVerdictEvent() (last corev1.Event, ok bool) {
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
		isVerdict := e.Reason == "Unconsolidatable" || e.Reason == "ConsolidationCandidate"
		if !isVerdict || seen.After(n.At) || seen.Before(timer.Ends.Truncate(time.Second)) {
			continue
		}
		if n.At.Sub(seen) > verdictRepeatInterval && !n.blockedSince(seen) {
			continue
		}
		if !ok || !seen.Before(facts.LastSeen(last)) {
			last = e
			ok = true
		}
	}
	return last, ok && last.Reason == "Unconsolidatable"
}

// blockedSince reports whether a blocker has kept Karpenter from evaluating the node ever since a verdict. The lack of a newer event then
// does not invalidate that verdict.
func (n *nodeCase) blockedSince(verdict time.Time) bool {
	if len(n.blockers) == 0 {
		return false
	}
	return slices.ContainsFunc(n.EventsOn("Node", n.State.Node.Name), func(e corev1.Event) bool {
		first := e.FirstTimestamp.Time
		return e.Reason == disruptionBlocked && first.After(verdict) && first.Sub(verdict) <= verdictRepeatInterval && !facts.LastSeen(e).After(n.At)
	})
}

func (events nodeEvents) verdictEvidence(e corev1.Event) report.Evidence {
	seen := facts.LastSeen(e)
	return report.Evidence{Source: "api:events/" + e.Namespace + "/" + e.Name, Field: "message", Value: check.Clip(e.Message), At: metav1.NewTime(seen),
		Means: fmt.Sprintf("last seen %s ago; Karpenter deduplicates this event for up to 15m", check.FormatDuration(events.at.Sub(seen)))}
}

// Objection returns what the real Karpenter shows against a step of the forecast that removes the node, or "".
func (c *Cluster) Objection(node *scaledown.Node, method placement.Step, waits bool) string {
	n := c.nodeOf(node.State)
	switch {
	case !n.inService():
		return ""
	case len(n.hangingClaims()) > 0:
		return "Karpenter waits for a NodeClaim to launch"
	case n.isNominated() && !waits: // a nomination lasts only seconds
		return n.State.Name() + " is nominated for a pending pod"
	case n.lastReportedResult() == nil:
		return ""
	}
	need := n.need()
	if need == nil || need.reported == nil {
		return ""
	}
	// The event is about the node alone, but a pod without any place stops every method.
	contradicted := method != placement.Drift && removesNode(need.verdict)
	if contradicted || need.why == placement.NoPlace {
		return fmt.Sprintf("Karpenter reported %q for %s", check.Truncate(need.reported.Message, 80), n.State.Name())
	}
	return ""
}
