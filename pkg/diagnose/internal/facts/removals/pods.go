package removals

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// attributePods creates a record for each pod that was removed. Each pass must finish for all pods before the next starts, because later
// passes look at the pods that are still unexplained.
func (l *Log) attributePods(all []*podInstance) {
	for _, pod := range all {
		l.attributeFromPodEvents(pod)
	}
	for _, name := range sortedKeys(l.controllers) {
		l.attributeToScaleDowns(name)
	}
	for _, pod := range all {
		if pod.isUnexplained() {
			l.attributeToOwner(pod)
		}
	}
	for _, n := range l.nodes {
		n.collectDrainEvidence(l.snap, l.asOf)
		n.setFinalPeriod()
	}
	for _, pod := range all {
		switch {
		case pod.isUnexplained():
			l.attributeStop(pod)
		case pod.record == nil && pod.object == nil:
			l.attributeAbsence(pod)
		case pod.record != nil && pod.record.Cause == trace.Evicted:
			l.refineEviction(pod)
		}
	}
}

// setRecord records that a pod was removed, and returns the record.
func (l *Log) setRecord(pod *podInstance, at time.Time, removal attribution) *Record {
	r := &Record{Subject: subjectOf(pod.name), Node: pod.node, UID: pod.uid, Controller: pod.controller,
		Status: pod.statusTrace, Running: pod.isRunning(), createdAt: pod.createdAt, stopSeen: pod.stopEvent != nil}
	ownerIsKnown := pod.object != nil && !fragment.Unseen(&pod.object.ObjectMeta, fragment.Owner)
	r.Work = workTypeOf(pod.name, pod.controller, ownerIsKnown)
	if pod.controller.Name != "" {
		r.Workload = subjectOf(l.owners.Workload(pod.controller))
	}
	r.setAttribution(at, removal)
	l.addNodeDetails(r)
	pod.record = r
	return r
}

// addNodeDetails sets a removal record's NodeClaim and NodePool. If node events could explain the removal but were not read,
// it also records that in r.Unread.
func (l *Log) addNodeDetails(r *Record) {
	if n := l.nodes[r.Node]; n != nil && n.claim != nil {
		r.NodeClaim = n.claim.name
		r.Pool = n.claim.poolName()
	} else if n != nil {
		r.Pool = onlyPool(n.possiblePools, l.workloads[keyOf(r.Workload)].Spec)
	}
	if trace.NodeMayExplain(r.Cause) {
		r.Unread = l.unreadByNode[r.Node]
	}
}

// attributeFromPodEvents records the removal of a pod from its own events or status, or from its controller's event about it.
func (l *Log) attributeFromPodEvents(pod *podInstance) {
	// An event after a pod terminated is not its cause: a pod that a shutdown terminated is deleted for a taint minutes later.
	until := forever
	if pod.stopEvent != nil {
		until = pod.stopEvent.At.Add(maxClockSkew)
	}
	deletion := pod.controllerDeletion(until)
	event := pod.removalEvent(until, deletion)
	contradicted := event != nil && pod.statusTrace != nil && pod.statusTrace.Actor != "" && pod.statusTrace.Actor != event.Actor
	switch {
	case event != nil && !contradicted:
		l.attributeFromTrace(pod, *event)
	case pod.statusTrace != nil:
		l.attributeFromTrace(pod, *pod.statusTrace)
	case deletion != nil && !pod.isRunning():
		l.attributeDeletion(pod, *deletion)
	}
}

// controllerDeletion returns the first event, no later than until, in which the controller deleted the pod. It returns nil if there is
// none, or if the controller says that it only cleaned up a pod that had already terminated.
func (p *podInstance) controllerDeletion(until time.Time) *TraceEvent {
	deleted, ok := p.events.first(trace.Deletes, distantPast, until)
	if !ok {
		return nil
	}
	if _, ended := p.events.first(trace.Recreates, deleted.At.Add(-sameActionWindow), deleted.At.Add(sameActionWindow)); ended {
		return nil
	}
	return &deleted
}

// removalEvent returns the pod's first removal event up to until, or else the last eviction attempt if it may have succeeded.
// It returns nil if there is none, or if the controller's deletion takes precedence.
func (p *podInstance) removalEvent(until time.Time, deletion *TraceEvent) *TraceEvent {
	if event, ok := p.events.first(trace.Removes, distantPast, until); ok {
		if deletion != nil && event.At.Sub(deletion.At) > sameActionWindow {
			return nil // The controller had already deleted the pod.
		}
		return &event
	}
	event, ok := p.events.last(trace.Attempts, distantPast, until)
	if !ok {
		return nil
	}
	failed := slices.ContainsFunc(p.events.between(event.At, forever), func(later TraceEvent) bool { return later.Role == trace.Cancels && later.Actor == event.Actor })
	stoppedMuchLater := p.stopEvent != nil && p.stopEvent.At.Sub(event.At) > typicalDrainTime
	// A StatefulSet deletes an evicted pod when it has terminated.
	stoppedAtOnce := p.stopEvent != nil && p.stopEvent.At.Sub(event.At).Abs() <= sameActionWindow
	deletedByController := deletion != nil && deletion.At.Sub(event.At).Abs() > sameActionWindow && !stoppedAtOnce
	if failed || stoppedMuchLater || deletedByController {
		return nil
	}
	return &event
}

