package facts

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	ReasonEvicted   = "Evicted"
	ReasonOOMKilled = "OOMKilled"
)

// PodEvents returns the pod's events that have one of the reasons, oldest first.
func (p *Pod) PodEvents(reasons ...string) []corev1.Event {
	wanted := func(e *corev1.Event) bool { return slices.Contains(reasons, e.Reason) && p.IsPodEvent(e) }
	return oldestFirst(p.Snap.EventsAbout("Pod", p.Object.Namespace, p.Object.Name), wanted)
}

// IsPodEvent reports whether an event is about this pod, and not an earlier one of its name.
func (p *Pod) IsPodEvent(e *corev1.Event) bool {
	o := e.InvolvedObject
	sameName := o.Kind == "Pod" && o.Namespace == p.Object.Namespace && o.Name == p.Object.Name
	sameUID := o.UID == "" || o.UID == p.Object.UID || string(o.UID) == p.UID
	return sameName && sameUID
}

// EventsOf returns the snapshot's events that have one of the reasons and satisfy match, ordered by their last occurrence.
func (n *Node) EventsOf(match func(*corev1.Event) bool, reasons ...string) []corev1.Event {
	return oldestFirst(n.Snap.EventsFor(reasons...), match)
}

func oldestFirst(events []*corev1.Event, match func(*corev1.Event) bool) []corev1.Event {
	var out []corev1.Event
	for _, e := range events {
		if match(e) {
			out = append(out, *e)
		}
	}
	slices.SortStableFunc(out, func(left, right corev1.Event) int { return LastSeen(left).Compare(LastSeen(right)) })
	return out
}

// LastSeen returns when an event last occurred. For a series that is lastObservedTime, even if lastTimestamp is later.
func LastSeen(e corev1.Event) time.Time {
	switch {
	case e.Series != nil && !e.Series.LastObservedTime.IsZero():
		return e.Series.LastObservedTime.Time
	case !e.LastTimestamp.IsZero():
		return e.LastTimestamp.Time
	case !e.EventTime.IsZero():
		return e.EventTime.Time
	case !e.FirstTimestamp.IsZero():
		return e.FirstTimestamp.Time
	default:
		return e.CreationTimestamp.Time
	}
}

// FirstSeen returns when an event first occurred.
func FirstSeen(e corev1.Event) time.Time {
	if !e.FirstTimestamp.IsZero() {
		return e.FirstTimestamp.Time
	}
	if !e.EventTime.IsZero() {
		return e.EventTime.Time
	}
	return LastSeen(e)
}

// EventEvidence returns an event as evidence for a finding. meaning tells the user what the event shows.
func EventEvidence(e corev1.Event, meaning string) report.Evidence {
	return report.Evidence{Source: "api:events/" + e.Namespace + "/" + e.Name, Field: e.Reason, Value: check.Clip(e.Message), Means: meaning, At: metav1.NewTime(LastSeen(e))}
}

// EventContainer returns the container in an event's fieldPath ("spec.containers{app}").
func EventContainer(e corev1.Event) string {
	_, rest, ok := strings.Cut(e.InvolvedObject.FieldPath, "{")
	if !ok {
		return ""
	}
	return strings.TrimSuffix(rest, "}")
}

// IsNodeEvent reports whether an event is about this node.
func (n *Node) IsNodeEvent(e *corev1.Event) bool {
	return e.InvolvedObject.Kind == "Node" && e.InvolvedObject.Name == n.Name
}

// Replayed reports whether a SystemOOM event came within 5 seconds of a kubelet start. A starting kubelet reports all old kills in the
// kernel log again.
func (n *Node) Replayed(oom corev1.Event) bool {
	return oom.Reason == "SystemOOM" && slices.ContainsFunc(n.EventsOf(n.IsNodeEvent, "Starting"), func(e corev1.Event) bool {
		since := LastSeen(oom).Sub(LastSeen(e))
		return strings.Contains(e.Message, "kubelet") && since >= 0 && since <= 5*time.Second
	})
}
