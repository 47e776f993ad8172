package removals

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// A StatefulSet deletes a pod for one of three reasons, with the same event: the pod is beyond its replicas, is of an old revision, or
// has terminated.

// attributeStatefulSetDeletion records why a StatefulSet deleted a pod. It leaves a terminated pod to the traces of its node.
func (l *Log) attributeStatefulSetDeletion(pod *podInstance, at time.Time, removal attribution) {
	if scaleIn, ok := l.explainByReplicas(pod, at, removal); ok {
		l.setRecord(pod, at, scaleIn)
		return
	}
	if rejected, ok := pod.events.last(trace.Ends, distantPast, at); ok {
		rejected.Detail = rejected.Event.Reason
		l.attributeFromTrace(pod, rejected)
		return
	}
	if endedWithNode(pod, l.nodes[pod.node], at) {
		return
	}
	const clockError = time.Second
	wasRunning := pod.stop != nil && !pod.stop.At.Before(at.Add(-clockError))
	// The pod of a deleted node is stopped, deleted and recreated at one moment.
	mayBeCleanup := pod.next != nil && (pod.next.born.Sub(at) <= sameActionWindow || l.unread[pod.node] != "")
	change := l.outdatedBy(pod, at)
	switch {
	case change != nil && l.isRecreatedAtOnce(pod, at):
		removal = change.explain(removal.capConfidence(report.Likely))
	case wasRunning && l.isRollingUpdate(pod, at):
		removal = removal.capConfidence(report.Likely)
		removal.cause = trace.Rollout
	case wasRunning && knowsAllRevisions(l.revisions[pod.controller]) && change == nil && !mayBeCleanup:
		removal = removal.capConfidence(report.Likely)
		removal.cause = trace.ScaledIn
	}
	l.setRecord(pod, at, removal)
}

// endedWithNode reports whether the shutdown or deletion of a pod's node had terminated it by a time. The node may be nil.
func endedWithNode(pod *podInstance, node *nodeTimeline, at time.Time) bool {
	e, ok := node.episodeAt(at)
	if !ok {
		return false
	}
	wasDeleted := !node.gone.IsZero() && at.After(node.gone)
	return wasDeleted || (e.cause == trace.Shutdown && pod.stop != nil)
}

// explainStatefulSetStop explains a stopped pod whose deletion may have left no event: it was dropped, or counted in that of an earlier
// pod with the same name.
func (l *Log) explainStatefulSetStop(pod *podInstance, removal attribution) (attribution, bool) {
	at := pod.stop.At
	if _, duringEpisode := l.nodes[pod.node].episodeAt(at); duringEpisode {
		return removal, false
	}
	if scaleIn, ok := l.explainByReplicas(pod, at, removal); ok {
		return scaleIn, true
	}
	repeated := slices.ContainsFunc(l.events[pod.name].between(at, forever), func(s Sign) bool { return s.Role == trace.Deletes && s.Event.Count > 2 })
	if change := l.outdatedBy(pod, at); change != nil && (repeated || l.mayHaveDroppedEvents(pod.controller)) && l.isRecreatedAtOnce(pod, at) {
		return change.explain(removal), true
	}
	return removal, false
}

// explainByReplicas explains a pod that was beyond the replicas that an autoscaler had set, or is beyond the present ones.
func (l *Log) explainByReplicas(pod *podInstance, at time.Time, removal attribution) (attribution, bool) {
	ordinal, ok := ordinalOf(pod.name.Name)
	if !ok {
		return removal, false
	}
	set := l.objects[pod.controller].StatefulSet
	if set != nil && set.Spec.Ordinals != nil {
		ordinal -= int(set.Spec.Ordinals.Start)
	}
	// The pods stop one after another, so the autoscaler's event can be minutes earlier.
	if rescale, confidence, ok := l.lastRescale(pod.controller, at.Add(-drainTime), at.Add(time.Second)); ok && rescale.At.After(pod.born) {
		if size, err := strconv.Atoi(rescale.Size); err == nil && ordinal >= size {
			return removal.byRescale(rescale).capConfidence(confidence), true
		}
	}
	if set == nil || pod.next != nil || ordinal < int(ptr.Deref(set.Spec.Replicas, 1)) {
		return removal, false
	}
	removal.cause = trace.ScaledIn
	removal.detail = strconv.Itoa(int(ptr.Deref(set.Spec.Replicas, 1)))
	return removal, true
}

func ordinalOf(pod string) (int, bool) {
	ordinal, err := strconv.Atoi(pod[strings.LastIndexByte(pod, '-')+1:])
	return ordinal, err == nil
}

// isRecreatedAtOnce is also true while the replacement is still to come.
func (l *Log) isRecreatedAtOnce(pod *podInstance, at time.Time) bool {
	return pod.next == nil || pod.next.born.Sub(at) <= timeToStop(l.objects[pod.controller])
}

// isRollingUpdate reports whether a StatefulSet deleted a running pod while the next higher one stayed, which no scale-in does, or did
// that with the next lower pod as soon as this one was replaced.
func (l *Log) isRollingUpdate(pod *podInstance, at time.Time) bool {
	if set := l.objects[pod.controller].StatefulSet; set != nil && set.Generation == 1 {
		return false
	}
	if slices.ContainsFunc(l.neighbors(pod, 1), func(higher *podInstance) bool { return higher.outlives(at) }) {
		return true
	}
	if pod.next == nil || !l.isRecreatedAtOnce(pod, at) {
		return false
	}
	return slices.ContainsFunc(l.neighbors(pod, -1), func(lower *podInstance) bool {
		deleted, ok := lower.events.first(trace.Deletes, pod.next.born, pod.next.born.Add(drainTime))
		return ok && pod.next.outlives(deleted.At)
	})
}

// neighbors returns the pods whose ordinal differs by offset.
func (l *Log) neighbors(pod *podInstance, offset int) []*podInstance {
	ordinal, _ := ordinalOf(pod.name.Name)
	return l.instances[workload.Subject{Kind: "Pod", Namespace: pod.name.Namespace, Name: pod.controller.Name + "-" + strconv.Itoa(ordinal+offset)}]
}

// outlives reports whether a pod existed at a time, and ran on well after it.
func (p *podInstance) outlives(at time.Time) bool {
	if p.born.After(at) {
		return false
	}
	if p.stop != nil {
		return p.stop.At.Sub(at) > skew
	}
	return p.isRunning()
}
