package removals

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// podInstance is one of the successive pods with the same name, with its events. A StatefulSet gives the same name to each replacement.
type podInstance struct {
	uid    types.UID
	object *corev1.Pod // nil if it is gone
	events timeline
	// born and stopped are zero if they are not known.
	born, stopped time.Time
}

// splitByPodInstance groups the events of all pods with the same name by pod UID. An event without a UID is assigned to the pod
// that stopped at the event's time, or else to the pod that was running.
func (l *Log) splitByPodInstance(name workload.Subject, events timeline) []*podInstance {
	var instances []*podInstance
	byUID := map[types.UID]*podInstance{}
	instanceOf := func(uid types.UID) *podInstance {
		if byUID[uid] == nil {
			byUID[uid] = &podInstance{uid: uid}
			instances = append(instances, byUID[uid])
		}
		return byUID[uid]
	}
	uidOf := func(s Sign) types.UID {
		if s.Event.InvolvedObject.Kind != "Pod" {
			return ""
		}
		return s.Event.InvolvedObject.UID
	}
	for _, s := range events {
		if uidOf(s) == "" {
			continue
		}
		switch p := instanceOf(uidOf(s)); s.Role {
		case trace.Begins:
			p.born = s.At
		case trace.Stops:
			if lastOfContainer := !s.At.Before(facts.LastSeen(*s.Event).Truncate(time.Second)); lastOfContainer && p.stopped.IsZero() {
				p.stopped = s.At
			}
		}
	}
	if pod := l.present[name]; pod != nil {
		p := instanceOf(pod.UID)
		p.object = pod
		p.born = pod.CreationTimestamp.Time
	}
	for _, s := range events {
		p := byUID[uidOf(s)]
		if uidOf(s) == "" {
			p = podInstanceAt(instances, s)
			if p == nil {
				p = instanceOf("")
			}
		}
		if s.Role == trace.Stops && p.stopped.IsZero() && uidOf(s) == "" {
			p.stopped = s.At
		}
		p.events = append(p.events, s)
	}
	return instances
}

// podInstanceAt returns the pod that an event without a UID most likely refers to: the one that stopped then, or else the newest one
// created before. It may be nil.
func podInstanceAt(instances []*podInstance, s Sign) (found *podInstance) {
	for _, p := range instances {
		if !p.stopped.IsZero() && p.stopped.Sub(s.At).Abs() <= sameActionWindow {
			return p
		}
		bornBefore := p.born.Before(s.At) || ((s.Role == trace.Creates || s.Role == trace.Begins) && p.born.Sub(s.At) <= sameActionWindow)
		if bornBefore && (found == nil || p.born.After(found.born)) {
			found = p
		}
	}
	if found == nil && len(instances) > 0 && instances[0].object == nil {
		return instances[0]
	}
	return found
}

// podRecords returns a record for each pod with this name whose events show a removal.
func (l *Log) podRecords(name workload.Subject, events timeline) (out []Record) {
	controller := l.controllerOf(name, events)
	for _, p := range l.splitByPodInstance(name, events) {
		r := Record{Removal: report.Removal{Subject: subjectOf(name), Node: l.nodeOf(p)}, UID: p.uid, Controller: controller}
		r.Running = p.object != nil && p.object.DeletionTimestamp == nil && facts.IsActivePod(p.object)
		if controller.Name != "" {
			r.Workload = subjectOf(l.owners.Workload(controller))
		}
		if l.attributeRemoval(&r, p) {
			l.addNodeDetails(&r)
			out = append(out, r)
		}
	}
	return out
}

// controllerOf finds a pod's controller: from the Pod object, from the controller's event that names it, or from its name.
func (l *Log) controllerOf(name workload.Subject, events timeline) workload.Subject {
	if pod := l.present[name]; pod != nil {
		if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind != "Node" {
			return workload.Subject{Kind: owner.Kind, Namespace: name.Namespace, Name: owner.Name}
		}
		return workload.Subject{}
	}
	if i := slices.IndexFunc(events, func(s Sign) bool { return s.Pod != "" }); i >= 0 {
		return involvedObject(events[i])
	}
	controller, _ := l.owners.Controller(name.Namespace, name.Name)
	return controller
}