// attributeFromTrace records the actor and cause of the pod's own event or status, and fills in missing details from its node.
func (l *Log) attributeFromTrace(pod *podInstance, event TraceEvent) {
	removal := attributionOf(event)
	n := l.nodes[pod.node]
	period, inPeriod := n.periodAt(event.At)
	switch {
	case event.Actor == trace.Scheduler:
		removal.detail = preemptor(l.podsByUID, event)
	case event.Actor == trace.Descheduler && event.Event.Reason != "Descheduled":
		removal.detail = event.Event.Reason // the strategy
	case event.Actor == trace.TaintManager:
		removal = l.withTaint(removal, pod.node, event.At)
	case event.Actor == trace.Karpenter && (event.Cause == trace.Deleted || event.Cause == trace.Unknown):
		// The pod's event has no specific cause, but the events of its node may.
		if period, ok := n.periodByActor(trace.Karpenter, event.At); ok && period.cause != trace.Unknown {
			removal = period.attribution.withEvidence(removal.evidence...)
		}
	case event.Actor == trace.TerminationHandler && inPeriod && (period.actor == event.Actor || period.cause == trace.Rebalanced):
		removal = removal.withEvidence(period.evidence...)
		removal.cause = period.cause
		removal.detail = period.detail
	}
	// A trace without a field is an event, so the pod's status is additional evidence.
	if pod.statusTrace != nil && event.Field == "" {
		removal = removal.withEvidence(pod.statusTrace.evidence())
	}
	l.setRecord(pod, event.At, removal).PodTrace = &event
}

// refineEviction attributes a pod's eviction to the actor that was draining its node at that time, if there was one.
func (l *Log) refineEviction(pod *podInstance) {
	at := pod.record.At.Time
	if drain, ok := l.nodes[pod.node].explainPodRemoval(pod, at); ok && trace.CauseOf(drain.cause, drain.actor, drain.detail).Evicts {
		l.setRecord(pod, at, drain.withEvidence(pod.record.Because...))
	}
}

// preemptor returns the namespace/name of the pod that caused a Preempted event, or "" if it is unknown.
// The event identifies that pod by UID or by name.
func preemptor(byUID map[types.UID]*corev1.Pod, event TraceEvent) string {
	if pod := byUID[types.UID(event.Detail)]; pod != nil && event.Detail != "" && event.Event.Related == nil {
		return pod.Namespace + "/" + pod.Name
	}
	if related := event.Event.Related; related != nil && related.Name != "" {
		return related.Namespace + "/" + related.Name
	}
	if strings.Contains(event.Detail, "/") {
		return event.Detail
	}
	return ""
}

// withTaint adds the taint that evicted a pod from a node at the given time: NotReady, or else the NoExecute taints that the node had
// at that time and still has.
func (l *Log) withTaint(removal attribution, nodeName string, at time.Time) attribution {
	if failed, ok := l.nodes[nodeName].activeFailure(at); ok && failed.Detail == "" {
		removal.detail = trace.NotReady
		return removal.withEvidence(failed.evidence())
	}
	object, _ := l.snap.NodeNamed(nodeName)
	if object == nil {
		return removal
	}
	for _, t := range object.Spec.Taints {
		existed := t.TimeAdded == nil || at.IsZero() || !t.TimeAdded.After(at.Add(sameActionWindow))
		if t.Effect == corev1.TaintEffectNoExecute && existed {
			removal.detail = cmp.Or(removal.detail, t.Key)
			removal = removal.withEvidence(report.Evidence{Source: "api:nodes/" + nodeName, Field: "spec.taints", Value: t.Key, Means: "effect NoExecute"})
		}
	}
	return removal
}

// attributeStop records the removal of a pod that the kubelet stopped, and that neither its own traces nor its owner explain.
func (l *Log) attributeStop(pod *podInstance) {
	at := pod.stopEvent.At
	removal, explainedByNode := l.nodes[pod.node].explainPodRemoval(pod, at)
	late, hasLateEvent := pod.events.first(trace.Removes, distantPast, forever)
	switch {
	case explainedByNode && !l.rolloutMayPrecedeCordon(pod):
		l.setRecord(pod, at, removal.withEvidence(pod.stopEvent.evidence()))
	case hasLateEvent:
		l.attributeFromTrace(pod, late)
		return
	case pod.object != nil && pod.object.DeletionTimestamp == nil:
		return // The pod terminated without being deleted, and its status has the reason.
	default:
		if l.attributeToUnrecordedScaleIn(pod) {
			return
		}
		l.setRecord(pod, at, attribution{cause: trace.Unknown, confidence: report.Likely, evidence: []report.Evidence{pod.stopEvent.evidence()}})
		pod.record.Unconfirmed = pod.object == nil && !l.wasReplaced(pod, at, typicalDrainTime)
	}
	// A Job's pod may have completed instead.
	if pod.controller.Kind == workload.Job.Kind {
		pod.record.Unconfirmed = !l.jobLostPod(pod, at)
	}
}

