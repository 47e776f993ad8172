package report

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Course is the timeline of a problem, over the time range that the data cover.
type Course struct {
	From metav1.Time `json:"from"`
	To   metav1.Time `json:"to"`
	// Spans are in chronological order. Between them the problem did not occur.
	Spans []Span `json:"spans"`
}

// Span is an interval of a Course. For a single event, From equals To.
type Span struct {
	From metav1.Time `json:"from"`
	To   metav1.Time `json:"to"`
	What SpanKind    `json:"what"`
}

// SpanKind is what happened during a Span.
type SpanKind string

// Kinds of spans. SpanPartly and SpanMostly are parts of the time in which the subject was
// throttled or waited: less than half of it, or half and more.
const (
	SpanKilled  SpanKind = "killed"
	SpanEnded   SpanKind = "ended"
	SpanRemoved SpanKind = "removed"
	SpanPartly  SpanKind = "in part"
	SpanMostly  SpanKind = "mostly"
	SpanGrowing SpanKind = "growing"
	SpanUnknown SpanKind = "not known"
)

// Zone is a time zone that is shown beside UTC, with its offsets over time.
type Zone struct {
	Name    string       `json:"name"`
	Offsets []ZoneOffset `json:"offsets"`
}

// ZoneOffset is a UTC offset, valid until the next one.
type ZoneOffset struct {
	From    metav1.Time `json:"from"`
	Seconds int         `json:"seconds"`
}

// Occurrences is how often and when an event happened. What is not known is zero.
type Occurrences struct {
	// Count is set if it is exact and above 1. The headline then states it.
	Count       uint64
	First, Last time.Time
}
