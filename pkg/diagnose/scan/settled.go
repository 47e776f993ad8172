package scan

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// minStableRun is the shortest run that resolves the restarts before it.
const minStableRun = 15 * time.Minute

// startupFailures are the findings that a missing dependency causes while a pod starts. Memory that ran out can do so again under load.
var startupFailures = []report.Code{report.ProgramEnded, report.CrashedBySignal, report.RestartedByProbe}

// SettledAt returns when the restarts of a group of pods count as a part of their start, unless they fail again. lastFailure is that of the
// whole group. The result is zero if a pod's start is unknown.
func SettledAt(examples []*corev1.Pod, lastFailure time.Time) time.Time {
	var starts, restarts, settled []time.Time
	for _, pod := range examples {
		started := cmp.Or(pod.Status.StartTime, &pod.CreationTimestamp).Time
		restarted := lastRestart(pod)
		if started.IsZero() || restarted.IsZero() {
			return time.Time{}
		}
		starts = append(starts, started)
		restarts = append(restarts, restarted)
		settled = append(settled, stableAt(started, restarted))
	}
	if len(settled) == 0 {
		return time.Time{}
	}
	if lastFailure.After(slices.MaxFunc(restarts, time.Time.Compare)) { // of another pod, which may be as old as the oldest example
		settled = append(settled, stableAt(slices.MinFunc(starts, time.Time.Compare), lastFailure))
	}
	return slices.MaxFunc(settled, time.Time.Compare)
}

// stableAt returns when a run has lasted minStableRun, and twice as long as the pod's life before it.
func stableAt(podStarted, runStarted time.Time) time.Time {
	before := min(runStarted.Sub(podStarted), resolvedAfter)
	return runStarted.Add(max(minStableRun, 2*before))
}

// lastRestart returns the start of the newest run of a restarted container, or the zero time.
func lastRestart(pod *corev1.Pod) (last time.Time) {
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if run := status.State.Running; run != nil && status.RestartCount > 0 && run.StartedAt.After(last) {
			last = run.StartedAt.Time
		}
	}
	return last
}

// hasSettled reports whether a finding is about restarts during the pods' start, which have long been over.
func (j *Judged) hasSettled(f report.Finding, lastFailure, at time.Time) bool {
	isStable := !j.SettledAt.IsZero() && !at.Before(j.SettledAt) && at.Sub(lastFailure) >= minStableRun
	return isStable && slices.Contains(startupFailures, f.Code)
}
