// Package warnings finds what the cluster itself says is wrong with a pod, its workload or a node, whatever the reason: Warning events
// that recur, and failed conditions. Each is returned as a quote, whose Means introduces its Value.
package warnings

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Most warnings of real clusters are about trouble that ended at startup. These bounds leave them out.
const (
	minOccurrences = 3
	maxAge         = 15 * time.Minute
	startupTime    = 2 * time.Minute
)

// Quote returns an event of any type with its reason, count and age, as in "Unhealthy event, 24 times, last 35 s ago".
func Quote(event corev1.Event, now time.Time) report.Evidence {
	intro := event.Reason + " event"
	agePrefix := ", "
	if count := occurrences(event); count > 1 {
		intro += ", " + check.Times(uint64(count))
		agePrefix = ", last "
	}
	if last := facts.LastSeen(event); !last.IsZero() && !now.Before(last) {
		intro += agePrefix + check.Duration(now.Sub(last)) + " ago"
	}
	return facts.EventEvidence(event, intro)
}

func occurrences(event corev1.Event) int32 {
	if event.Series != nil {
		return max(event.Series.Count, event.Count)
	}
	return event.Count
}

// recurs reports whether an event keeps occurring after the start of its object. It is false if that start is unknown.
func recurs(event corev1.Event, started, now time.Time) bool {
	last := facts.LastSeen(event)
	isRecent := now.Sub(last).Abs() <= maxAge
	return occurrences(event) >= minOccurrences && isRecent && !started.IsZero() && last.Sub(started) > startupTime
}

// quoteKinds quotes the newest event of each kind, newest first. events are in the opposite order.
func quoteKinds(events []corev1.Event, now time.Time) (quotes []report.Evidence) {
	type kind struct{ reason, firstClause string } // one reason covers all three probes
	quoted := map[kind]bool{}
	for _, event := range slices.Backward(events) {
		firstClause, _, _ := strings.Cut(event.Message, ":")
		if key := (kind{event.Reason, firstClause}); !quoted[key] {
			quoted[key] = true
			quotes = append(quotes, Quote(event, now))
		}
	}
	return quotes
}

// eventsOf returns the events about an object, ordered by their last occurrence.
func eventsOf(s *snapshot.Snapshot, kind, namespace, name string) (events []corev1.Event) {
	for _, event := range s.EventsAbout(kind, namespace, name) {
		events = append(events, *event)
	}
	slices.SortStableFunc(events, func(left, right corev1.Event) int { return facts.LastSeen(left).Compare(facts.LastSeen(right)) })
	return events
}
