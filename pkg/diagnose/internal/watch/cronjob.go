package watch

import (
	"slices"
	"strconv"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Job is a run of a CronJob. The log keeps it after the CronJob's history limit has deleted it.
type Job struct {
	facts.JobRun
	// Earlier: it failed before the watch, and another Job with its template has started since.
	Earlier bool `json:"earlier,omitempty"`
}

// minRunsAfterFailure is how many Jobs in a row must complete with a template that is known to have failed. It is the default
// successfulJobsHistoryLimit.
const minRunsAfterFailure = 3

func (l *Log) isCronJob() bool { return l.Ref.Kind.Kind == workload.CronJob.Kind }

func (l *Log) job(name string) *Job {
	if i := slices.IndexFunc(l.Jobs, func(job Job) bool { return job.Name == name }); i >= 0 {
		return &l.Jobs[i]
	}
	return nil
}

// observeJobs records the Jobs of a CronJob, the oldest first.
func (l *Log) observeJobs(runs []facts.JobRun, first bool) {
	for i := range l.Jobs {
		l.Jobs[i].Active = false
	}
	for _, run := range runs {
		if known := l.job(run.Name); known != nil {
			known.JobRun = run
		} else if len(l.Jobs) < maxPods {
			l.Jobs = append(l.Jobs, Job{JobRun: run})
			if !first && run.Revision == l.Rollout.Revision {
				l.beginRollout()
			}
		}
	}
	for i, job := range l.Jobs {
		if first && job.Failed != "" {
			l.Jobs[i].Earlier = l.ranAgain(job.Name)
		}
	}
}

// ranAgain reports whether a later Job has the template of this one.
func (l *Log) ranAgain(name string) bool {
	i := slices.IndexFunc(l.Jobs, func(job Job) bool { return job.Name == name })
	return i >= 0 && slices.ContainsFunc(l.Jobs[i+1:], func(job Job) bool { return job.Revision == l.Jobs[i].Revision })
}

// failedJob is a Job with the latest template whose failure counts, or nil.
func (l *Log) failedJob() *Job {
	for i, job := range l.Jobs {
		if job.Revision == l.Rollout.Revision && job.Failed != "" && !job.Earlier {
			return &l.Jobs[i]
		}
	}
	return nil
}

// countRuns returns how many Jobs in a row have completed with the latest template, and how many it takes. One is enough, unless this
// template has failed, or an earlier one failed only now and then.
func (l *Log) countRuns() (completed, needed int) {
	podFailed := map[string]bool{}
	for _, p := range l.Pods {
		podFailed[p.Job] = podFailed[p.Job] || p.hasFailed()
	}
	needed = 1
	hasFailed := map[string]bool{}
	streak := map[string]int{}
	outlast := func(revision string) {
		if hasFailed[revision] && streak[revision] > 0 {
			needed = max(needed, minRunsAfterFailure, streak[revision]+2)
		}
	}
	for _, job := range l.Jobs {
		switch {
		case job.Failed != "" || podFailed[job.Name]:
			outlast(job.Revision)
			hasFailed[job.Revision] = true
			streak[job.Revision] = 0
		case job.Complete:
			streak[job.Revision]++
		}
	}
	for revision := range streak {
		if revision != l.Rollout.Revision {
			outlast(revision)
		}
	}
	if hasFailed[l.Rollout.Revision] {
		needed = max(needed, minRunsAfterFailure)
	}
	return streak[l.Rollout.Revision], needed
}

// cronJob judges a CronJob whose Jobs have not failed during the watch.
func (v *Verdict) cronJob() {
	l := v.log
	v.completedRuns, v.neededRuns = l.countRuns()
	active := slices.ContainsFunc(l.Jobs, func(job Job) bool { return job.Revision == l.Rollout.Revision && job.Active })
	switch {
	case v.completedRuns >= v.neededRuns:
		v.complete()
	case active && l.Rollout.Done:
		v.Reason = StillRunning
		v.Final = l.timeIsUp()
	case active:
		v.rollout()
	case v.completedRuns > 0:
		v.Reason = TooFewRuns
		v.Final = l.Elapsed() >= l.For
	default:
		v.Reason = NotRunYet
		v.Final = l.Elapsed() >= l.For
	}
}

// RunNow is the command that starts a Job, if the watch waits for the next one of a CronJob.
func (v *Verdict) RunNow() change.Steps {
	if v.Reason != NotRunYet && v.Reason != TooFewRuns {
		return nil
	}
	return StartJob(v.log.Ref, v.log.Now)
}

// StartJob is the command that starts a Job of a CronJob.
func StartJob(of workload.Ref, now time.Time) change.Steps {
	// The name of a CronJob has at most 52 characters, which leaves room for the time.
	job := change.Object{APIVersion: "batch/v1", Kind: workload.Job.Kind, Namespace: of.Namespace, Name: of.Name + "-" + strconv.FormatInt(now.Unix(), 10)}
	return change.Kubectl(change.Modifies, of.Namespace, "create", "job", job.Name, "--from=cronjob/"+of.Name).UndoneBy(change.Delete(job))
}

func (v *Verdict) nextRun() check.Remedy {
	r := check.Remedy{Summary: "Start a Job now, or wait for the next scheduled one. Then verify again.", Steps: v.RunNow(), Verify: v.command(0).String()}
	r.Warn(report.CautionSideEffect, "The Job does its real work, regardless of the schedule, concurrencyPolicy and suspend.")
	return r
}
