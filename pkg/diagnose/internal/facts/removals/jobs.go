package removals

import (
	"encoding/json"
	"slices"
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// explainJobStop attributes a stopped Job pod to the Job's deadline or suspension, or to its CronJob replacing the Job. It returns false if
// none of these applies.
func (l *Log) explainJobStop(pod *podInstance, removal attribution) (attribution, bool) {
	at := pod.stopEvent.At
	end, ended := l.endOfJob(pod.controller, at.Add(-maxClockSkew))
	endStopsPods := end.Cause == trace.DeadlineExceeded || end.Cause == trace.Suspended
	if ended && endStopsPods && !end.At.After(at.Add(time.Second)) {
		removal.actor = workload.Job.Kind
		removal.cause = end.Cause
		return removal.withEvidence(end.Because...), true
	}
	return explainJobReplacement(l, pod, removal)
}

// explainJobReplacement attributes a stopped Job pod to its CronJob, which replaced the running Job with the next one. It returns false if
// neither the CronJob's event nor the start of the next Job shows that.
func explainJobReplacement(l *Log, pod *podInstance, removal attribution) (attribution, bool) {
	at := pod.stopEvent.At
	removal.actor = workload.CronJob.Kind
	removal.cause = trace.Replaced
	if deleted, ok := l.events[pod.controller].last(trace.DeletesJob, at.Add(-maxClockSkew), at.Add(time.Second)); ok {
		_, hadEnded := l.endOfJob(pod.controller, distantPast) // Deleting a Job that has ended is only a cleanup.
		return removal.withEvidence(deleted.evidence()), !hadEnded
	}
	// The spam filter soon drops the events of a CronJob that runs every minute. The start of the next Job then shows the replacement.
	owner := l.owners.Workload(pod.controller)
	cronJob := facts.FindNamed(l.snap.CronJobs, owner.Namespace, owner.Name)
	_, jobExists := l.workloads[pod.controller]
	if owner.Kind != workload.CronJob.Kind || cronJob == nil || cronJob.Spec.ConcurrencyPolicy != batchv1.ReplaceConcurrent || jobExists {
		return removal, false
	}
	nextJob := owner.Name + "-" + strconv.FormatInt(at.Unix()/60, 10) // A CronJob names its Jobs by the scheduled minute.
	nextRun := l.controllers[workload.Subject{Kind: workload.Job.Kind, Namespace: owner.Namespace, Name: nextJob}]
	if nextRun == l.controllers[pod.controller] || len(nextRun.createdBetween(at.Add(-maxClockSkew), at.Add(maxClockSkew))) == 0 {
		return removal, false
	}
	return removal.withEvidence(report.Evidence{Source: evidenceSource(l.workloads[owner]), Field: "spec.concurrencyPolicy", Value: string(batchv1.ReplaceConcurrent),
		Means: "the next run began when the pod stopped"}), true
}

// jobLostPod reports whether the pod's Job counted it as failed or replaced it after the given time. If not, the pod may have completed.
func (l *Log) jobLostPod(pod *podInstance, at time.Time) bool {
	if end, ended := l.endOfJob(pod.controller, at.Add(-sameActionWindow)); ended && end.Cause != trace.Completed {
		return true
	}
	// A podFailurePolicy can keep a lost pod out of status.failed, so that count is reliable only without one.
	if job := l.workloads[pod.controller].Job; job != nil && job.Spec.PodFailurePolicy == nil {
		return job.Status.Failed > 0 || pod.object != nil
	}
	return pod.object != nil || l.wasReplaced(pod, at, typicalDrainTime)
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
	if job.Kind != workload.Job.Kind {
		return Record{}, false
	}
	r := Record{Subject: subjectOf(job), Workload: subjectOf(l.owners.Workload(job)), Controller: job, Work: trace.Batch}
	object := l.workloads[job].Job
	if object != nil {
		r.UID = object.UID
		i := slices.IndexFunc(object.Status.Conditions, func(c batchv1.JobCondition) bool {
			failed := c.Type == batchv1.JobFailed || c.Type == batchv1.JobFailureTarget
			return failed && c.Status == corev1.ConditionTrue && c.Reason != "" && !c.LastTransitionTime.Time.Before(from)
		})
		if i >= 0 {
			c := object.Status.Conditions[i]
			failure := attribution{actor: workload.Job.Kind, cause: report.Reason(c.Reason), confidence: report.Proven, evidence: []report.Evidence{{
				Source: "api:jobs/" + job.Namespace + "/" + job.Name, Field: "status.conditions[" + string(c.Type) + "]", Value: c.Reason, At: c.LastTransitionTime}}}
			if event, ok := l.events[job].last(trace.Ends, c.LastTransitionTime.Time, forever); ok {
				failure = failure.withEvidence(event.evidence())
			}
			r.setAttribution(c.LastTransitionTime.Time, failure)
			return r, true
		}
	}
	event, ok := l.events[job].last(trace.Ends, from, forever)
	if !ok || (object != nil && event.Event.InvolvedObject.UID != object.UID) {
		return Record{}, false
	}
	removal := attributionOf(event)
	removal.actor = workload.Job.Kind
	r.setAttribution(event.At, removal)
	return r, true
}

// scaledJobs returns KEDA's ScaledJobs as workloads, whose template is that of their next Job.
func scaledJobs(s *snapshot.Snapshot) (all []facts.Workload) {
	var list struct {
		Items []struct {
			APIVersion string
			Metadata   metav1.ObjectMeta
			Spec       struct{ JobTargetRef batchv1.JobSpec }
		}
	}
	if data, err := s.CustomList(trace.ScaledJobs); err != nil || json.Unmarshal(data, &list) != nil {
		return nil
	}
	for i := range list.Items {
		item := &list.Items[i]
		template := &item.Spec.JobTargetRef.Template
		all = append(all, facts.Workload{Meta: &item.Metadata, Template: template, Spec: &template.Spec,
			APIVersion: item.APIVersion, Kind: trace.ScaledJob, Namespace: item.Metadata.Namespace, Name: item.Metadata.Name})
	}
	return all
}
