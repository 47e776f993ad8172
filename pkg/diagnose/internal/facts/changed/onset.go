package changed

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// This file tells from a container's restarts whether its failures began with a rollout. A status keeps only the last run.

// restarts is what the status of a container shows of its failed runs.
type restarts struct {
	count int
	// run is the length of the last failed run, and age that of the pod.
	run, age time.Duration
}

func restartsOf(pod *corev1.Pod, name string, now time.Time) restarts {
	r := restarts{age: now.Sub(pod.CreationTimestamp.Time)}
	for _, container := range facts.ContainersOf(pod) {
		if end := container.End(); container.Name == name && end != nil && !end.StartedAt.IsZero() {
			r.count = max(int(container.Status.RestartCount), 1)
			r.run = max(end.FinishedAt.Sub(end.StartedAt.Time), 0)
		}
	}
	return r
}

// span estimates for how long the container has been failing, if its other runs were like the last.
func (r restarts) span() time.Duration {
	const (
		maxBackOff   = 5 * time.Minute
		backOffReset = 10 * time.Minute
	)
	cycle := r.run
	if r.run < backOffReset {
		cycle += maxBackOff
	}
	return time.Duration(min(float64(r.count)*float64(cycle), float64(r.age)))
}

// failuresFill reports whether a pod of a step's revision has failed again and again since the given time.
func (h History) failuresFill(step Step, since time.Time, container string, now time.Time) bool {
	const minFailures = 3
	elapsed := now.Sub(since)
	return slices.ContainsFunc(h.podsOf(step.To), func(pod *corev1.Pod) bool {
		r := restartsOf(pod, container, now)
		lastRunIsTypical := r.run <= r.age/time.Duration(max(r.count, 1))*2
		return r.count >= minFailures && lastRunIsTypical && r.span() >= elapsed/4*3
	})
}

// isCurrent reports whether a step is recent, or failures fill the time since. A raise has replaced the pods that would show that. So it
// must have followed the step soon, or the failures after it must fill at least as long as it hides. raisedAt is zero without a raise.
func (h History) isCurrent(step Step, raisedAt time.Time, container string, now time.Time) bool {
	last := cmp.Or(raisedAt, step.At)
	hidden := last.Sub(step.At)
	seen := now.Sub(last)
	if hidden < Recent && seen < Recent {
		return true
	}
	return hidden <= seen && h.failuresFill(step, last, container, now)
}

// killsBeganWith reports whether the OOM kills date from a current change, whose baseline is at index base. They do not if the baseline was
// too short to show one, if it was itself a recent raise, or if all pods first ran well for a long time.
func (h History) killsBeganWith(c Change, base int, now time.Time) bool {
	lasted := c.At.Sub(h.since(base))
	wasRaise := lasted < Recent && base+1 < len(h.Revisions) && c.Failure.isRaise(h.Revisions[base+1], c.From)
	if c.Failure.Resource != corev1.ResourceMemory || len(c.From.Jobs) > 0 || lasted <= c.Failure.Run || wasRaise {
		return false
	}
	return h.failsFromStart(c.To, c.Failure, now)
}

// hasLaterOnset reports whether something other than its age speaks against an old change, which led to the revision at index own. A recent
// restart followed it, or each failing pod first ran well for a long time.
func (h History) hasLaterOnset(own int, failure Failure, now time.Time) bool {
	wasRestarted := isRestart(h.Revisions[own+1], h.Revisions[own]) && now.Sub(h.since(own)) < Recent
	ranWell := failure.InStatus && (failure.Run >= Recent || !h.failsFromStart(h.Revisions[own], failure, now))
	return wasRestarted || ranWell
}

// failsFromStart reports whether a pod of a revision has had the failure for most of its life.
func (h History) failsFromStart(revision facts.Revision, failure Failure, now time.Time) bool {
	const warmUp = 30 * time.Minute
	return slices.ContainsFunc(h.podsOf(revision), func(pod *corev1.Pod) bool {
		hasFailure, _ := failure.In(pod)
		r := restartsOf(pod, failure.Container, now)
		return hasFailure == facts.Yes && r.age-r.span() <= max(warmUp, r.age/2)
	})
}
