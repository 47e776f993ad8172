package verify

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// The time that a replaced pod ran says nothing about its successor.
func TestOperatorReplacesItsPod(t *testing.T) {
	pod := func(uid types.UID, ready corev1.ConditionStatus) []corev1.Pod {
		created := metav1.NewTime(start.Add(map[types.UID]time.Duration{"old": -time.Hour, "new": 3 * time.Minute}[uid]))
		return []corev1.Pod{{
			Name: "main-1", UID: uid, CreationTimestamp: created,
			Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app"}}},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}},
				ContainerStatuses: []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: created}}}}},
		}}
	}
	l := &Log{Ref: workload.Ref{Kind: workload.Custom("Database"), Namespace: "shop", Name: "main"}, RolloutTimeout: 10 * time.Minute}
	for i, step := range []struct {
		pods    []corev1.Pod
		watched time.Duration
	}{{pod("old", "True"), 0}, {pod("old", "True"), time.Minute}, {nil, 0}, {pod("new", "False"), 0}, {pod("new", "True"), 0}, {pod("new", "True"), time.Minute}} {
		s, err := snapshot.NewBuilder().Build(snapshot.Manifest{CapturedAt: start.Add(time.Duration(i) * time.Minute)})
		if err == nil {
			err = l.Observe(s, nil, step.pods)
		}
		if err != nil {
			t.Fatal(err)
		}
		if v := l.Judge(); v.Watched != step.watched || v.Final {
			t.Errorf("minute %d: watched %s, %s, final %t", i, v.Watched, v.Reason, v.Final)
		}
	}
}
