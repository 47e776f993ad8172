package exits

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Stop is why a container was stopped, according to an event. Certain is true if the event belongs to its last run.
type Stop struct {
	Reason        report.Reason
	ShortFix      string
	Headline, Fix string
	Certain       bool
	Event         report.Evidence
}

// FindKubeletRestart searches the pod's events for a sign that the kubelet caused the termination end, either to apply a change or because
// the pod sandbox changed.
func FindKubeletRestart(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated) (Stop, bool) {
	const maxSandboxDelay = 2 * time.Minute // how long the kubelet may take to notice that a sandbox has ended
	for _, e := range slices.Concat(pod.PodEvents("Killing"), pod.PodEvents("SandboxChanged")) {
		m, _ := Stops.Match(e.Message)
		if m.Fix == "" { // only the messages of these restarts have a fix
			continue
		}
		sandbox := m.Reason == "SandboxChanged"
		explains := namesContainer(e, container.Name) && DuringRun(end, facts.LastSeen(e))
		if sandbox { // the event names no container, so only its time can link it to the termination
			explains = facts.LastSeen(e).Sub(end.FinishedAt.Time).Abs() < maxSandboxDelay
		}
		if explains {
			return Stop{Reason: m.Reason, ShortFix: m.ShortFix, Headline: m.Headline, Fix: m.Fix, Certain: !sandbox, Event: facts.EventEvidence(e, m.Headline)}, true
		}
	}
	return Stop{}, false
}

// namesContainer reports whether an event refers to the container, in its field path or else as a word of its message.
func namesContainer(e corev1.Event, container string) bool {
	if name := facts.EventContainer(e); name != "" || container == "" {
		return name == container
	}
	return slices.Contains(strings.Fields(e.Message), container)
}
