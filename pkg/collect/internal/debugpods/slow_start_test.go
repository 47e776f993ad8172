package debugpods

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestOnlyASlowStartIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		creating := &corev1.Pod{}
		creating.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}}}}
		var got []string
		slow := newSlowStart("n1", func(_, state string) { got = append(got, state) })
		for _, pod := range []*corev1.Pod{creating, creating, {}, creating, creating} {
			time.Sleep(time.Second)
			slow.observe(pod)
		}
		slow.end()
		if want := []string{"Pending", "ContainerCreating", ""}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
