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
	signs  timeline
	// born and stopped are zero if they are not known.
	born, stopped time.Time
}

// splitByPodInstance groups the events of a pod name by UID. An event without a UID goes to the pod that stopped, or else ran, at that
// time.
func (l *Log) splitByPodInstance(name workload.Subject, all timeline) []*podInstance {
	var lives []*podInstance
	byUID := map[types.UID]*podInstance{}
	lifeOf := func(uid types.UID) *podInstance {
		if byUID[uid] == nil {
			byUID[uid] = &podInstance{uid: uid}
			lives = append(lives, byUID[uid])
		}
		return byUID[uid]
	}
	uidOf := func(s Sign) types.UID {
		if s.Event.InvolvedObject.Kind != "Pod" {
			return ""
		}
		return s.Event.InvolvedObject.UID
	}
	for _, s := range all {
		if uidOf(s) == "" {
			continue
		}
		switch p := lifeOf(uidOf(s)); s.Role {
		case trace.Begins:
			p.born = s.At
		case trace.Stops:
			if lastOfContainer := !s.At.Before(facts.LastSeen(*s.Event).Truncate(time.Second)); lastOfContainer && p.stopped.IsZero() {
				p.stopped = s.At
			}
		}
	}
	if pod := l.present[name]; pod != nil {
		p := lifeOf(pod.UID)
		p.object, p.born = pod, pod.CreationTimestamp.Time
	}
	for _, s := range all {
		p := byUID[uidOf(s)]
		if uidOf(s) == "" {
			if p = podInstanceAt(lives, s); p == nil {
				p = lifeOf("")
			}
		}
		if s.Role == trace.Stops && p.stopped.IsZero() && uidOf(s) == "" {
			p.stopped = s.At
		}
		p.signs = append(p.signs, s)
	}
	return lives
}

// podInstanceAt returns the pod that an event without a UID most likely refers to: the one that stopped then, or else the newest one
// created before. It may be nil.
func podInstanceAt(lives []*podInstance, s Sign) (found *podInstance) {
	for _, p := range lives {
		if !p.stopped.IsZero() && p.stopped.Sub(s.At).Abs() <= together {
			return p
		}
		bornBefore := p.born.Before(s.At) || (s.Role == trace.Creates || s.Role == trace.Begins) && p.born.Sub(s.At) <= together
		if bornBefore && (found == nil || p.born.After(found.born)) {
			found = p
		}
	}
	if found == nil && len(lives) > 0 && lives[0].object == nil {
		return lives[0]
	}
	return found
}

