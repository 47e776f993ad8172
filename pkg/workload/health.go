package workload

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// PodHealth is how a pod looks to the API server, and by With to its kubelet.
type PodHealth struct {
	// State is a word or two for it, such as "OOMKilled" or "Running".
	State string
	// grave orders the states, the gravest first.
	grave    int
	share    float64 // for which it is slowed
	restarts int64
	// last is when a container of it ended last, zero for never.
	last            time.Time
	namespace, name string
}

// States in their order.
const (
	failed = iota
	stuck
	killed
	slowed
	restarted
	notReady
	running
	succeeded
	leftOver
)

// HealthOf tells how a pod looks.
func HealthOf(pod *corev1.Pod) PodHealth {
	l := PodHealth{State: string(pod.Status.Phase), grave: running, namespace: pod.Namespace, name: pod.Name}
	if l.State == "" {
		l.State = string(corev1.PodUnknown)
	}
	worse := func(grave int, state string) {
		if grave < l.grave {
			l.grave, l.State = grave, cmp.Or(state, l.State)
		}
	}
	switch pod.Status.Phase {
	case corev1.PodSucceeded:
		if l.grave = succeeded; completedDespiteKill(pod) {
			l.grave, l.State = killed, "OOMKilled"
		}
		return l
	case corev1.PodFailed:
		worse(failed, pod.Status.Reason)
	case corev1.PodRunning:
		if !ready(pod) {
			worse(notReady, "NotReady")
		}
	default:
		worse(notReady, "")
	}
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for _, s := range list {
			l.restarts += int64(s.RestartCount)
			if w := s.State.Waiting; w != nil && w.Reason != "ContainerCreating" && w.Reason != "PodInitializing" && w.Reason != "" {
				worse(stuck, w.Reason)
			}
			for _, t := range []*corev1.ContainerStateTerminated{s.State.Terminated, s.LastTerminationState.Terminated} {
				switch {
				case t == nil:
					continue
				case t.Reason == "OOMKilled":
					worse(killed, t.Reason)
				case t.ExitCode != 0:
					worse(restarted, "Restarted")
				}
				if t.FinishedAt.After(l.last) {
					l.last = t.FinishedAt.Time
				}
			}
		}
	}
	return l
}

// completedDespiteKill reports a container that lost a process in its final run, so that its result may be incomplete.
func completedDespiteKill(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.State.Terminated != nil && s.State.Terminated.Reason == "OOMKilled"
	})
}

// Well says that nothing tells against the pod.
func (l PodHealth) Well() bool { return l.grave >= running }

func ready(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// Compare puts the pod first that looks worse: by its state, the more and the
// later restarts, its name.
func (l PodHealth) Compare(o PodHealth) int {
	return cmp.Or(cmp.Compare(l.grave, o.grave), cmp.Compare(o.share, l.share), cmp.Compare(o.restarts, l.restarts), o.last.Compare(l.last),
		strings.Compare(l.namespace, o.namespace), strings.Compare(l.name, o.name))
}
