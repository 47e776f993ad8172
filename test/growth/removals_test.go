package growth

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// The cause of a removed pod is found without reading the events of the other pods.
func TestGrowthOfRemovedPods(t *testing.T) {
	const pods = 1000
	explain := []string{"explain", "deploy/web", "-n", "shop"}
	few, many := sideBySide(t, command{explain, busyDeployment(t, pods)}, command{explain, busyDeployment(t, 10*pods)})
	ratio := float64(many) / float64(few)
	t.Logf("%d and %d removed pods: %s and %s of CPU time, %.1f times as much", pods, 10*pods, few.Round(time.Millisecond), many.Round(time.Millisecond), ratio)
	if ratio > most {
		t.Errorf("ten times the removed pods take %.1f times the CPU time, at most %d are wanted", ratio, most)
	}
}

// busyDeployment writes a bundle of a Deployment that has lost count pods within an hour: by its ReplicaSet, by Karpenter, on a cordoned
// node, and without a trace.
func busyDeployment(t *testing.T, count int) string {
	t.Helper()
	const (
		set   = "web-5d8f7c9b6d"
		nodes = 20
	)
	now := time.Date(2026, 11, 10, 12, 0, 0, 0, time.UTC)
	var events []corev1.Event
	record := func(at time.Time, kind, name, component, reason, message string) {
		events = append(events, corev1.Event{Namespace: "shop", Name: fmt.Sprint(name, ".", len(events)),
			InvolvedObject: corev1.ObjectReference{Kind: kind, Namespace: "shop", Name: name, UID: types.UID(name)}, Source: corev1.EventSource{Component: component},
			Reason: reason, Message: message, Count: 1, FirstTimestamp: metav1.NewTime(at), LastTimestamp: metav1.NewTime(at)})
	}
	record(now.Add(-time.Hour), "Node", "node-2", "kubelet", "NodeNotSchedulable", "Node node-2 status is now: NodeNotSchedulable")
	for i := range count {
		pod := set + "-" + generatedSuffix(i)
		born := now.Add(-55*time.Minute + time.Duration(i)*50*time.Minute/time.Duration(count))
		stopped := born.Add(time.Minute)
		record(born, "ReplicaSet", set, "replicaset-controller", "SuccessfulCreate", "Created pod: "+pod)
		record(born, "Pod", pod, "default-scheduler", "Scheduled", fmt.Sprintf("Successfully assigned shop/%s to node-%d", pod, i%nodes))
		record(stopped, "Pod", pod, "kubelet", "Killing", "Stopping container app")
		switch i % 4 {
		case 0:
			record(stopped, "Deployment", "web", "deployment-controller", "ScalingReplicaSet", "Scaled down replica set "+set+" from 3 to 2")
			record(stopped, "ReplicaSet", set, "replicaset-controller", "SuccessfulDelete", "Deleted pod: "+pod)
		case 1:
			record(stopped, "Pod", pod, "karpenter", "Evicted", "Evicted pod: Underutilized")
		}
	}
	labels := map[string]string{"app": "web", "pod-template-hash": "5d8f7c9b6d"}
	spec := corev1.PodSpec{NodeName: "node-0", Containers: []corev1.Container{{Name: "app", Image: "example.com/app:1"}}}
	return writeBundle(t, map[string]any{
		"bundle.json":         map[string]any{"formatVersion": 1, "capturedAt": now},
		"cluster/events.json": corev1.EventList{Items: events},
		"cluster/deployments.json": appsv1.DeploymentList{Items: []appsv1.Deployment{{Namespace: "shop", Name: "web",
			APIVersion: "apps/v1", Kind: "Deployment",
			Spec: appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}},
				Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: spec}}}}},
		"cluster/pods.json": corev1.PodList{Items: []corev1.Pod{{Spec: spec, Status: corev1.PodStatus{Phase: corev1.PodRunning},
			Namespace: "shop", Name: set + "-zzzzz", UID: "present", Labels: labels, CreationTimestamp: metav1.NewTime(now.Add(-time.Minute)),
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: set, UID: set, Controller: new(true)}}}}},
	})
}

// generatedSuffix spells a number in the characters of a generated name.
func generatedSuffix(number int) string {
	const alphabet = "bcdfghjklmnpqrstvwxz"
	suffix := make([]byte, 5)
	for i := range suffix {
		suffix[i] = alphabet[number%len(alphabet)]
		number /= len(alphabet)
	}
	return string(suffix)
}
