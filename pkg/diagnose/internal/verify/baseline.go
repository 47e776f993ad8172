package verify

import (
	"slices"
	"time"
)

// baseline is the state of the watched pod or workload before the fix, as far as it is known.
type baseline struct {
	// failure is the earlier failure that took longest to occur, or nil. failedUnderOtherSpec is set if the spec has changed since.
	failure              *Failure
	failedUnderOtherSpec bool
	// latestTemplateFailed is set if the latest template already failed before the watch.
	latestTemplateFailed bool
	// oldPods are the pods of all earlier revisions. previousPods are those that the latest revision replaced.
	oldPods, previousPods []*Pod
}

// baseline returns what is known from before the fix: the old pods, and the earlier failure that took longest to occur.
func (l *Log) baseline() baseline {
	b := baseline{oldPods: l.podsByRevision(false)}
	for _, p := range b.oldPods {
		for i := range p.Failures {
			if failure := &p.Failures[i]; !failure.isLostStatus() {
				b.keepIfSlowest(failure, true)
			}
		}
		if p.WasLive && (l.Previous == nil || p.templateName() == l.Previous.Name) {
			b.previousPods = append(b.previousPods, p)
		}
	}
	for _, p := range l.podsByRevision(true) {
		b.addFailuresBeforeFix(p)
	}
	if l.DeletedPodFailure != nil {
		b.keepIfSlowest(l.DeletedPodFailure, false)
	}
	b.addFailedJobs(l.Jobs, l.Rollout.Revision)
	return b
}

// keepIfSlowest makes a failure the baseline's failure if it took longer to occur than the current one. underOtherSpec is true
// if the spec has changed since the failure.
func (b *baseline) keepIfSlowest(failure *Failure, underOtherSpec bool) {
	recurs := failure.Container != "" || failure.RunTime() > 0
	if recurs && (b.failure == nil || failure.RunTime() > b.failure.RunTime()) {
		b.failure = failure
		b.failedUnderOtherSpec = underOtherSpec
	}
}

// addFailuresBeforeFix records the failures that p, a pod of the latest revision, had before the fix. If p was resized in place, they
// occurred under another spec.
func (b *baseline) addFailuresBeforeFix(p *Pod) {
	for i := range p.Failures {
		if failure := &p.Failures[i]; failure.BeforeFix && !failure.isLostStatus() {
			b.keepIfSlowest(failure, p.Resized)
			b.latestTemplateFailed = b.latestTemplateFailed || (failure.Container != "" && !p.Resized)
		}
	}
}

// addFailedJobs records the Jobs that failed before the fix, or with an earlier revision.
func (b *baseline) addFailedJobs(jobs []Job, latestRevision string) {
	for _, job := range jobs {
		if job.Failed == "" || (!job.BeforeFix && job.Revision == latestRevision) {
			continue
		}
		b.latestTemplateFailed = b.latestTemplateFailed || job.BeforeFix
		if b.failure == nil { // the Job's pods are gone, so only its own reason is known
			b.failure = &Failure{Reason: job.Failed}
		}
	}
}

// timeToFailure returns how long the container ran before its earlier failure, or 0 if no failure is known.
func (b baseline) timeToFailure() time.Duration {
	if b.failure == nil {
		return 0
	}
	return b.failure.RunTime()
}

// wasOOMKilled reports whether the container is known to have been OOMKilled before.
func (b baseline) wasOOMKilled(container string) bool {
	return b.failure != nil && b.failure.OOM() && b.failure.Container == container
}

// healthy reports whether pods of the previous revision were seen, and all were Ready without a failure.
func (b baseline) healthy() bool {
	return len(b.previousPods) > 0 && !slices.ContainsFunc(b.previousPods, func(p *Pod) bool { return !p.Ready || p.hasFailed() })
}

// stillHealthy reports whether healthy pods of the previous revision still run beside the new ones. That excludes a cause that affects both
// revisions.
func (b baseline) stillHealthy() bool {
	return b.healthy() && slices.ContainsFunc(b.previousPods, func(p *Pod) bool { return p.Live })
}

// requiredWatchTime returns how long to watch to rule out a failure that occurred after timeToFailure: twice as long. Beyond a day, which
// covers a daily peak, 25% longer is enough.
func requiredWatchTime(timeToFailure time.Duration) time.Duration {
	return min(2*timeToFailure, max(day, timeToFailure+timeToFailure/4))
}