// nodeOf returns the name of a pod's node, from its spec or events, or "" if unknown. A dead kubelet records no events, so the
// fallback is the single node that was marked NotReady at the same time as the pod.
func (l *Log) nodeOf(p *podInstance) string {
	if p.object != nil && p.object.Spec.NodeName != "" {
		return p.object.Spec.NodeName
	}
	for _, s := range slices.Backward(p.events) {
		if s.Node != "" && s.Role != trace.Cancels {
			return s.Node
		}
	}
	marked, ok := p.events.last(trace.Fails, distantPast, forever)
	if !ok {
		return ""
	}
	name := ""
	for _, s := range l.failures.between(marked.At.Add(-sameActionWindow), marked.At.Add(sameActionWindow)) {
		if name != "" && name != involvedObject(s).Name {
			return ""
		}
		name = involvedObject(s).Name
	}
	return name
}

// addNodeDetails sets a removal record's NodeClaim and NodePool. If node events could explain the removal but were not read,
// it also records that in r.Unread.
func (l *Log) addNodeDetails(r *Record) {
	if n := l.nodes[r.Node]; n != nil && n.claim != nil {
		r.NodeClaim = n.claim.name
		r.Pool = n.claim.poolName()
	}
	if dependsOnNode := r.Cause == trace.Unknown || r.Cause == trace.Deleted || r.Cause == trace.Tainted; dependsOnNode {
		r.Unread = l.unread[r.Node]
	}
}

// attributeRemoval records in r who removed a pod and why, and reports whether anything shows that it was removed.
func (l *Log) attributeRemoval(r *Record, p *podInstance) bool {
	// An event after a pod terminated is not its cause: a pod that a shutdown terminated is deleted for a taint minutes later.
	until := forever
	if !p.stopped.IsZero() {
		until = p.stopped.Add(skew)
	}
	deleted, byOwner := p.controllerDeletion(until)
	if podEvent, ok := p.removalEvent(until, deleted, byOwner); ok {
		l.attributeFromPodEvent(r, podEvent)
		return true
	}
	if byOwner && !r.Running {
		r.setAttribution(deleted.At, l.attributeToController(r, deleted))
		return true
	}
	if r.Running || (p.object != nil && p.object.DeletionTimestamp == nil && p.stopped.IsZero()) {
		return false
	}
	if p.stopped.IsZero() {
		return l.attributeWithoutStopEvent(r, p)
	}
	stop, _ := p.events.first(trace.Stops, p.stopped, forever)
	if e, ok := l.nodes[r.Node].episodeAt(p.stopped); ok {
		r.setAttribution(p.stopped, e.attributePod(p.stopped).withEvidence(stop.evidence()))
	} else if late, ok := p.events.first(trace.Removes, distantPast, forever); ok {
		l.attributeFromPodEvent(r, late)
	} else if combined, ok := l.combinedDeletion(r.Controller, p.stopped); ok {
		r.setAttribution(p.stopped, l.attributeToController(r, combined).capConfidence(report.Likely).withEvidence(stop.evidence()))
	} else if p.object != nil && p.object.DeletionTimestamp == nil {
		return false // it has ended, and its status says why
	} else {
		r.setAttribution(p.stopped, attribution{cause: trace.Unknown, confidence: report.Likely, because: []report.Evidence{stop.evidence()}})
		_, replaced := l.events[r.Controller].first(trace.Creates, p.stopped.Add(-sameActionWindow), p.stopped.Add(drainTime))
		r.Unconfirmed = !replaced
	}
	return true
}

