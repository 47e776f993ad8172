package removals

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// NodeRemoval returns the removal record of a node that is deleted or being removed, and whether its events show a removal.
func (l *Log) NodeRemoval(name string) (Record, bool) {
	n := l.nodes[name]
	if n == nil || n.finalPeriod == nil {
		return Record{}, false
	}
	r := Record{Subject: report.Subject{Kind: "Node", Name: name}, Node: name}
	_, registeredAgain := n.events.last(trace.Recovers, n.deletedAt.Add(time.Second), forever)
	r.Unconfirmed = n.deletedAt.IsZero() || registeredAgain
	r.setAttribution(n.finalPeriod.at, n.finalPeriod.attribution)
	if n.finalPeriod.unreported {
		r.At = metav1.NewTime(n.deletedAt) // The start of an unreported drain is only an estimate.
	}
	r.Announced = n.finalPeriod.announcement
	// Add the node's deletion as evidence, unless the period was itself derived from that deletion.
	derivedFromDeletion := n.finalPeriod.rank == rankConsequence || n.finalPeriod.unreported
	if event, ok := n.events.last(trace.Vanishes, distantPast, forever); ok && !derivedFromDeletion {
		r.Because = n.finalPeriod.withEvidence(event.evidence()).evidence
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

// setEmptiedBy records in r why the node became unneeded: a drain before its removal, or else the cause of its last pod's removal. It
// records nothing if the autoscaler itself had to evict a pod, because the node was then not empty.
func (l *Log) setEmptiedBy(r *Record, n *nodeTimeline) {
	before := r.At.Add(-maxClockSkew) // an autoscaler cordons the node itself
	var last *Record                  // the last removal of a pod that does not belong to a DaemonSet
	for _, pod := range l.PodRemovalsOnNode(n.name) {
		if pod.Work != trace.Daemon {
			last = &pod
		}
	}
	evictedByAutoscaler := last != nil && (last.At.After(r.At.Time) || (last.Actor == r.Actor && last.At.After(before)))
	if evictedByAutoscaler {
		return
	}
	drain, wasDrained := n.strongestPeriod(func(period removalPeriod) bool {
		// A cordon by an unknown actor does not count if the node's last pod left for another reason than a drain.
		emptied := !period.isUnattributedCordon() || last == nil || last.Cause == trace.Drained
		return period.rank == rankObserved && period.at.Before(before) && period.covers(r.At.Time) && emptied
	})
	if wasDrained {
		r.EmptiedBy = drain.cause
		r.EmptiedActor = drain.actor
		r.Because = slices.Concat(r.Because, drain.evidence)
		return
	}
	if last == nil || last.Cause == trace.Unknown {
		return
	}
	laterPodRan := slices.ContainsFunc(n.pods, func(pod *podInstance) bool {
		return pod.record == nil && pod.createdAt.After(last.At.Time) && pod.controller.Kind != workload.DaemonSet.Kind
	})
	if !laterPodRan {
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
func (l *Log) LastRemovalEvent(name string) (TraceEvent, bool) {
	return l.events[workload.Subject{Kind: "Node", Name: name}].last(trace.Removes, distantPast, forever)
}

// lastNodeEvent returns the node's latest event, which proves that it existed.
func (l *Log) lastNodeEvent(name string) (e corev1.Event, ok bool) {
	events, _ := l.snap.Events()
	for _, other := range events {
		if object := other.InvolvedObject; object.Kind == "Node" && object.Name == name && (!ok || facts.LastSeen(other).After(facts.LastSeen(e))) {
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
	r := Record{Subject: report.Subject{Kind: "Node", Name: name}, Node: name, Unconfirmed: true}
	r.setAttribution(facts.LastSeen(e), attribution{cause: trace.Unknown, confidence: report.Likely, evidence: []report.Evidence{facts.EventEvidence(e, "the node's last event")}})
	return r, ok
}