// podRecords returns a record for each pod with this name whose events show a removal.
func (l *Log) podRecords(name workload.Subject, all timeline) (out []Record) {
	controller := l.controllerOf(name, all)
	for _, p := range l.splitByPodInstance(name, all) {
		r := Record{Removal: report.Removal{Subject: subjectOf(name), Node: l.nodeOf(p)}, UID: p.uid, Controller: controller}
		r.Running = p.object != nil && p.object.DeletionTimestamp == nil && facts.Active(p.object)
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
func (l *Log) controllerOf(name workload.Subject, all timeline) workload.Subject {
	if pod := l.present[name]; pod != nil {
		if by := metav1.GetControllerOfNoCopy(pod); by != nil && by.Kind != "Node" {
			return workload.Subject{Kind: by.Kind, Namespace: name.Namespace, Name: by.Name}
		}
		return workload.Subject{}
	}
	if i := slices.IndexFunc(all, func(s Sign) bool { return s.Pod != "" }); i >= 0 {
		return involvedObject(all[i])
	}
	controller, _ := l.owners.Controller(name.Namespace, name.Name)
	return controller
}

// nodeOf finds a pod's node. A dead kubelet writes no event, but the node controller marks a node and its pods NotReady together.
func (l *Log) nodeOf(p *podInstance) string {
	if p.object != nil && p.object.Spec.NodeName != "" {
		return p.object.Spec.NodeName
	}
	for _, s := range slices.Backward(p.signs) {
		if s.Node != "" && s.Role != trace.Cancels {
			return s.Node
		}
	}
	marked, ok := p.signs.last(trace.Fails, always, forever)
	if !ok {
		return ""
	}
	name := ""
	for _, s := range l.failures.between(marked.At.Add(-together), marked.At.Add(together)) {
		if name != "" && name != involvedObject(s).Name {
			return ""
		}
		name = involvedObject(s).Name
	}
	return name
}

// addNodeDetails sets a record's NodeClaim and NodePool, and notes unread node events if the cause depends on them.
func (l *Log) addNodeDetails(r *Record) {
	if n := l.nodes[r.Node]; n != nil && n.claim != nil {
		r.NodeClaim, r.Pool = n.claim.name, n.claim.poolName()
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
	if own, ok := p.removalEvent(until, deleted, byOwner); ok {
		l.attributeFromPodEvent(r, own)
		return true
	}
	if byOwner && !r.Running {
		r.setAttribution(deleted.At, l.attributeToController(r, deleted))
		return true
	}
	if r.Running || p.object != nil && p.object.DeletionTimestamp == nil && p.stopped.IsZero() {
		return false
	}
	if p.stopped.IsZero() {
		return l.attributeWithoutStopEvent(r, p)
	}
	stop, _ := p.signs.first(trace.Stops, p.stopped, forever)
	if e, ok := l.nodes[r.Node].episodeAt(p.stopped); ok {
		r.setAttribution(p.stopped, e.attributePod(p.stopped).withEvidence(stop.evidence()))
	} else if late, ok := p.signs.first(trace.Removes, always, forever); ok {
		l.attributeFromPodEvent(r, late)
	} else if combined, ok := l.combinedDeletion(r.Controller, p.stopped); ok {
		r.setAttribution(p.stopped, l.attributeToController(r, combined).capConfidence(report.Likely).withEvidence(stop.evidence()))
	} else if p.object != nil && p.object.DeletionTimestamp == nil {
		return false // it has ended, and its status says why
	} else {
		r.setAttribution(p.stopped, attribution{cause: trace.Unknown, confidence: report.Likely, because: []report.Evidence{stop.evidence()}})
		_, replaced := l.signs[r.Controller].first(trace.Creates, p.stopped.Add(-together), p.stopped.Add(drainTime))
		r.Unconfirmed = !replaced
	}
	return true
}

// controllerDeletion returns the controller's deletion of the pod. It is false if that only cleaned up a terminated pod.
func (p *podInstance) controllerDeletion(until time.Time) (Sign, bool) {
	deleted, ok := p.signs.first(trace.Deletes, always, until)
	if !ok {
		return Sign{}, false
	}
	_, ended := p.signs.first(trace.Recreates, deleted.At.Add(-together), deleted.At.Add(together))
	return deleted, !ended
}

// removalEvent returns the pod's first event of a removal, or else of the last attempt that can have succeeded. It returns false if the
// controller's deletion takes precedence.
func (p *podInstance) removalEvent(until time.Time, deleted Sign, byOwner bool) (Sign, bool) {
	if s, ok := p.signs.first(trace.Removes, always, until); ok {
		return s, !byOwner || s.At.Sub(deleted.At) <= together
	}
	s, ok := p.signs.last(trace.Attempts, always, until)
	if !ok {
		return Sign{}, false
	}
	failed := slices.ContainsFunc(p.signs.between(s.At, forever), func(o Sign) bool { return o.Role == trace.Cancels && o.Actor == s.Actor })
	outlived := !p.stopped.IsZero() && p.stopped.Sub(s.At) > drainTime
	overtaken := byOwner && deleted.At.Sub(s.At).Abs() > together
	return s, !failed && !outlived && !overtaken
}

// attributeFromPodEvent sets the actor and cause of r from the pod's own event, and fills in missing details from its node.
func (l *Log) attributeFromPodEvent(r *Record, own Sign) {
	v, n := attributionOf(own), l.nodes[r.Node]
	e, during := n.episodeAt(own.At)
	switch {
	case own.Actor == trace.Scheduler:
		v.detail = l.preemptor(own)
	case own.Actor == trace.Descheduler && own.Event.Reason != own.Event.Action && own.Event.Action != "":
		v.detail = own.Event.Reason // the strategy
	case own.Actor == trace.TaintManager:
		v = l.withTaint(v, r.Node, own.At)
	case own.Actor == trace.Karpenter && (own.Cause == trace.Deleted || own.Cause == trace.Unknown):
		if e, ok := n.episodeByActor(trace.Karpenter, own.At); ok && e.cause != trace.Unknown {
			v = e.attribution.withEvidence(v.because...)
		}
	case own.Actor == trace.TerminationHandler && during && (e.actor == own.Actor || e.cause == trace.Rebalanced):
		v = v.withEvidence(e.because...)
		v.cause, v.detail = e.cause, e.detail
	}
	r.Own = &own
	r.setAttribution(own.At, v)
}

// preemptor returns the namespace/name of the preempting pod, which the event has as a UID or a name. It is "" if unknown.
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

// withTaint adds the taint that evicted a pod: NotReady, or the NoExecute taints that the node had then and still has.
func (l *Log) withTaint(v attribution, name string, at time.Time) attribution {
	if failed, ok := l.nodes[name].activeFailure(at); ok && failed.Detail == "" {
		v.detail = NotReady
		return v.withEvidence(failed.evidence())
	}
	object, _ := l.snap.NodeNamed(name)
	if object == nil {
		return v
	}
	for _, t := range object.Spec.Taints {
		if t.Effect == corev1.TaintEffectNoExecute && (t.TimeAdded == nil || !t.TimeAdded.After(at.Add(together))) {
			v.detail = cmp.Or(v.detail, t.Key)
			v = v.withEvidence(report.Evidence{Source: "api:nodes/" + name, Field: "spec.taints", Value: t.Key, Means: "effect NoExecute"})
		}
	}
	return v
}

// NotReady is the detail of a removal from a node that was not ready.
const NotReady = "NotReady"

// attributeWithoutStopEvent fills in r for a missing pod that no kubelet reported stopping. It reports whether the removal or failure of
// its node explains that.
func (l *Log) attributeWithoutStopEvent(r *Record, p *podInstance) bool {
	n := l.nodes[r.Node]
	i := slices.IndexFunc(p.signs, func(s Sign) bool { return s.Role == trace.Begins || s.Role == trace.Fails })
	if i < 0 || p.object != nil {
		return false
	}
	seen := p.signs[i]
	if n != nil && n.end != nil && !n.gone.IsZero() && !n.gone.Before(seen.At) {
		// An autoscaler writes an event for each pod that it evicts, so this one had left before.
		if byAutoscaler := n.end.actor == trace.Karpenter || n.end.actor == trace.ClusterAutoscaler; byAutoscaler && r.Controller.Kind != workload.DaemonSet.Kind {
			return false
		}
		confidence, ran := l.ranUntil(r, p, seen.At, n.end.at)
		r.setAttribution(slices.MaxFunc([]time.Time{n.end.at, seen.At}, time.Time.Compare), n.end.attribution.capConfidence(confidence).withEvidence(seen.evidence()))
		return ran
	}
	if marked, ok := p.signs.last(trace.Fails, always, forever); ok {
		r.setAttribution(marked.At, attribution{cause: trace.NodeLost, detail: NotReady, confidence: report.Possible, because: []report.Evidence{marked.evidence()}})
		r.Unconfirmed = true
		return true
	}
	return false
}

// ranUntil judges whether a pod that was seen once still ran at the end of its node. The kubelet records no stop of containers that have
// exited or never started, so only the controller shows an earlier end.
func (l *Log) ranUntil(r *Record, p *podInstance, seen, end time.Time) (confidence report.Confidence, ran bool) {
	if _, marked := p.signs.last(trace.Fails, end.Add(-together), forever); marked {
		return report.Likely, true
	}
	meanwhile := func(of workload.Subject, is func(Sign) bool) bool {
		return slices.ContainsFunc(l.signs[of].between(seen.Add(time.Second), end.Add(-skew)), is)
	}
	name := workload.Subject{Kind: "Pod", Namespace: r.Subject.Namespace, Name: r.Subject.Name}
	nameReused := meanwhile(name, func(s Sign) bool { return s.Role == trace.Begins && s.Event.InvolvedObject.UID != p.uid })
	jobEnded := meanwhile(r.Controller, func(s Sign) bool { return s.Role == trace.Ends })
	scaledToZero := meanwhile(l.owners.Workload(r.Controller), func(s Sign) bool {
		return s.Role == trace.ScalesDown && s.Set == r.Controller.Name && s.Size == "0"
	})
	unnamedDeletions := meanwhile(r.Controller, func(s Sign) bool { return s.Role == trace.Deletes && s.Combined() })
	mayComplete := r.Controller.Kind == workload.Job.Kind || r.Controller.Name == ""
	if confidence = report.Likely; mayComplete || unnamedDeletions {
		confidence = report.Possible
	}
	return confidence, !nameReused && !jobEnded && !scaledToZero
}
