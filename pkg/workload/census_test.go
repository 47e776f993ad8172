package workload

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A census tells causes apart, and not the pods of one fate.
func TestCensus(t *testing.T) {
	at := time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC)
	isController := true
	pod := func(set string, i int, status corev1.PodStatus) *corev1.Pod {
		p := &corev1.Pod{Status: status, Namespace: "shop", Name: fmt.Sprintf("%s-%d", set, i)}
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: set, Controller: &isController}}
		return p
	}
	ready := []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	killed := func(restarts int32, ago time.Duration) corev1.PodStatus {
		return corev1.PodStatus{Phase: corev1.PodRunning, Conditions: ready, ContainerStatuses: []corev1.ContainerStatus{{
			Name: "app", Ready: true, RestartCount: restarts, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
			LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 137, Reason: "OOMKilled", FinishedAt: metav1.NewTime(at.Add(-ago))}},
		}}}
	}
	var c Census
	for i := range 40 {
		c.Count(pod("well", i, corev1.PodStatus{Phase: corev1.PodRunning, Conditions: ready}))
		c.Count(pod("db", i, killed(int32(i), time.Duration(i+1)*time.Minute)))
	}
	pending := corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", LastTransitionTime: metav1.NewTime(at)}}}
	c.Count(pod("db", 40, pending))
	c.Close()
	if c.Pods != 81 || len(c.Looks) != 2 {
		t.Fatalf("%d pods, %d looks", c.Pods, len(c.Looks))
	}
	kills := c.Looks[0]
	waits := c.Looks[1]
	if kills.Pods != 40 || kills.Down != 0 || !kills.Since.Equal(at.Add(-40*time.Minute)) || !kills.Last.Equal(at.Add(-time.Minute)) || fmt.Sprint(kills.Judged) != "[db-39 db-38]" {
		t.Errorf("kills: %+v", kills)
	}
	if waits.Pods != 1 || waits.Down != 1 || !waits.Since.Equal(at) {
		t.Errorf("waits: %+v", waits)
	}
	if kept := c.Kept(); len(kept) != 3 || kept[0].Name != "db-39" || kept[1].Name != "db-40" {
		t.Errorf("kept: %d", len(kept))
	}
}

// Of too many looks the gravest stay, and the others are counted.
func TestCensusKeepsCompletedPodThatLostAProcess(t *testing.T) {
	isController := true
	var c Census
	for i, end := range []corev1.ContainerStateTerminated{{Reason: "Completed"}, {Reason: "OOMKilled"}, {Reason: "Error", ExitCode: 1}} {
		p := &corev1.Pod{Namespace: "shop", Name: fmt.Sprint("nightly-", i)}
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", Name: "nightly", Controller: &isController}}
		p.Status = corev1.PodStatus{Phase: corev1.PodSucceeded, ContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{Terminated: &end}}}}
		if end.ExitCode != 0 {
			p.Status.Phase = corev1.PodFailed
		}
		c.Count(p)
	}
	c.Close()
	if len(c.Looks) != 1 || fmt.Sprint(c.Looks[0].Judged) != "[nightly-1]" {
		t.Errorf("%+v", c.Looks)
	}
}

func TestCensusIsBounded(t *testing.T) {
	var c Census
	for i := range 3 * maxLooks {
		reason := "Evicted"
		if i%2 == 0 {
			reason = ""
		}
		status := corev1.PodStatus{Phase: corev1.PodFailed, Reason: reason}
		if reason == "" {
			status.Phase = corev1.PodPending
		}
		c.Count(&corev1.Pod{Status: status, Namespace: "shop", Name: fmt.Sprintf("p-%05d", i)})
	}
	c.Close()
	if len(c.Looks) != maxLooks || c.Left != 2*maxLooks || c.Looks[0].Judged[0] != "p-00001" {
		t.Errorf("%d looks, %d left, first %v", len(c.Looks), c.Left, c.Looks[0].Judged)
	}
}
