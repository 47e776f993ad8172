package facts_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestLastSeen(t *testing.T) {
	minute := func(m int) time.Time { return time.Date(2026, 7, 14, 9, m, 0, 0, time.UTC) }
	at := func(m int) metav1.Time { return metav1.NewTime(minute(m)) }
	created := metav1.ObjectMeta{CreationTimestamp: at(1)}
	series := func(m int) *corev1.EventSeries {
		return &corev1.EventSeries{Count: 2, LastObservedTime: metav1.NewMicroTime(minute(m))}
	}
	for _, c := range []struct {
		name  string
		event corev1.Event
		want  int
	}{
		{"a series", corev1.Event{ObjectMeta: created, EventTime: metav1.NewMicroTime(minute(2)), Series: series(5)}, 5},
		{"a series that was recorded before its last occurrence", corev1.Event{LastTimestamp: at(3), Series: series(5)}, 5},
		{"a series that was recorded after its last occurrence", corev1.Event{LastTimestamp: at(7), Series: series(5)}, 5},
		{"a series without a time", corev1.Event{LastTimestamp: at(7), Series: &corev1.EventSeries{Count: 2}}, 7},
		{"counted", corev1.Event{ObjectMeta: created, FirstTimestamp: at(2), LastTimestamp: at(4)}, 4},
		{"once, with microseconds", corev1.Event{ObjectMeta: created, EventTime: metav1.NewMicroTime(minute(2))}, 2},
		{"its first time alone", corev1.Event{ObjectMeta: created, FirstTimestamp: at(2)}, 2},
		{"created", corev1.Event{ObjectMeta: created}, 1},
	} {
		if got := facts.LastSeen(c.event); !got.Equal(minute(c.want)) {
			t.Errorf("%s: %s, want minute %d", c.name, got, c.want)
		}
	}
}
