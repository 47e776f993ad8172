package scaledown

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// EventEvidence converts an event to evidence for a report, with the event's age and count. meaning explains what the event shows.
func (c *Cluster) EventEvidence(e corev1.Event, meaning string) report.Evidence {
	seen := facts.LastSeen(e)
	age := "last seen " + check.FormatDuration(c.At.Sub(seen)) + " ago"
	if e.Count > 1 {
		age += fmt.Sprintf(" (count %d, not a rate)", e.Count)
	}
	return report.Evidence{Source: "api:events/" + e.Namespace + "/" + e.Name, Field: "message", Value: check.Truncate(e.Message, 400), Means: age + "; " + meaning, At: metav1.NewTime(seen)}
}

// Since formats a start time as "since TIME (for DURATION)".
func (c *Cluster) Since(t metav1.Time) string {
	if t.IsZero() {
		return "since an unknown time"
	}
	if t.After(c.At) {
		return "since " + check.UTC(t.Time)
	}
	return fmt.Sprintf("since %s (for %s)", check.UTC(t.Time), check.FormatDuration(c.At.Sub(t.Time)))
}
