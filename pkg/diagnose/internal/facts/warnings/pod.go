package warnings

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// OfPod returns the recurring warnings of a running pod, newest first, and then the abnormal conditions of what targets its workload.
func OfPod(pod *facts.Pod) []report.Evidence {
	if pod.Object.DeletionTimestamp != nil {
		return nil
	}
	events := slices.DeleteFunc(podEvents(pod), func(event corev1.Event) bool {
		return event.Type != corev1.EventTypeWarning || !recurs(event, runningSince(pod, event), pod.At) || endedWithStart(pod, event)
	})
	return append(quoteKinds(events, pod.At), abnormalConditions(pod)...)
}

// OfPastedPod is [OfPod] for a paste, which often lacks counts and times. It leaves out only the warnings that a start has superseded.
func OfPastedPod(pod *facts.Pod) []report.Evidence {
	var current []corev1.Event
	for _, event := range podEvents(pod) {
		started := runningSince(pod, event)
		last := facts.LastSeen(event)
		endedAtStartup := !started.IsZero() && !last.IsZero() && last.Sub(started) <= startupTime
		switch {
		case event.Reason == "Scheduled", event.Reason == "Started":
			current = nil
		case event.Type == corev1.EventTypeWarning && !endedAtStartup && !endedWithStart(pod, event):
			current = append(current, event)
		}
	}
	return quoteKinds(current, pod.At)
}

// endedWithStart reports whether an event is about a probe that failed only until its container had started, however long that took.
func endedWithStart(pod *facts.Pod, event corev1.Event) bool {
	name := facts.EventContainer(event)
	ended := false
	for _, container := range pod.Containers() {
		if (name != "" && name != container.Name) || !container.Running() {
			continue
		}
		switch status := container.Status; {
		case strings.HasPrefix(event.Message, "Startup probe "): // it is not run again after its first success
			ended = status.Ready || ptr.Deref(status.Started, false)
		case strings.HasPrefix(event.Message, "Readiness probe ") && container.ReadinessProbe != nil:
			ended = status.Ready && failedSinceStart(event, status.State.Running.StartedAt.Time, container.ReadinessProbe)
		default:
			continue
		}
		if !ended {
			return false
		}
	}
	return ended
}

// failedSinceStart reports whether an event counts nearly every run of a probe, from the container's start to its last occurrence. A probe
// that fails now and then has a lower count.
func failedSinceStart(event corev1.Event, started time.Time, probe *corev1.Probe) bool {
	const (
		defaultPeriodSeconds = 10
		leastShare           = 0.9
	)
	last := facts.LastSeen(event)
	if last.IsZero() || started.IsZero() {
		return false
	}
	seconds := last.Sub(started).Seconds() - float64(probe.InitialDelaySeconds)
	runs := seconds / float64(cmp.Or(probe.PeriodSeconds, defaultPeriodSeconds))
	return float64(occurrences(event)) >= leastShare*runs
}

// podEvents returns the pod's events, without those of containers that the question leaves out.
func podEvents(pod *facts.Pod) []corev1.Event {
	return slices.DeleteFunc(eventsOf(pod.Snap, "Pod", pod.Object.Namespace, pod.Object.Name), func(event corev1.Event) bool {
		container := facts.EventContainer(event)
		isLeftOut := pod.Only != "" && container != "" && container != pod.Only
		return isLeftOut || !pod.IsPodEvent(&event)
	})
}

// runningSince returns when the container of an event started, or the pod's newest container if the event names none. It is zero if that
// container is not running.
func runningSince(pod *facts.Pod, event corev1.Event) (started time.Time) {
	name := facts.EventContainer(event)
	for _, container := range pod.Containers() {
		isMeant := name == "" || name == container.Name
		if isMeant && container.Running() && container.Status.State.Running.StartedAt.After(started) {
			started = container.Status.State.Running.StartedAt.Time
		}
	}
	return started
}
