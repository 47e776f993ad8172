package removals

import (
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// combinedDeletion returns the controller's aggregated pod deletion event that covers the given time, with At set to that time.
// Such an event stands for many deletions but names only the last pod.
func (l *Log) combinedDeletion(controller workload.Subject, at time.Time) (Sign, bool) {
	for _, s := range l.events[controller] {
		covers := !facts.FirstSeen(*s.Event).After(at.Add(sameActionWindow)) && at.Sub(facts.LastSeen(*s.Event)) <= drainTime
		if s.Role == trace.Deletes && s.Combined() && covers {
			s.At = at
			return s, true
		}
	}
	return Sign{}, false
}

// attributeToController returns why a controller deleted a pod, such as a rollout, a scale-in or a failed Job.
func (l *Log) attributeToController(r *Record, deleted Sign) attribution {
	removal := attributionOf(deleted)
	subject := l.owners.Workload(r.Controller)
	removal.actor = subject.Kind
	removal.cause = trace.DeletedByOwner
	switch r.Controller.Kind {
	case workload.Job.Kind:
		removal.actor = workload.Job.Kind
		if end, ok := l.endOfJob(r.Controller, deleted.At.Add(-sameActionWindow)); ok && end.Cause != trace.Completed {
			removal.cause = end.Cause
			return removal.withEvidence(end.Because...)
		}
	case workload.StatefulSet.Kind:
		removal = l.refineForStatefulSet(removal, r, deleted.At)
	case workload.ReplicaSet.Kind:
		removal = l.refineForReplicaSet(removal, subject, r.Controller, deleted.At)
	}
	if removal.cause == trace.ScaledIn {
		removal = l.refineForHPA(removal, subject, deleted.At)
	}
	return removal
}

// refineForStatefulSet returns v with the cause of a StatefulSet's pod deletion: a rollout if a pod of the same name was created
// afterwards, or a scale-in if its ordinal is beyond the replicas.
func (l *Log) refineForStatefulSet(removal attribution, r *Record, at time.Time) attribution {
	name := r.Subject.Name
	if slices.ContainsFunc(l.events[r.Controller].between(at, at.Add(drainTime)), func(s Sign) bool { return s.Role == trace.Creates && s.Pod == name }) {
		removal.cause = trace.Rollout
		return removal.capConfidence(report.Likely)
	}
	ordinal, err := strconv.Atoi(name[strings.LastIndexByte(name, '-')+1:])
	set := l.objects[r.Controller].StatefulSet
	if err != nil || set == nil || set.Spec.Replicas == nil {
		return removal
	}
	if set.Spec.Ordinals != nil {
		ordinal -= int(set.Spec.Ordinals.Start)
	}
	if ordinal >= int(*set.Spec.Replicas) {
		removal.cause = trace.ScaledIn
		removal.detail = strconv.Itoa(int(*set.Spec.Replicas))
	}
	return removal
}

func revisionOf(set facts.Workload) int {
	if set.Meta == nil {
		return 0
	}
	n, _ := strconv.Atoi(set.Meta.Annotations["deployment.kubernetes.io/revision"])
	return n
}

// refineForReplicaSet returns v with the cause of a ReplicaSet's pod deletion: a rollout if another ReplicaSet of the same owner
// took over, or else a scale-in.
func (l *Log) refineForReplicaSet(removal attribution, owner, set workload.Subject, at time.Time) attribution {
	if owner == set {
		if _, read := l.objects[set]; read {
			removal.cause = trace.ScaledIn
		}
		return removal
	}
	var scaleDown *Sign
	for _, s := range l.events[owner].between(at.Add(-skew), at.Add(time.Second)) {
		if s.Role == trace.ScalesDown && s.Set == set.Name {
			scaleDown = &s
		}
	}
	if scaleDown != nil {
		removal = removal.withEvidence(scaleDown.evidence())
	}
	if next, because, ok := l.successorReplicaSet(owner, set, at); ok {
		removal.cause = trace.Rollout
		if n := revisionOf(l.objects[workload.Subject{Kind: set.Kind, Namespace: set.Namespace, Name: next}]); n > 0 {
			removal.detail = strconv.Itoa(n)
		}
		return removal.withEvidence(because)
	}
	if scaleDown != nil {
		removal.cause = trace.ScaledIn
		removal.detail = scaleDown.Size
	}
	return removal
}

// successorReplicaSet returns the name of the owner's ReplicaSet that was replacing set at the given time, with the evidence.
// It returns false if no rollout was in progress.
func (l *Log) successorReplicaSet(owner, set workload.Subject, at time.Time) (string, report.Evidence, bool) {
	own := l.objects[set]
	isNewer := func(name string) bool {
		return revisionOf(l.objects[workload.Subject{Kind: set.Kind, Namespace: set.Namespace, Name: name}]) > revisionOf(own)
	}
	scaleUp, hasScaleUp := l.events[owner].last(trace.ScalesUp, distantPast, at)
	if hasScaleUp && scaleUp.Set != set.Name {
		return scaleUp.Set, scaleUp.evidence(), true
	}
	for _, other := range l.sets[owner] {
		created := other.Meta.CreationTimestamp.Time
		rolledBack := hasScaleUp && scaleUp.At.After(created)
		if own.Meta != nil && isNewer(other.Name) && !created.After(at) && !rolledBack {
			return other.Name, report.Evidence{Source: "api:replicasets/" + other.Namespace + "/" + other.Name, Field: "revision", Value: strconv.Itoa(revisionOf(other)),
				Means: "a newer ReplicaSet existed by then", At: other.Meta.CreationTimestamp}, true
		}
	}
	// Without a surge, the old pods go first.
	wait := time.Second
	if d := l.objects[owner].Deployment; d != nil && d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType && l.scaledToZero(owner, set, at) {
		wait = drainTime
	}
	if next, ok := l.events[owner].first(trace.ScalesUp, at.Add(time.Second), at.Add(wait)); ok && next.Set != set.Name {
		return next.Set, next.evidence(), true
	}
	return "", report.Evidence{}, false
}

// scaledToZero reports whether an event shows that workload w scaled a ReplicaSet to 0 at about that time.
func (l *Log) scaledToZero(subject, set workload.Subject, at time.Time) bool {
	down, ok := l.events[subject].last(trace.ScalesDown, at.Add(-skew), at.Add(time.Second))
	return ok && down.Set == set.Name && down.Size == "0"
}

// refineForHPA returns v with the workload's HPA as the actor of a scale-in, if the HPA set that replica count just before.
func (l *Log) refineForHPA(removal attribution, subject workload.Subject, at time.Time) attribution {
	name := subject.Name // the usual one, if the HPAs were not read
	hpa := facts.HPAOf(l.snap, objectref.Object{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name})
	if hpa != nil {
		name = hpa.Name
	} else if _, err := l.snap.HorizontalPodAutoscalers(); err == nil {
		return removal
	}
	s, ok := l.events[workload.Subject{Kind: trace.HPA, Namespace: subject.Namespace, Name: name}].last(trace.Rescales, at.Add(-skew), at.Add(sameActionWindow))
	if !ok || (removal.detail != "" && s.Size != removal.detail) {
		return removal
	}
	removal.actor = trace.HPA
	if hpa == nil {
		removal = removal.capConfidence(report.Likely)
	}
	return removal.withEvidence(s.evidence())
}

// JobEnd returns a record of how the named Job failed or completed, from its conditions or events, and whether there is one.
// An empty namespace matches if exactly one namespace has events for a Job of that name.
func (l *Log) JobEnd(namespace, name string) (Record, bool) {
	if namespace == "" {
		var found []string
		for job := range l.events {
			if job.Kind == workload.Job.Kind && job.Name == name {
				found = append(found, job.Namespace)
			}
		}
		if len(found) != 1 {
			return Record{}, false
		}
		namespace = found[0]
	}
	return l.endOfJob(workload.Subject{Kind: workload.Job.Kind, Namespace: namespace, Name: name}, distantPast)
}

// endOfJob returns how a Job failed or completed at or after from, according to its conditions or else its events.
func (l *Log) endOfJob(job workload.Subject, from time.Time) (Record, bool) {
	r := Record{Removal: report.Removal{Subject: subjectOf(job), Workload: subjectOf(l.owners.Workload(job))}, Controller: job}
	object := l.objects[job].Job
	if object != nil {
		r.UID = object.UID
		for _, c := range object.Status.Conditions {
			failed := c.Type == batchv1.JobFailed || c.Type == batchv1.JobFailureTarget
			if failed && c.Status == corev1.ConditionTrue && c.Reason != "" && !c.LastTransitionTime.Time.Before(from) {
				r.setAttribution(c.LastTransitionTime.Time, attribution{actor: workload.Job.Kind, cause: report.Reason(c.Reason), confidence: report.Proven, because: []report.Evidence{{
					Source: "api:jobs/" + job.Namespace + "/" + job.Name, Field: "status.conditions[" + string(c.Type) + "]", Value: c.Reason, At: c.LastTransitionTime}}})
				if s, ok := l.events[job].last(trace.Ends, c.LastTransitionTime.Time, forever); ok {
					r.Because = append(r.Because, s.evidence())
				}
				return r, true
			}
		}
	}
	s, ok := l.events[job].last(trace.Ends, from, forever)
	if !ok || (object != nil && s.Event.InvolvedObject.UID != object.UID) {
		return Record{}, false
	}
	removal := attributionOf(s)
	removal.actor = workload.Job.Kind
	r.setAttribution(s.At, removal)
	return r, true
}
