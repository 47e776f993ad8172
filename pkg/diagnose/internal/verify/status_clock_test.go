package verify

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Otherwise a watch of exactly the needed time would end a few seconds too short.
func TestStartAfterTheFirstReadingShortensNoWatch(t *testing.T) {
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(start.Add(5 * time.Second))}}
	pods := []corev1.Pod{{
		Name: "main-1", UID: "1", CreationTimestamp: metav1.NewTime(start),
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app"}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: "app", State: running}}},
	}}
	l := &Log{Ref: workload.Ref{Kind: workload.Custom("Database"), Namespace: "shop", Name: "main"}, RolloutTimeout: 10 * time.Minute}
	for _, elapsed := range []time.Duration{0, time.Minute, 3 * time.Minute} {
		s, err := snapshot.NewBuilder().Build(snapshot.Manifest{CapturedAt: start.Add(elapsed)})
		if err == nil {
			err = l.Observe(s, nil, pods)
		}
		if err != nil {
			t.Fatal(err)
		}
		if watched := l.Judge().Watched; watched != elapsed {
			t.Errorf("watched %s after %s", watched, elapsed)
		}
	}
}
