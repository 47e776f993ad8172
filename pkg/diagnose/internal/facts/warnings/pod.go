package warnings

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// OfPod returns the recurring warnings of a running pod, newest first.
func OfPod(pod *facts.Pod) []report.Evidence {
	if pod.Object.DeletionTimestamp != nil {
		return nil
	}
	events := slices.DeleteFunc(podEvents(pod), func(event corev1.Event) bool {
		return event.Type != corev1.EventTypeWarning || !recurs(event, runningSince(pod, event), pod.At)
	})
	return quoteKinds(events, pod.At)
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
		case event.Type == corev1.EventTypeWarning && !endedAtStartup:
			current = append(current, event)
		}
	}
	return quoteKinds(current, pod.At)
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
