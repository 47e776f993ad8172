package karpenter

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var blockedMessages = signatures.Load("karpenter-blocked")

// isBlockerEvent reports whether an event is one in which Karpenter explains why it keeps a node.
func isBlockerEvent(e corev1.Event) bool {
	switch e.Reason {
	case disruptionBlocked, unconsolidatable, "DeprovisioningBlocked", "ConsolidationRejected", "FailedDraining":
		return true
	}
	return false
}

// blockerEventValidity is how long such an event counts. Karpenter repeats it every 15 minutes.
const blockerEventValidity = 3 * time.Hour

// blockerFromEvents returns the blocker in Karpenter's latest event, for a node whose deciding objects were not read.
func (n *nodeCase) blockerFromEvents() (check.Finding, bool) {
	event, ok := n.LastEvent(isBlockerEvent)
	var age time.Duration
	when := "" // a text may not show when it was printed, and its events then have no time
	if seen := facts.LastSeen(event); !seen.IsZero() {
		age = n.At.Sub(seen)
		when = " " + check.FormatDuration(age) + " ago"
	}
	if !ok || age > blockerEventValidity {
		return check.Finding{}, false
	}
	m, known := blockedMessages.Match(event.Message)
	code := report.Code(m.Values["code"])
	if nominationExpired := code == report.NodeNominated && age > passing.Nomination; !known || nominationExpired {
		return check.Finding{}, false
	}
	if code == report.NodeClaimNotInitialized && n.State.Initialized() {
		return check.Finding{}, false // the node was initialized after the event
	}
	f := check.NewFinding(code, report.Likely, n.Subject(),
		fmt.Sprintf("Karpenter reported a blocker for %s%s: %s.", lowerTitle(n), when, m.Headline),
		n.EventEvidence(event, "Karpenter reports only the first blocker"))
	m.ApplyTo(&f)
	f.Remedies = []check.Remedy{{Summary: m.Fix, Steps: describeObjectSteps(n.State.Labels()[karpenter.NodePoolLabel], m)}}
	if code.Has(report.Need) { // nothing was simulated, so the advice is not known to free the node
		f.Remedies[0].Action = report.ActionNext
		f.Title = report.TitleOf("stays")
	}
	if cause := m.Values["cause"]; cause != "" {
		f.Figures = append(f.Figures, report.FigureCause.Row(cause))
	}
	if failures := firstPodFailures(event.Message); failures != "" && code == report.PodsFitNowhere {
		describeFailures(&f, failures)
	}
	if pod := pendingPodIn(n.Pods, event.Message); pod != "" && code == report.PodsFitNowhere {
		f.Reason = "PendingPod"
		f.ShortFix = "fix the pending pod"
		f.Headline = "unschedulable pod " + pod + " blocks consolidation"
		f.Remedies[0].Summary = "Make that pod schedulable, or delete it. This Karpenter version removes no node while any pod is unschedulable."
	}
	return f, true
}

// describeFailures adds to f why Karpenter could not place a pod, and the advice for that cause if it is a known one.
func describeFailures(f *check.Finding, failures string) {
	quote := check.TruncateMiddle(failures, 190)
	m, known := poolFailures.Match(failures)
	if !known {
		f.Figures = append(f.Figures, report.FigureCause.Row("Karpenter reports: "+quote))
		return
	}
	f.Figures = append(f.Figures, report.FigureCause.Row(m.Values["cause"]), report.FigureMessage.Row(quote))
	f.Remedies[0].Summary = m.Fix
}

// ReportedCode returns the code of the blocker that a Karpenter event names.
func ReportedCode(message string) (code report.Code, known bool) {
	m, known := blockedMessages.Match(message)
	return report.Code(m.Values["code"]), known
}

// pendingPodIn returns the pending pod that a message names, or "".
func pendingPodIn(pods []corev1.Pod, message string) string {
	for i := range pods {
		p := &pods[i]
		if name := p.Namespace + "/" + p.Name; p.Spec.NodeName == "" && facts.IsActivePod(p) && strings.Contains(message, name+" =>") {
			return name
		}
	}
	return ""
}

// describeObjectSteps returns the kubectl describe command for the NodePool, PodDisruptionBudget or pod that a matched event message refers
// to, or nil.
func describeObjectSteps(pool string, m signatures.Match) change.Steps {
	namespace, name, hasName := strings.Cut(m.Values["object"], "/")
	switch {
	case m.Step == "describeNodePool" && pool != "":
		return change.Describe(change.NodePool(pool))
	case m.Step == "describePDB" && hasName:
		return change.Describe(change.PodDisruptionBudget(namespace, name))
	case m.Step == "describePod" && hasName:
		return change.Describe(change.Pod(namespace, name))
	}
	return nil
}
