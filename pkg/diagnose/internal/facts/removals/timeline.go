package removals

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Sign is one occurrence of a trace, classified by its role in the removal of a pod or node.
type Sign struct {
	trace.Sign
	At time.Time
}

func (s Sign) evidence() report.Evidence {
	object := s.Event.InvolvedObject
	e := facts.EventEvidence(*s.Event, object.Kind+" "+object.Name)
	if s.Field != "" {
		e = report.Evidence{Source: "api:pods/" + object.Namespace + "/" + object.Name, Field: s.Field, Value: check.Clip(s.Event.Reason), Means: check.Clip(s.Event.Message)}
	}
	e.At = metav1.NewTime(s.At)
	return e
}

// isCombined reports whether client-go has merged similar events into this one. Its message is then only that of the last.
func (s Sign) isCombined() bool {
	return fragment.Unseen(&s.Event.ObjectMeta, fragment.EarlierMessages)
}

// isLastOccurrence is false for the first time of an event that was repeated.
func (s Sign) isLastOccurrence() bool {
	return !s.At.Before(facts.LastSeen(*s.Event).Truncate(time.Second))
}

// timeline is a list of signs, sorted by time.
type timeline []Sign

// last returns the latest sign with the role in an inclusive time range.
func (all timeline) last(role trace.Role, from, until time.Time) (Sign, bool) {
	for _, s := range slices.Backward(all.between(from, until)) {
		if s.Role == role {
			return s, true
		}
	}
	return Sign{}, false
}

// first returns the earliest sign with the role in an inclusive time range.
func (all timeline) first(role trace.Role, from, until time.Time) (Sign, bool) {
	for _, s := range all.between(from, until) {
		if s.Role == role {
			return s, true
		}
	}
	return Sign{}, false
}

// between returns the signs in an inclusive time range.
func (all timeline) between(from, until time.Time) timeline {
	return within(all, func(s Sign) time.Time { return s.At }, from, until)
}

// within returns the items of a sorted list whose time is in an inclusive range.
func within[T any](sorted []T, timeOf func(T) time.Time, from, until time.Time) []T {
	index := func(t time.Time) int {
		i, _ := slices.BinarySearchFunc(sorted, t, func(item T, t time.Time) int { return timeOf(item).Compare(t) })
		return i
	}
	begin := index(from)
	return sorted[begin:max(begin, index(until.Add(time.Nanosecond)))]
}

// distantPast and forever are the open ends of a time range.
var (
	distantPast = time.Time{}
	forever     = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
)