// controllerDeletion returns the first event, no later than until, in which the controller deleted the pod.
// It returns false if there is none, or if the controller only cleaned up a pod that had already terminated.
func (p *podInstance) controllerDeletion(until time.Time) (Sign, bool) {
	deleted, ok := p.events.first(trace.Deletes, distantPast, until)
	if !ok {
		return Sign{}, false
	}
	_, ended := p.events.first(trace.Recreates, deleted.At.Add(-sameActionWindow), deleted.At.Add(sameActionWindow))
	return deleted, !ended
}

// removalEvent returns the pod's first removal event up to until, or else the last eviction attempt if it may have succeeded.
// It returns false if there is none, or if the controller's deletion event (valid if hasDeletion is set) takes precedence.
func (p *podInstance) removalEvent(until time.Time, deletion Sign, hasDeletion bool) (Sign, bool) {
	if s, ok := p.events.first(trace.Removes, distantPast, until); ok {
		return s, !hasDeletion || s.At.Sub(deletion.At) <= sameActionWindow
	}
	s, ok := p.events.last(trace.Attempts, distantPast, until)
	if !ok {
		return Sign{}, false
	}
	failed := slices.ContainsFunc(p.events.between(s.At, forever), func(sign Sign) bool { return sign.Role == trace.Cancels && sign.Actor == s.Actor })
	outlived := !p.stopped.IsZero() && p.stopped.Sub(s.At) > drainTime
	overtaken := hasDeletion && deletion.At.Sub(s.At).Abs() > sameActionWindow
	return s, !failed && !outlived && !overtaken
}

// attributeFromPodEvent sets the actor and cause of r from the pod's own event, and fills in missing details from its node.
func (l *Log) attributeFromPodEvent(r *Record, podEvent Sign) {
	removal := attributionOf(podEvent)
	n := l.nodes[r.Node]
	e, during := n.episodeAt(podEvent.At)
	switch {
	case podEvent.Actor == trace.Scheduler:
		removal.detail = l.preemptor(podEvent)
	case podEvent.Actor == trace.Descheduler && podEvent.Event.Reason != podEvent.Event.Action && podEvent.Event.Action != "":
		removal.detail = podEvent.Event.Reason // the strategy
	case podEvent.Actor == trace.TaintManager:
		removal = l.withTaint(removal, r.Node, podEvent.At)
	case podEvent.Actor == trace.Karpenter && (podEvent.Cause == trace.Deleted || podEvent.Cause == trace.Unknown):
		if e, ok := n.episodeByActor(trace.Karpenter, podEvent.At); ok && e.cause != trace.Unknown {
			removal = e.attribution.withEvidence(removal.because...)
		}
	case podEvent.Actor == trace.TerminationHandler && during && (e.actor == podEvent.Actor || e.cause == trace.Rebalanced):
		removal = removal.withEvidence(e.because...)
		removal.cause = e.cause
		removal.detail = e.detail
	}
	r.Own = &podEvent
	r.setAttribution(podEvent.At, removal)
}

// preemptor returns the namespace/name of the pod that caused a Preempted event, or "" if it is unknown.
// The event identifies that pod by UID or by name.
func (l *Log) preemptor(s Sign) string {
	if pod := l.byUID[types.UID(s.Detail)]; pod != nil && s.Detail != "" && s.Event.Related == nil {
		return pod.Namespace + "/" + pod.Name
	}
	if by := s.Event.Related; by != nil && by.Name != "" {
		return by.Namespace + "/" + by.Name
	}
	if slices.Contains([]byte(s.Detail), '/') {
		return s.Detail
	}
	return ""
}

