package debugpods

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// slowStartAfter is how long a debug pod may take to start before the user learns its state.
const slowStartAfter = 3 * time.Second

// slowStart reports the state of one debug pod to [Config.SlowStart].
type slowStart struct {
	node   string
	report func(node, state string)
	began  time.Time
	state  string
}

func newSlowStart(node string, report func(node, state string)) *slowStart {
	return &slowStart{node: node, report: report, began: time.Now()}
}

// observe reports the STATUS that kubectl get pods shows for a pod that has not started.
func (s *slowStart) observe(pod *corev1.Pod) {
	if time.Since(s.began) < slowStartAfter {
		return
	}
	state := string(corev1.PodPending)
	for _, container := range pod.Status.ContainerStatuses {
		if waiting := container.State.Waiting; waiting != nil {
			state = cmp.Or(waiting.Reason, state)
		}
	}
	s.set(state)
}

func (s *slowStart) end() { s.set("") }

func (s *slowStart) set(state string) {
	if state != s.state && s.report != nil {
		s.state = state
		s.report(s.node, state)
	}
}
