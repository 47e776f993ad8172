package snapshot

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestDefaultsOfOldObjects(t *testing.T) {
	one := resource.MustParse("1")
	two := resource.MustParse("2")
	pod := func(qos corev1.PodQOSClass, requests corev1.ResourceList) corev1.Pod {
		r := corev1.ResourceRequirements{Limits: corev1.ResourceList{"cpu": two}, Requests: requests}
		return corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: r}}}, Status: corev1.PodStatus{QOSClass: qos}}
	}
	pods := []corev1.Pod{pod("", nil), pod("", corev1.ResourceList{"cpu": one}), pod(corev1.PodQOSBurstable, nil)}
	for i, want := range []string{"2", "1", "0"} {
		setDefaults(&pods[i])
		if got := pods[i].Spec.Containers[0].Resources.Requests.Cpu().String(); got != want {
			t.Errorf("pod %d requests %s CPU, want %s", i, got, want)
		}
	}
	nodes := []corev1.Node{{Status: corev1.NodeStatus{Capacity: corev1.ResourceList{"cpu": two}}},
		{Status: corev1.NodeStatus{Capacity: corev1.ResourceList{"cpu": two}, Allocatable: corev1.ResourceList{"cpu": one}}}}
	for i, want := range []string{"2", "1"} {
		setDefaults(&nodes[i])
		if got := nodes[i].Status.Allocatable.Cpu().String(); got != want {
			t.Errorf("node %d has %s CPU for pods, want %s", i, got, want)
		}
	}
}
