package answers

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// latestBlockedEventText formats Karpenter's latest DisruptionBlocked or Unconsolidatable event for an object, with its age, or returns "".
// An event outlives its cause by an hour, so events that the findings contradict are skipped.
func latestBlockedEventText(s *snapshot.Snapshot, at time.Time, kind, name string, findings []check.Finding) string {
	var last *corev1.Event
	for _, e := range s.EventsFor("DisruptionBlocked", "Unconsolidatable") {
		aboutObject := e.InvolvedObject.Kind == kind && e.InvolvedObject.Name == name
		if !aboutObject || isEventOutdated(e, findings) {
			continue
		}
		if last == nil || facts.LastSeen(*e).After(facts.LastSeen(*last)) {
			last = e
		}
	}
	if last == nil {
		return ""
	}
	const maxLength = 185 // three lines on the screen
	text := last.Reason + ": " + last.Message
	seen := facts.LastSeen(*last)
	if age := at.Sub(seen); age >= time.Minute && !seen.IsZero() {
		text = check.Duration(age) + " ago, " + text
	}
	return check.CutAtWord(text, maxLength)
}

// isEventOutdated reports whether an event names a blocker that no current finding reports. All reasons for which a node is needed count as
// the same blocker.
func isEventOutdated(e *corev1.Event, findings []check.Finding) bool {
	code, known := karpenter.ReportedCode(e.Message)
	return known && !slices.ContainsFunc(findings, func(f check.Finding) bool {
		return f.Code == code || (isNodeNeededFinding(f) && code.Has(report.Need))
	})
}
