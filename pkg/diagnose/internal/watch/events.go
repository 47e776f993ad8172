package watch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// observeEvents finds the time to failure of pods that are gone. Their Started events outlive them by an hour, and count the restarts.
func (l *Log) observeEvents(s *snapshot.Snapshot) {
	harmless := map[types.UID]bool{}
	for _, e := range s.EventsFor("SandboxChanged", "Killing") {
		if isHarmlessStop(*e) {
			harmless[e.InvolvedObject.UID] = true
		}
	}
	for _, e := range s.EventsFor("Started") {
		pod := e.InvolvedObject
		container := facts.EventContainer(*e)
		if container == "" || harmless[pod.UID] || !l.ownsGonePod(pod) {
			continue
		}
		if lasted, restarted := meanRun(e); restarted {
			at := facts.LastSeen(*e).UTC()
			l.rememberFailure(pod.Name, End{Container: container, Started: at.Add(-lasted), At: at, Earlier: true})
		}
	}
}

// isHarmlessStop reports whether a container was restarted by a reboot, a resize or a new image.
func isHarmlessStop(e corev1.Event) bool {
	m, _ := exits.Stops.Match(e.Message)
	return slices.Contains([]report.Reason{"DefinitionChanged", "ResizeRestart", "SandboxChanged"}, m.Reason)
}

// longestMeanRun is the longest of the mean run times in a container's Started events; "" is any container. The pod's status has only the
// last run. [Log.observeEvents] will find the same time once a fix has replaced the pod.
func longestMeanRun(pod *facts.Pod, container string) time.Duration {
	if slices.ContainsFunc(pod.PodEvents("SandboxChanged", "Killing"), isHarmlessStop) {
		return 0
	}
	var longest time.Duration
	for _, e := range pod.PodEvents("Started") {
		if name := facts.EventContainer(e); name != "" && cmp.Or(container, name) == name {
			lasted, _ := meanRun(&e)
			longest = max(longest, lasted)
		}
	}
	return longest
}

func (l *Log) ownsGonePod(pod corev1.ObjectReference) bool {
	exists := slices.ContainsFunc(l.Pods, func(p Pod) bool { return p.UID == pod.UID })
	return pod.Namespace == l.Ref.Namespace && !exists && l.couldOwn(pod.Name)
}

// meanRun is the average time between the starts that an event counts, without the kubelet's default back-off.
func meanRun(started *corev1.Event) (time.Duration, bool) {
	const (
		firstBackOff = 10 * time.Second
		maxBackOff   = 5 * time.Minute
		backOffReset = 10 * time.Minute
		maxCount     = 100_000
	)
	count := started.Count
	if started.Series != nil {
		count = started.Series.Count
	}
	restarts := time.Duration(min(count, maxCount)) - 1
	if restarts < 1 {
		return 0, false
	}
	total := facts.LastSeen(*started).Sub(facts.FirstSeen(*started))
	if total/restarts < backOffReset+maxBackOff {
		delay := firstBackOff
		for range restarts - 1 { // the first restart is immediate
			total -= delay
			delay = min(2*delay, maxBackOff)
		}
	}
	return max(total/restarts, 0).Round(time.Second), true
}

// rememberFailure keeps the failure of a gone pod that took longest.
func (l *Log) rememberFailure(pod string, e End) {
	allSoFar := l.StoredFailure == nil || l.FailedBeforePrevious
	l.FailedBeforePrevious = allSoFar && l.predatesPrevious(pod, e.At)
	if l.StoredFailure == nil || e.Lasted() >= l.StoredFailure.Lasted() {
		l.StoredFailure = &e
	}
}

// predatesPrevious reports whether a pod that failed at a moment had an older revision than Previous. During a rollout it can fail after
// Previous was created, but a Deployment's pods are named after their revision.
func (l *Log) predatesPrevious(pod string, at time.Time) bool {
	if len(l.older) == 0 {
		return false
	}
	return at.Before(l.Previous.Created) || slices.ContainsFunc(l.older, func(r facts.Revision) bool { return strings.HasPrefix(pod, r.Name+"-") })
}
