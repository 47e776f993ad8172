package report

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Phase says whether a problem is current, is coming, or has stopped.
type Phase string

// Phases, the most urgent first.
const (
	PhaseNow    Phase = "now"
	PhaseComing Phase = "coming"
	PhaseOver   Phase = "over"
)

// Rank is 0 for the most urgent phase, and for a finding that states none.
func (p Phase) Rank() int { return max(slices.Index([]Phase{PhaseNow, PhaseComing, PhaseOver}, p), 0) }

// CurrentFor is the time after a kill or an eviction in which it counts as happening now.
const CurrentFor = time.Hour

// Episode is what a history shows of one problem.
type Episode struct {
	// Count is the number of OOM kills, evicted pods or replaced nodes.
	Count int `json:"count,omitempty"`
	// ThrottledSeconds is how long throttling lasted in all. Of several replicas, it is the longest.
	ThrottledSeconds int         `json:"throttledSeconds,omitempty"`
	First            metav1.Time `json:"first,omitzero"`
	Last             metav1.Time `json:"last,omitzero"`
	// FullAt is when growing memory will reach its limit. Of several replicas, it is the earliest.
	FullAt metav1.Time `json:"fullAt,omitzero"`
	// Spans are its times, for a picture.
	Spans []Span `json:"-"`
}

// EpisodeAt returns the episode of one event at each of the times.
func EpisodeAt(what SpanKind, times ...time.Time) (e Episode) {
	for _, at := range times {
		moment := metav1.NewTime(at)
		e = e.With(Episode{Count: 1, First: moment, Last: moment, Spans: []Span{{From: moment, To: moment, What: what}}})
	}
	return e
}

// With returns the episode of both pods or workloads together.
func (e Episode) With(other Episode) Episode {
	e.Count += other.Count
	e.ThrottledSeconds = max(e.ThrottledSeconds, other.ThrottledSeconds)
	e.First = earlierOf(e.First, other.First)
	e.FullAt = earlierOf(e.FullAt, other.FullAt)
	if e.Last.Before(&other.Last) {
		e.Last = other.Last
	}
	e.Spans = slices.Concat(e.Spans, other.Spans)
	return e
}

// earlierOf ignores a zero time.
func earlierOf(left, right metav1.Time) metav1.Time {
	if left.IsZero() || (!right.IsZero() && right.Before(&left)) {
		return right
	}
	return left
}
