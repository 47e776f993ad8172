package termination

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// JobEnded explains a Job that has no pods, or that is gone itself. It returns false if there is nothing to add to its status.
func JobEnded(n *facts.Node, r removals.Record) (check.Finding, bool) {
	log := logOf(n)
	job := log.WorkloadObject(r.Subject)
	failed := r.Cause != trace.Completed && r.Cause != trace.Suspended
	if !failed && job != nil {
		return check.Finding{}, false
	}
	text := "the Job failed"
	switch {
	case r.Cause == trace.DeadlineExceeded && job != nil && job.Job.Spec.ActiveDeadlineSeconds != nil:
		text = fmt.Sprintf("the Job ran for longer than activeDeadlineSeconds: %d", *job.Job.Spec.ActiveDeadlineSeconds)
	case r.Cause == trace.DeadlineExceeded:
		text = "the Job ran for longer than its activeDeadlineSeconds"
	case r.Cause == trace.BackoffLimitExceeded:
		text = "the Job's pods failed more often than its backoffLimit allows"
	case r.Cause == trace.Completed:
		text = "the Job completed"
	case r.Cause == trace.Suspended:
		text = "the Job was suspended"
	}
	if job == nil {
		text += ", and was deleted"
	}
	f := removalFinding(report.JobEnded, r.Subject, r, fmt.Sprintf("Job %s has no pods: %s (%s).", r.Subject.Name, text, r.Cause))
	f.Reason = r.Cause
	f.Title = check.Truncate(string(r.Cause), 40)
	f.Headline = check.Headline(text)
	f.Remedies = []check.Remedy{{Summary: "Find out why the Job's pods failed, and run it again."}}
	if known := preventions[r.Cause]; known != nil {
		f.Remedies[0].Summary = known[0]
	}
	if !failed {
		f.Severity = report.Info
		f.Remedies = []check.Remedy{check.NoChange("No change is needed. ttlSecondsAfterFinished and a CronJob's history limits delete finished Jobs.")}
	}
	var pods []removals.Record
	for _, pod := range log.PodRemovalsOfWorkload(r.Workload) {
		if pod.Controller == r.Controller && (pod.Own != nil || pod.DeletedByController()) {
			pods = append(pods, pod)
		}
	}
	f.Figures = rows(n, pods)
	if len(pods) == 0 {
		f.Figures = []report.Figure{timeFigure(n, r)}
	}
	attach(&f, pods, n.At.Add(-removals.EventTTL), n.At)
	r.Summary = text
	f.Removals = append(f.Removals, r.Removal)
	return f, true
}
