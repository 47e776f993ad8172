package removals

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// attributePods gives a record to each pod that was removed. Every step needs the result of the earlier ones for all pods, because
// it looks at the pods that are still unexplained.
func (l *Log) attributePods(all []*podInstance) {
	for _, pod := range all {
		l.attributeByName(pod)
	}
	for _, name := range sortedKeys(l.controllers) {
		l.attributeToScaleDowns(name)
	}
	for _, pod := range all {
		if pod.isOpen() {
			l.attributeToOwner(pod)
		}
	}
	for _, n := range l.nodes {
		n.weighDrains(l.snap, l.at)
		n.setFinalEpisode()
	}
	for _, pod := range all {
		switch {
		case pod.isOpen():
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
	r := &Record{Removal: report.Removal{Subject: subjectOf(pod.name), Node: pod.node}, UID: pod.uid, Controller: pod.controller,
		Status: pod.status, Running: pod.isRunning(), born: pod.born, stopSeen: pod.stop != nil}
	ownerIsKnown := pod.object != nil && !fragment.Unseen(&pod.object.ObjectMeta, fragment.Owner)
	r.Work = workOf(pod.name, pod.controller, ownerIsKnown)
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
		r.Pool = onlyPool(n.possiblePools, l.objects[keyOf(r.Workload)].Spec)
	}
	if trace.NodeMayExplain(r.Cause) {
		r.Unread = l.unread[r.Node]
	}
}

// attributeByName records the removal of a pod that its own trace or an event of its controller names.
func (l *Log) attributeByName(pod *podInstance) {
	// An event after a pod terminated is not its cause: a pod that a shutdown terminated is deleted for a taint minutes later.
	until := forever
	if pod.stop != nil {
		until = pod.stop.At.Add(skew)
	}
	deletion := pod.controllerDeletion(until)
	event := pod.removalEvent(until, deletion)
	contradicted := event != nil && pod.status != nil && pod.status.Actor != "" && pod.status.Actor != event.Actor
	switch {
	case event != nil && !contradicted:
		l.attributeFromTrace(pod, *event)
	case pod.status != nil:
		l.attributeFromTrace(pod, *pod.status)
	case deletion != nil && !pod.isRunning():
		l.attributeDeletion(pod, *deletion)
	}
}

// controllerDeletion returns the first event, no later than until, in which the controller deleted the pod. It returns nil if there is
// none, or if the controller says that it only cleaned up a pod that had already terminated.
func (p *podInstance) controllerDeletion(until time.Time) *Sign {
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
func (p *podInstance) removalEvent(until time.Time, deletion *Sign) *Sign {
	if s, ok := p.events.first(trace.Removes, distantPast, until); ok {
		if deletion != nil && s.At.Sub(deletion.At) > sameActionWindow {
			return nil
		}
		return &s
	}
	s, ok := p.events.last(trace.Attempts, distantPast, until)
	if !ok {
		return nil
	}
	failed := slices.ContainsFunc(p.events.between(s.At, forever), func(sign Sign) bool { return sign.Role == trace.Cancels && sign.Actor == s.Actor })
	outlived := p.stop != nil && p.stop.At.Sub(s.At) > drainTime
	// A StatefulSet deletes an evicted pod when it has terminated.
	stoppedAtOnce := p.stop != nil && p.stop.At.Sub(s.At).Abs() <= sameActionWindow
	overtaken := deletion != nil && deletion.At.Sub(s.At).Abs() > sameActionWindow && !stoppedAtOnce
	if failed || outlived || overtaken {
		return nil
	}
	return &s
}

// attributeFromTrace records the actor and cause of the pod's own event or status, and fills in missing details from its node.
func (l *Log) attributeFromTrace(pod *podInstance, own Sign) {
	removal := attributionOf(own)
	n := l.nodes[pod.node]
	e, during := n.episodeAt(own.At)
	switch {
	case own.Actor == trace.Scheduler:
		removal.detail = preemptor(l.byUID, own)
	case own.Actor == trace.Descheduler && own.Event.Reason != "Descheduled":
		removal.detail = own.Event.Reason // the strategy
	case own.Actor == trace.TaintManager:
		removal = l.withTaint(removal, pod.node, own.At)
	case own.Actor == trace.Karpenter && (own.Cause == trace.Deleted || own.Cause == trace.Unknown):
		if e, ok := n.episodeByActor(trace.Karpenter, own.At); ok && e.cause != trace.Unknown {
			removal = e.attribution.withEvidence(removal.because...)
		}
	case own.Actor == trace.TerminationHandler && during && (e.actor == own.Actor || e.cause == trace.Rebalanced):
		removal = removal.withEvidence(e.because...)
		removal.cause = e.cause
		removal.detail = e.detail
	}
	if pod.status != nil && own.Field == "" {
		removal = removal.withEvidence(pod.status.evidence())
	}
	l.setRecord(pod, own.At, removal).Own = &own
}

// refineEviction names the client of an eviction, if the pod's node was being drained.
func (l *Log) refineEviction(pod *podInstance) {
	at := pod.record.At.Time
	if drain, ok := l.nodes[pod.node].explain(pod, at); ok && trace.CauseOf(drain.cause, drain.actor, drain.detail).Evicts {
		l.setRecord(pod, at, drain.withEvidence(pod.record.Because...))
	}
}

// preemptor returns the namespace/name of the pod that caused a Preempted event, or "" if it is unknown.
// The event identifies that pod by UID or by name.
func preemptor(byUID map[types.UID]*corev1.Pod, s Sign) string {
	if pod := byUID[types.UID(s.Detail)]; pod != nil && s.Detail != "" && s.Event.Related == nil {
		return pod.Namespace + "/" + pod.Name
	}
	if by := s.Event.Related; by != nil && by.Name != "" {
		return by.Namespace + "/" + by.Name
	}
	if strings.Contains(s.Detail, "/") {
		return s.Detail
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
	at := pod.stop.At
	removal, byNode := l.nodes[pod.node].explain(pod, at)
	late, hasLateEvent := pod.events.first(trace.Removes, distantPast, forever)
	switch {
	case byNode:
		l.setRecord(pod, at, removal.withEvidence(pod.stop.evidence()))
	case hasLateEvent:
		l.attributeFromTrace(pod, late)
		return
	case pod.object != nil && pod.object.DeletionTimestamp == nil:
		return // The pod terminated without being deleted, and its status has the reason.
	case l.attributeToUnrecordedScaleIn(pod):
		return
	default:
		l.setRecord(pod, at, attribution{cause: trace.Unknown, confidence: report.Likely, because: []report.Evidence{pod.stop.evidence()}})
		pod.record.Unconfirmed = pod.object == nil && !l.wasReplaced(pod, at, drainTime)
	}
	if pod.controller.Kind == workload.Job.Kind {
		pod.record.Unconfirmed = !l.jobLostPod(pod, at)
	}
}

// attributeAbsence records the removal of a missing pod that no kubelet reported stopping, if the end of its node or its Job explains it.
func (l *Log) attributeAbsence(pod *podInstance) {
	i := slices.IndexFunc(pod.events, func(s Sign) bool { return s.Role == trace.Begins || s.Role == trace.Fails })
	if i >= 0 && l.attributeToEndOfNode(pod, pod.events[i]) {
		if pod.controller.Kind == workload.Job.Kind {
			pod.record.Unconfirmed = !l.jobLostPod(pod, pod.record.At.Time)
		}
		return
	}
	if end, ended := l.endOfJob(pod.controller, pod.born); ended && end.Cause != trace.Suspended {
		r := l.setRecord(pod, end.At.Time, attribution{actor: end.Actor, cause: end.Cause, confidence: report.Proven, because: end.Because})
		if end.Cause != trace.Completed {
			r.Detail = trace.JobHadFailed
		}
		r.finished = true
		r.Unconfirmed = true
	}
}

// attributeToEndOfNode records that a pod was lost with its node, if it was. seen shows that the pod existed.
func (l *Log) attributeToEndOfNode(pod *podInstance, seen Sign) bool {
	n := l.nodes[pod.node]
	if n == nil || n.end == nil || n.gone.IsZero() || n.gone.Before(seen.At) {
		marked, isMarked := pod.events.last(trace.Fails, distantPast, forever)
		if isMarked {
			lost := attribution{cause: trace.NodeLost, detail: trace.NotReady, confidence: report.Possible, because: []report.Evidence{marked.evidence()}}
			l.setRecord(pod, marked.At, lost).Unconfirmed = true
		}
		return isMarked
	}
	// An autoscaler writes an event for each pod that it evicts, so a pod without that event had already left the node.
	if byAutoscaler := n.end.actor == trace.Karpenter || n.end.actor == trace.ClusterAutoscaler; byAutoscaler && pod.controller.Kind != workload.DaemonSet.Kind {
		return false
	}
	end := *n.end
	if end.isBareCordon() { // a drain would have made the kubelet stop the pod
		end, _ = n.strongestEpisode(func(e episode) bool { return e.strength == consequence && e.covers(n.gone) })
	}
	confidence, ran := l.ranUntil(pod, seen.At, end.at)
	if ran {
		l.setRecord(pod, slices.MaxFunc([]time.Time{end.at, seen.At}, time.Time.Compare), end.capConfidence(confidence).withEvidence(seen.evidence()))
	}
	return ran
}

// ranUntil reports whether a pod that existed at time seen was still running when its node was removed at time end, and how certain
// that is. The kubelet records no stop for exited or unstarted containers, so an earlier end is inferred from other events.
func (l *Log) ranUntil(pod *podInstance, seen, end time.Time) (confidence report.Confidence, ran bool) {
	if _, marked := pod.events.last(trace.Fails, end.Add(-sameActionWindow), forever); marked {
		return report.Likely, true
	}
	hasEventInBetween := func(object workload.Subject, match func(Sign) bool) bool {
		return slices.ContainsFunc(l.events[object].between(seen.Add(time.Second), end.Add(-skew)), match)
	}
	nameReused := pod.next != nil && pod.next.born.Before(end)
	jobEnded := hasEventInBetween(pod.controller, func(s Sign) bool { return s.Role == trace.Ends })
	scaledToZero := hasEventInBetween(l.owners.Workload(pod.controller), func(s Sign) bool {
		return s.Role == trace.ScalesDown && s.Set == pod.controller.Name && s.Size == "0"
	})
	unnamedDeletions := slices.ContainsFunc(l.combined[pod.controller], func(s Sign) bool { return s.Role == trace.Deletes && s.At.After(seen) })
	mayComplete := pod.controller.Kind == workload.Job.Kind || pod.controller.Name == ""
	confidence = report.Likely
	if mayComplete || unnamedDeletions {
		confidence = report.Possible
	}
	return confidence, !nameReused && !jobEnded && !scaledToZero
}
