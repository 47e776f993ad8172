//go:build bench

package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	incidentNamespace = "shop"
	incidentNode      = "node-a"
)

// addCrashingDeployment creates Deployment web, whose pods are OOMKilled on a node without a kubelet, and returns the pods' names.
func addCrashingDeployment(t *testing.T, cluster *still, replicas int32) (podNames []string) {
	t.Helper()
	ctx := t.Context()
	core := cluster.admin.CoreV1()
	apps := cluster.admin.AppsV1()
	create := metav1.CreateOptions{}
	_, err := core.Namespaces().Create(ctx, &corev1.Namespace{Name: incidentNamespace}, create)
	noError(t, err)
	_, err = core.ServiceAccounts(incidentNamespace).Create(ctx, &corev1.ServiceAccount{Name: "default"}, create)
	noError(t, err)
	_, err = core.Nodes().Create(ctx, nodeWithoutKubelet(), create)
	noError(t, err)

	labels := map[string]string{"app": "web", appsv1.DefaultDeploymentUniqueLabelKey: "78d4df98df"}
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
	memory := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")}
	template := corev1.PodTemplateSpec{Labels: labels, Spec: corev1.PodSpec{
		Containers: []corev1.Container{{Name: "app", Image: "app.invalid/app", Resources: corev1.ResourceRequirements{Limits: memory}}},
	}}
	deployment, err := apps.Deployments(incidentNamespace).Create(ctx, &appsv1.Deployment{
		Name: "web", Spec: appsv1.DeploymentSpec{Replicas: &replicas, Selector: selector, Template: template},
	}, create)
	noError(t, err)
	ownedBy := func(name string, owner metav1.Object, kind string) metav1.ObjectMeta {
		reference := metav1.NewControllerRef(owner, appsv1.SchemeGroupVersion.WithKind(kind))
		return metav1.ObjectMeta{Name: name, Labels: labels, OwnerReferences: []metav1.OwnerReference{*reference}}
	}
	set, err := apps.ReplicaSets(incidentNamespace).Create(ctx, &appsv1.ReplicaSet{
		ObjectMeta: ownedBy("web-78d4df98df", deployment, "Deployment"), Spec: appsv1.ReplicaSetSpec{Replicas: &replicas, Selector: selector, Template: template},
	}, create)
	noError(t, err)
	template.Spec.NodeName = incidentNode
	for i := range replicas {
		name := fmt.Sprintf("%s-bcdf%c", set.Name, "ghjklmnpq"[i])
		pod, err := core.Pods(incidentNamespace).Create(ctx, &corev1.Pod{ObjectMeta: ownedBy(name, set, "ReplicaSet"), Spec: template.Spec}, create)
		noError(t, err)
		pod.Status.Phase = corev1.PodRunning
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{oomKilledInBackOff()}
		_, err = core.Pods(incidentNamespace).UpdateStatus(ctx, pod, metav1.UpdateOptions{})
		noError(t, err)
		podNames = append(podNames, name)
	}
	return podNames
}

// nodeWithoutKubelet returns a node without an address, so the API server rejects each request for its kubelet.
func nodeWithoutKubelet() *corev1.Node {
	capacity := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("16Gi"), corev1.ResourcePods: resource.MustParse("110")}
	return &corev1.Node{Name: incidentNode, Status: corev1.NodeStatus{
		Capacity:   capacity,
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		NodeInfo:   corev1.NodeSystemInfo{KubeletVersion: "v1.37.2", OperatingSystem: "linux"},
	}}
}

func oomKilledInBackOff() corev1.ContainerStatus {
	killed := time.Now().Add(-time.Minute)
	return corev1.ContainerStatus{
		Name: "app", Image: "app.invalid/app", RestartCount: 5,
		State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
		LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			Reason: "OOMKilled", ExitCode: 137, StartedAt: metav1.NewTime(killed.Add(-20 * time.Second)), FinishedAt: metav1.NewTime(killed),
		}},
	}
}

// expectOOMKilled checks that a measured command finds the problem, and returns its output.
func expectOOMKilled(t *testing.T, shell terminal, command string) string {
	t.Helper()
	out := shell.output(t, command)
	if !strings.Contains(out, "OOMKilled") {
		t.Fatalf("%s: want OOMKilled, got:\n%s", command, out)
	}
	return out
}
