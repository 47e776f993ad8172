package removals

import (
	"slices"
	"strconv"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file finds out whether a pod's controller deleted it, and why.

// mayHaveDroppedEvents reports whether client-go's spam filter may have dropped events of an object. It passes 25 events and then one in
// 5 minutes, so an object that has used up its allowance has at least 12 in the last hour.
func (l *Log) mayHaveDroppedEvents(object workload.Subject) bool {
	const minEventsPerHour = 12
	return l.written[object] >= minEventsPerHour
}

// combinedDeletion returns the controller's event that stands for several deletions around a time. It names only the last pod.
func combinedDeletion(combined timeline, at time.Time) (Sign, bool) {
	for _, s := range combined.between(at.Add(-skew), forever) {
		if s.Role == trace.Deletes && !facts.FirstSeen(*s.Event).After(at.Add(sameActionWindow)) {
			return s, true
		}
	}
	return Sign{}, false
}

// byOwner is the attribution of a deletion by a pod's controller, before its reason is known.
func (l *Log) byOwner(pod *podInstance, confidence report.Confidence, because ...report.Evidence) attribution {
	return attribution{actor: l.owners.Workload(pod.controller).Kind, cause: trace.DeletedByOwner, confidence: confidence, because: because}
}

// attributeDeletion records why a controller deleted a pod that its event names.
func (l *Log) attributeDeletion(pod *podInstance, deleted Sign) {
	removal := l.byOwner(pod, report.Proven, deleted.evidence())
	switch pod.controller.Kind {
	case workload.Job.Kind:
		removal.actor = workload.Job.Kind
		if end, ok := l.endOfJob(pod.controller, deleted.At.Add(-sameActionWindow)); ok && end.Cause != trace.Completed {
			removal.cause = end.Cause
			removal = removal.withEvidence(end.Because...)
		}
	case workload.StatefulSet.Kind:
		l.attributeStatefulSetDeletion(pod, deleted.At, removal)
		return
	case workload.DaemonSet.Kind:
		if change := l.outdatedBy(pod, deleted.At); change != nil {
			removal = change.explain(removal.capConfidence(report.Likely))
		}
	default:
		removal = l.explainReplicaDeletion(pod, deleted.At, removal)
	}
	l.setRecord(pod, deleted.At, removal)
}

// explainReplicaDeletion adds why a ReplicaSet or ReplicationController deleted a pod: a rollout if another revision had taken over,
// and otherwise a scale-in.
func (l *Log) explainReplicaDeletion(pod *podInstance, at time.Time, removal attribution) attribution {
	owner := l.owners.Workload(pod.controller)
	scaleDown, wasScaledDown := l.scaleDownOf(pod.controller, at)
	if wasScaledDown {
		removal = removal.withEvidence(scaleDown.evidence())
	}
	if change := l.supersededBy(pod, at); change != nil {
		return change.explain(removal)
	}
	_, setWasRead := l.objects[pod.controller]
	isAlone := owner == pod.controller && (setWasRead || owner.Kind != workload.ReplicaSet.Kind)
	switch {
	case wasScaledDown:
		removal.detail = scaleDown.Size
	case !isAlone && !l.isNewestSet(pod.controller):
		return removal
	}
	removal.cause = trace.ScaledIn
	return l.withAutoscaler(removal, owner, at)
}

// scaleDownOf returns the event in which a ReplicaSet's owner scaled it down just before a time.
func (l *Log) scaleDownOf(set workload.Subject, at time.Time) (Sign, bool) {
	for _, s := range slices.Backward(l.events[l.owners.Workload(set)].between(at.Add(-skew), at.Add(time.Second))) {
		if s.Role == trace.ScalesDown && s.Set == set.Name {
			return s, true
		}
	}
	return Sign{}, false
}

// scaleDown is one or more events that scale a ReplicaSet down, and the time in which the kubelets stop its pods.
type scaleDown struct {
	events      timeline
	from, until time.Time
	// pods is how many the ReplicaSet deletes.
	pods int
}

// scaleDowns returns those of a ReplicaSet, merged where their times overlap.
func (l *Log) scaleDowns(set workload.Subject) (all []scaleDown) {
	const perPod = 100 * time.Millisecond // twice the interval of the controller's API rate limit
	for _, s := range l.events[l.owners.Workload(set)] {
		before, errBefore := strconv.ParseUint(s.From, 10, 16)
		after, errAfter := strconv.ParseUint(s.Size, 10, 16)
		if s.Role != trace.ScalesDown || s.Set != set.Name || errBefore != nil || errAfter != nil || after >= before {
			continue
		}
		if len(all) == 0 || s.At.After(all[len(all)-1].until) {
			all = append(all, scaleDown{from: s.At.Add(-time.Second)})
		}
		last := &all[len(all)-1]
		last.events = append(last.events, s)
		last.pods += int(before - after)
		last.until = s.At.Add(skew + time.Duration(before-after)*perPod)
	}
	return all
}

// attributeToScaleDowns explains the pods of a ReplicaSet whose own events were dropped by the events of its owner. These have numbers
// and no names, so they explain the stopped pods only if those are no more than were deleted.
func (l *Log) attributeToScaleDowns(set workload.Subject) {
	if set.Kind != workload.ReplicaSet.Kind {
		return
	}
	for _, down := range l.scaleDowns(set) {
		unnamed := down.pods
		var candidates []*podInstance
		for _, pod := range l.controllers[set].stoppedBetween(down.from, down.until) {
			if pod.isOpen() {
				candidates = append(candidates, pod)
			} else if pod.record != nil && pod.record.Row().Routine {
				unnamed--
			}
		}
		if len(candidates) != unnamed {
			candidates = slices.DeleteFunc(candidates, func(pod *podInstance) bool { return l.mayBeAnothersDoing(pod) })
		}
		if len(candidates) > unnamed {
			continue
		}
		for _, pod := range candidates {
			event, _ := down.events.last(trace.ScalesDown, distantPast, pod.stop.At.Add(time.Second))
			l.setRecord(pod, pod.stop.At, l.explainReplicaDeletion(pod, event.At, l.byOwner(pod, report.Likely, pod.stop.evidence())))
		}
	}
}

// mayBeAnothersDoing reports whether a replica was replaced at once, which a ReplicaSet does not do for a pod that it has deleted itself.
func (l *Log) mayBeAnothersDoing(pod *podInstance) bool {
	return l.wasReplaced(pod, pod.stop.At, sameActionWindow)
}

// attributeToOwner records the removal of a stopped pod that no event names, if its owner's events or revisions explain it.
func (l *Log) attributeToOwner(pod *podInstance) {
	at := pod.stop.At
	removal := l.byOwner(pod, report.Likely, pod.stop.evidence())
	explained := false
	if created, ok := l.recreationAfter(pod); ok {
		l.setRecord(pod, at, attribution{cause: trace.WorkloadDeleted, confidence: report.Likely, because: []report.Evidence{pod.stop.evidence(), created}})
		return
	}
	switch pod.controller.Kind {
	case workload.Job.Kind:
		removal, explained = l.explainJobStop(pod, removal)
	case workload.StatefulSet.Kind:
		removal, explained = l.explainStatefulSetStop(pod, removal)
	case workload.DaemonSet.Kind:
		if change := l.outdatedBy(pod, at); change != nil && l.mayHaveDroppedEvents(pod.controller) && l.wasReplaced(pod, at, drainTime) {
			removal = change.explain(removal)
			explained = true
		}
	default:
		removal, explained = l.explainReplicaStop(pod, removal)
	}
	if explained {
		l.setRecord(pod, at, removal)
	}
}

// explainReplicaStop explains a replica that was not replaced by its ReplicaSet's combined deletions, or by a rollout.
func (l *Log) explainReplicaStop(pod *podInstance, removal attribution) (attribution, bool) {
	if pod.controller.Name == "" || l.mayBeAnothersDoing(pod) {
		return removal, false
	}
	at := pod.stop.At
	if combined, ok := combinedDeletion(l.combined[pod.controller], at); ok {
		return l.explainReplicaDeletion(pod, at, removal.withEvidence(combined.evidence())), true
	}
	_, wasScaledDown := l.scaleDownOf(pod.controller, at)
	if change := l.supersededBy(pod, at); change != nil && (wasScaledDown || l.mayHaveDroppedEvents(pod.controller)) {
		return change.explain(removal), true
	}
	return removal, false
}

// attributeToUnrecordedScaleIn records a scale-in for a pod that its controller did not replace, at a time when the events of the
// controller and of its owner may have been dropped. A controller replaces every pod that someone else deletes.
func (l *Log) attributeToUnrecordedScaleIn(pod *podInstance) bool {
	owner := l.owners.Workload(pod.controller)
	at := pod.stop.At
	wait := sameActionWindow
	if pod.controller.Kind == workload.StatefulSet.Kind {
		wait = timeToStop(l.objects[owner])
	}
	scales := workOf(pod.name, pod.controller, false) == trace.Service
	if !scales || !l.mayHaveDroppedEvents(pod.controller) || !l.mayHaveDroppedEvents(owner) || l.wasReplaced(pod, at, wait) {
		return false
	}
	removal := l.byOwner(pod, report.Possible, pod.stop.evidence())
	removal.cause = trace.ScaledIn
	removal = l.withAutoscaler(removal, owner, at)
	if removal.rescale != nil {
		removal.confidence = report.Likely
	}
	l.setRecord(pod, at, removal)
	return true
}

// timeToStop is how long after its deletion a pod of a workload is gone at the latest.
func timeToStop(owner facts.Workload) time.Duration {
	grace := 30 * time.Second
	if spec := owner.Spec; spec != nil && spec.TerminationGracePeriodSeconds != nil {
		grace = time.Duration(min(*spec.TerminationGracePeriodSeconds, int64(drainTime.Seconds()))) * time.Second
	}
	return grace + skew
}

// recreationAfter returns the evidence that a pod belonged to an earlier workload of the same name: the present one was created just
// after the pod stopped, and nothing replaced the pod before.
func (l *Log) recreationAfter(pod *podInstance) (report.Evidence, bool) {
	const maxDelay = 2 * time.Minute
	owner, wasRead := l.objects[l.owners.Workload(pod.controller)]
	if !wasRead {
		return report.Evidence{}, false
	}
	created := owner.Meta.CreationTimestamp.Time
	at := pod.stop.At
	isNewer := created.After(pod.born) && !created.Before(at.Add(-sameActionWindow)) && created.Sub(at) <= maxDelay
	if !isNewer || l.wasReplaced(pod, at, created.Sub(at)-time.Second) {
		return report.Evidence{}, false
	}
	return report.Evidence{Source: sourceOf(owner), Field: "metadata.creationTimestamp", Value: created.UTC().Format(time.RFC3339), Means: "it is newer than the pod",
		At: owner.Meta.CreationTimestamp}, true
}

func sourceOf(object facts.Workload) string {
	return "api:" + object.GroupResource().Resource + "/" + object.Namespace + "/" + object.Name
}

// withAutoscaler makes the workload's HPA or KEDA the actor of a scale-in, if it set that number of replicas just before.
func (l *Log) withAutoscaler(removal attribution, owner workload.Subject, at time.Time) attribution {
	rescale, confidence, ok := l.lastRescale(owner, at.Add(-skew), at.Add(sameActionWindow))
	if !ok || (removal.detail != "" && rescale.Size != removal.detail) {
		return removal
	}
	return removal.byRescale(rescale).capConfidence(confidence)
}

func (a attribution) byRescale(rescale Sign) attribution {
	a.actor = rescale.Actor
	a.cause = trace.ScaledIn
	a.detail = rescale.Size
	a.rescale = &rescale
	return a.withEvidence(rescale.evidence())
}

// lastRescale returns the last event in a time range in which an autoscaler resized a workload. If the HPAs were not read, that is
// likely the one with the workload's name.
func (l *Log) lastRescale(owner workload.Subject, from, until time.Time) (rescale Sign, confidence report.Confidence, ok bool) {
	if s, found := l.events[owner].last(trace.Rescales, from, until); found {
		return s, report.Proven, true
	}
	name := owner.Name
	confidence = report.Likely
	if hpa := facts.HPAOf(l.snap, objectref.Object{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name}); hpa != nil {
		name = hpa.Name
		confidence = report.Proven
	} else if _, err := l.snap.HorizontalPodAutoscalers(); err == nil {
		return Sign{}, "", false
	}
	rescale, ok = l.events[workload.Subject{Kind: trace.HPA, Namespace: owner.Namespace, Name: name}].last(trace.Rescales, from, until)
	return rescale, confidence, ok
}
