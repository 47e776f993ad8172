package main

import (
	"errors"
	"io"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestEveryPhaseComesUp(t *testing.T) {
	start := metav1.NewTime(time.Unix(0, 0))
	running := corev1.ContainerStatus{RestartCount: 1, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: start}}}
	backOff := corev1.ContainerStatus{RestartCount: 1, LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{FinishedAt: start}}}
	for _, c := range cycles {
		seen := map[int]bool{}
		for after := -time.Second; after < 5*scrapeEvery; after += 2 * time.Second {
			for _, status := range []corev1.ContainerStatus{running, backOff, {}} {
				if phase, ok := c.phase(status, start.Add(after)); ok {
					seen[phase] = true
				}
			}
		}
		if len(seen) != phaseCount || !seen[0] || !seen[phaseCount-1] {
			t.Errorf("%s has the phases %v", c.name, seen)
		}
	}
}

func TestOneBadMomentFailsACycle(t *testing.T) {
	answer := func(code, role, confidence string) *moment {
		m := &moment{}
		m.Answer.Code = code
		m.Answer.Role = role
		m.Answer.Confidence = confidence
		return m
	}
	exporter := cycles[0]
	right := answer("cpu-quota-throttled", "cause", "proven")
	for want, m := range map[string]*moment{
		sameCause:  right,
		cannotTell: answer("cpu-throttle-history-only", "unknown", "likely"),
		allClear:   answer("cpu-not-throttled", "healthy", "likely"),
		otherCause: answer("crash-loop-backoff", "cause", "proven"),
		noAnswer:   {err: errors.New("timeout")},
		notAsked:   nil,
	} {
		var moments [phaseCount]*moment
		for i := range moments {
			moments[i] = right
		}
		moments[3] = m
		passes := want == sameCause || want == cannotTell
		got := m.grade(exporter.incident)
		err := exporter.print(io.Discard, moments)
		if got != want || (err == nil) != passes {
			t.Errorf("%s, want %s; verdict %v", got, want, err)
		}
	}
}
