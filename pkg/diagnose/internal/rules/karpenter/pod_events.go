package karpenter

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

func (n *nodeCase) podEvents() []scaledown.PodEvent { return scaledown.PodEventsOf(n.State, n.At) }

// recordedEvent is the one that lastPodEventTime is of: the nearest to it within
// the time that Karpenter needs to hear of one.
func recordedEvent(events []scaledown.PodEvent, recorded time.Time) (found scaledown.PodEvent, ok bool) {
	const near = 2 * time.Second
	for _, e := range events {
		apart := recorded.Sub(e.At).Abs()
		if apart <= near && (!ok || apart <= recorded.Sub(found.At).Abs()) {
			found, ok = e, true
		}
	}
	return found, ok
}

// maker names what the pod is one of: its controller, and of a Job that a
// CronJob names after itself and a number, the CronJob as the name has it.
func maker(pod *corev1.Pod) string {
	c := scaledown.ControllerOf(pod)
	job, isJob := c.Name, c.Kind == "Job"
	if i := strings.LastIndex(job, "-"); isJob && i > 0 && len(job)-i > 8 && strings.Trim(job[i+1:], "0123456789") == "" {
		return c.String() + " (of CronJob " + job[:i] + ", by its name)"
	}
	return c.String()
}