// attributeAbsence records the removal of a missing pod that no kubelet reported stopping, if the end of its node or its Job explains it.
func (l *Log) attributeAbsence(pod *podInstance) {
	i := slices.IndexFunc(pod.events, func(event TraceEvent) bool { return event.Role == trace.Begins || event.Role == trace.Fails })
	if i >= 0 && l.attributeToNodeRemoval(pod, pod.events[i]) {
		if pod.controller.Kind == workload.Job.Kind {
			pod.record.Unconfirmed = !l.jobLostPod(pod, pod.record.At.Time)
		}
		return
	}
	if end, ended := l.endOfJob(pod.controller, pod.createdAt); ended && end.Cause != trace.Suspended {
		r := l.setRecord(pod, end.At.Time, attribution{actor: end.Actor, cause: end.Cause, confidence: report.Proven, evidence: end.Because})
		if end.Cause != trace.Completed {
			r.Detail = trace.JobHadFailed
		}
		r.finished = true
		r.Unconfirmed = true
	}
}

// attributeToNodeRemoval records that a pod was lost together with its node, and reports whether it was. seen is an event that shows that
// the pod existed.
func (l *Log) attributeToNodeRemoval(pod *podInstance, seen TraceEvent) bool {
	n := l.nodes[pod.node]
	nodeWasRemoved := n != nil && n.finalPeriod != nil && !n.deletedAt.IsZero()
	if !nodeWasRemoved || n.deletedAt.Before(seen.At) {
		return attributeToNotReadyNode(l, pod)
	}
	// An autoscaler writes an event for each pod that it evicts, so a pod without that event had already left the node.
	byAutoscaler := n.finalPeriod.actor == trace.Karpenter || n.finalPeriod.actor == trace.ClusterAutoscaler
	if byAutoscaler && pod.controller.Kind != workload.DaemonSet.Kind {
		return false
	}
	end := n.periodThatEndedUnstoppedPods()
	confidence, ran := l.ranUntil(pod, seen.At, end.at)
	if ran {
		removedAt := slices.MaxFunc([]time.Time{end.at, seen.At}, time.Time.Compare)
		l.setRecord(pod, removedAt, end.capConfidence(confidence).withEvidence(seen.evidence()))
	}
	return ran
}

// attributeToNotReadyNode records that a pod may have been lost with its node, if one of the pod's events says that the node was not
// ready. It reports whether there is such an event.
func attributeToNotReadyNode(l *Log, pod *podInstance) bool {
	notReady, found := pod.events.last(trace.Fails, distantPast, forever)
	if !found {
		return false
	}
	lost := attribution{cause: trace.NodeLost, detail: trace.NotReady, confidence: report.Possible, evidence: []report.Evidence{notReady.evidence()}}
	l.setRecord(pod, notReady.At, lost).Unconfirmed = true
	return true
}

// periodThatEndedUnstoppedPods returns the period that explains the end of the pods that the kubelet of a removed node never stopped.
// That is the period in which the node was removed, unless it is a cordon by an unknown actor. A drain would have made the kubelet stop
// the pods, so the deletion of the node explains them instead.
func (n *nodeTimeline) periodThatEndedUnstoppedPods() removalPeriod {
	if !n.finalPeriod.isUnattributedCordon() {
		return *n.finalPeriod
	}
	isDeletion := func(period removalPeriod) bool { return period.rank == rankConsequence && period.covers(n.deletedAt) }
	deletion, _ := n.strongestPeriod(isDeletion)
	return deletion
}

// ranUntil reports whether a pod that existed at time seen was still running when its node was removed at time end, and how certain
// that is. The kubelet records no stop for exited or unstarted containers, so an earlier end is inferred from other events.
func (l *Log) ranUntil(pod *podInstance, seen, end time.Time) (confidence report.Confidence, ran bool) {
	if _, marked := pod.events.last(trace.Fails, end.Add(-sameActionWindow), forever); marked {
		return report.Likely, true
	}
	hasEventInBetween := func(object workload.Subject, match func(TraceEvent) bool) bool {
		return slices.ContainsFunc(l.events[object].between(seen.Add(time.Second), end.Add(-maxClockSkew)), match)
	}
	nameReused := pod.successor != nil && pod.successor.createdAt.Before(end)
	jobEnded := hasEventInBetween(pod.controller, func(event TraceEvent) bool { return event.Role == trace.Ends })
	scaledToZero := hasEventInBetween(l.owners.Workload(pod.controller), func(event TraceEvent) bool {
		return event.Role == trace.ScalesDown && event.Set == pod.controller.Name && event.Size == "0"
	})
	unnamedDeletions := slices.ContainsFunc(l.combinedEvents[pod.controller], func(event TraceEvent) bool { return event.Role == trace.Deletes && event.At.After(seen) })
	mayComplete := pod.controller.Kind == workload.Job.Kind || pod.controller.Name == ""
	confidence = report.Likely
	if mayComplete || unnamedDeletions {
		confidence = report.Possible
	}
	return confidence, !nameReused && !jobEnded && !scaledToZero
}
