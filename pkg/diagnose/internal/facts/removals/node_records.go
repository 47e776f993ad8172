package removals

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// NodeRemoval returns the removal record of a node that is deleted or being removed, and whether its events show a removal.
func (l *Log) NodeRemoval(name string) (Record, bool) {
	n := l.nodes[name]
	if n == nil || n.end == nil {
		return Record{}, false
	}
	r := Record{Removal: report.Removal{Subject: report.Subject{Kind: "Node", Name: name}, Node: name}}
	_, registeredAgain := n.events.last(trace.Recovers, n.gone.Add(time.Second), forever)
	r.Unconfirmed = n.gone.IsZero() || registeredAgain
	r.setAttribution(n.end.at, n.end.attribution)
	if n.end.unreported {
		r.At = metav1.NewTime(n.gone)
	}
	r.Announced = n.end.sign
	if s, ok := n.events.last(trace.Vanishes, distantPast, forever); ok && n.end.strength != consequence && !n.end.unreported {
		r.Because = n.end.withEvidence(s.evidence()).because
	}
	l.addNodeDetails(&r)
	if r.Cause == trace.Empty || r.Cause == trace.ScaleDown {
		l.setEmptiedBy(&r, n)
	}
	return r, true
}

// NodeRemovals returns the records of all nodes that are deleted or being removed, oldest first.
func (l *Log) NodeRemovals() (all []Record) {
	for name := range l.nodes {
		if r, ok := l.NodeRemoval(name); ok {
			all = append(all, r)
		}
	}
	Sort(all)
	return all
}

// setEmptiedBy records in r why the node became unneeded: a drain before its removal, or else the cause of its last pod's removal.
// Nothing emptied a node from which the autoscaler had to evict a pod.
func (l *Log) setEmptiedBy(r *Record, n *nodeTimeline) {
	before := r.At.Add(-skew) // an autoscaler cordons the node itself
	var last *Record
	for _, pod := range l.PodRemovalsOnNode(n.name) {
		if pod.Work != trace.Daemon {
			last = &pod
		}
	}
	if last != nil && (last.At.After(r.At.Time) || (last.Actor == r.Actor && last.At.After(before))) {
		return
	}
	drain, wasDrained := n.strongestEpisode(func(e episode) bool {
		emptied := !e.isBareCordon() || last == nil || last.Cause == trace.Drained
		return e.strength == observed && e.at.Before(before) && e.covers(r.At.Time) && emptied
	})
	if wasDrained {
		r.EmptiedBy = drain.cause
		r.EmptiedActor = drain.actor
		r.Because = slices.Concat(r.Because, drain.because)
		return
	}
	if last == nil || last.Cause == trace.Unknown {
		return
	}
	outlasted := slices.ContainsFunc(n.pods, func(pod *podInstance) bool {
		return pod.record == nil && pod.born.After(last.At.Time) && pod.controller.Kind != workload.DaemonSet.Kind
	})
	if !outlasted {
		r.EmptiedBy = last.Cause
		r.EmptiedActor = last.Actor
		r.Because = slices.Concat(r.Because, last.Because)
	}
}

// HasNode reports whether a node exists.
func (l *Log) HasNode(name string) bool {
	object, _ := l.snap.NodeNamed(name)
	return object != nil
}

// LastRemovalEvent returns the last event in which Karpenter or another actor reports that it is removing a node.
func (l *Log) LastRemovalEvent(name string) (Sign, bool) {
	return l.events[workload.Subject{Kind: "Node", Name: name}].last(trace.Removes, distantPast, forever)
}

// lastNodeEvent returns the node's latest event, which proves that it existed.
func (l *Log) lastNodeEvent(name string) (e corev1.Event, ok bool) {
	events, _ := l.snap.Events()
	for _, other := range events {
		if of := other.InvolvedObject; of.Kind == "Node" && of.Name == name && (!ok || facts.LastSeen(other).After(facts.LastSeen(e))) {
			e = other
			ok = true
		}
	}
	return e, ok
}

// DeletedNodeRemoval returns the removal record of a node that the caller knows no longer exists. If no event shows a removal, it
// returns a record with an unknown cause, dated to the node's last event. It returns false if the node has no events.
func (l *Log) DeletedNodeRemoval(name string) (Record, bool) {
	if r, ok := l.NodeRemoval(name); ok {
		return r, true
	}
	e, ok := l.lastNodeEvent(name)
	r := Record{Removal: report.Removal{Subject: report.Subject{Kind: "Node", Name: name}, Node: name}, Unconfirmed: true}
	r.setAttribution(facts.LastSeen(e), attribution{cause: trace.Unknown, confidence: report.Likely, because: []report.Evidence{facts.EventEvidence(e, "the node's last event")}})
	return r, ok
}