// withTaint returns v with the taint that evicted a pod from a node at the given time: NotReady, or else the NoExecute taints that
// the node had at that time and still has.
func (l *Log) withTaint(removal attribution, nodeName string, at time.Time) attribution {
	if failed, ok := l.nodes[nodeName].activeFailure(at); ok && failed.Detail == "" {
		removal.detail = NotReady
		return removal.withEvidence(failed.evidence())
	}
	object, _ := l.snap.NodeNamed(nodeName)
	if object == nil {
		return removal
	}
	for _, t := range object.Spec.Taints {
		if t.Effect == corev1.TaintEffectNoExecute && (t.TimeAdded == nil || !t.TimeAdded.After(at.Add(sameActionWindow))) {
			removal.detail = cmp.Or(removal.detail, t.Key)
			removal = removal.withEvidence(report.Evidence{Source: "api:nodes/" + nodeName, Field: "spec.taints", Value: t.Key, Means: "effect NoExecute"})
		}
	}
	return removal
}

// NotReady is the detail of a removal from a node that was not ready.
const NotReady = "NotReady"

// attributeWithoutStopEvent sets the cause in r for a missing pod that no kubelet reported stopping.
// It reports whether the removal or failure of the pod's node explains why the pod is missing.
func (l *Log) attributeWithoutStopEvent(r *Record, p *podInstance) bool {
	n := l.nodes[r.Node]
	i := slices.IndexFunc(p.events, func(s Sign) bool { return s.Role == trace.Begins || s.Role == trace.Fails })
	if i < 0 || p.object != nil {
		return false
	}
	seen := p.events[i]
	if n != nil && n.end != nil && !n.gone.IsZero() && !n.gone.Before(seen.At) {
		// An autoscaler writes an event for each pod that it evicts, so this one had left before.
		if byAutoscaler := n.end.actor == trace.Karpenter || n.end.actor == trace.ClusterAutoscaler; byAutoscaler && r.Controller.Kind != workload.DaemonSet.Kind {
			return false
		}
		confidence, ran := l.ranUntil(r, p, seen.At, n.end.at)
		r.setAttribution(slices.MaxFunc([]time.Time{n.end.at, seen.At}, time.Time.Compare), n.end.attribution.capConfidence(confidence).withEvidence(seen.evidence()))
		return ran
	}
	if marked, ok := p.events.last(trace.Fails, distantPast, forever); ok {
		r.setAttribution(marked.At, attribution{cause: trace.NodeLost, detail: NotReady, confidence: report.Possible, because: []report.Evidence{marked.evidence()}})
		r.Unconfirmed = true
		return true
	}
	return false
}

// ranUntil reports whether a pod that existed at time seen was still running when its node was removed at time end, and how certain
// that is. The kubelet records no stop for exited or unstarted containers, so an earlier end is inferred from other events.
func (l *Log) ranUntil(r *Record, p *podInstance, seen, end time.Time) (confidence report.Confidence, ran bool) {
	if _, marked := p.events.last(trace.Fails, end.Add(-sameActionWindow), forever); marked {
		return report.Likely, true
	}
	hasEventInBetween := func(object workload.Subject, match func(Sign) bool) bool {
		return slices.ContainsFunc(l.events[object].between(seen.Add(time.Second), end.Add(-skew)), match)
	}
	name := workload.Subject{Kind: "Pod", Namespace: r.Subject.Namespace, Name: r.Subject.Name}
	nameReused := hasEventInBetween(name, func(s Sign) bool { return s.Role == trace.Begins && s.Event.InvolvedObject.UID != p.uid })
	jobEnded := hasEventInBetween(r.Controller, func(s Sign) bool { return s.Role == trace.Ends })
	scaledToZero := hasEventInBetween(l.owners.Workload(r.Controller), func(s Sign) bool {
		return s.Role == trace.ScalesDown && s.Set == r.Controller.Name && s.Size == "0"
	})
	unnamedDeletions := hasEventInBetween(r.Controller, func(s Sign) bool { return s.Role == trace.Deletes && s.Combined() })
	mayComplete := r.Controller.Kind == workload.Job.Kind || r.Controller.Name == ""
	confidence = report.Likely
	if mayComplete || unnamedDeletions {
		confidence = report.Possible
	}
	return confidence, !nameReused && !jobEnded && !scaledToZero
}
