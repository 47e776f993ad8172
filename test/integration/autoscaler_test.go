package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
)

// autoscaledPod is one of a ReplicaSet on a node, which asks for little.
type autoscaledPod struct {
	namespace   string // shop if ""
	annotations map[string]string
	emptyDir    bool
	bare        bool // nothing makes it
	budget      bool // a PodDisruptionBudget wants it to stay
	selector    map[string]string
}

// TestIdleNodeOfAutoscaler: of an idle node of the Cluster Autoscaler the plugin names what holds it, or says that it can go.
func TestIdleNodeOfAutoscaler(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	situations := []struct {
		node  string
		pod   *autoscaledPod
		marks map[string]string // of the node
		group string            // workers if ""
		want  noderes.Code
		state string
		says  string
	}{
		{node: "idle-empty", want: noderes.ProbablyRemovable, state: "can go", says: "is empty"},
		{node: "idle-movable", pod: &autoscaledPod{}, want: noderes.ProbablyRemovable, state: "can go", says: "pod fits elsewhere"},
		{node: "idle-annotated", pod: &autoscaledPod{annotations: map[string]string{"cluster-autoscaler.kubernetes.io/safe-to-evict": "false"}}, want: noderes.CAPodNotSafeToEvict, state: "stays", says: "not safe to evict"},
		{node: "idle-bare", pod: &autoscaledPod{bare: true}, want: noderes.CAPodWithoutController, state: "stays", says: "no controller"},
		{node: "idle-local", pod: &autoscaledPod{emptyDir: true}, want: noderes.CALocalStorage, state: "stays", says: "local storage"},
		{node: "idle-system", pod: &autoscaledPod{namespace: "kube-system"}, want: noderes.CASystemPodWithoutPDB, state: "stays", says: "has no PodDisruptionBudget"},
		{node: "idle-budget", pod: &autoscaledPod{budget: true}, want: noderes.PDBBlocks, state: "stays", says: "PodDisruptionBudget shop/idle-budget allows 0"},
		{node: "idle-selector", pod: &autoscaledPod{selector: map[string]string{"only": "idle-selector"}}, want: noderes.PodsFitNowhere, state: "stays", says: "fits on no other node"},
		{node: "idle-marked", marks: map[string]string{"cluster-autoscaler.kubernetes.io/scale-down-disabled": "true"}, want: noderes.CAScaleDownDisabled, state: "stays", says: "scale-down-disabled"},
		{node: "idle-least", group: "fixed", want: noderes.CAMinSize, state: "stays", says: "minimum size of 1 node"},
	}
	workers := 1
	pods := 0
	live.idleNode(ctx, t, "busy-1", "workers", nil)
	for _, s := range situations {
		group := s.group
		if group == "" {
			group = "workers"
			workers++
		}
		live.idleNode(ctx, t, s.node, group, s.marks)
		if s.pod != nil {
			live.autoscaledPod(ctx, t, s.node, *s.pod)
			pods++
		}
	}
	live.runAutoscaler(ctx, t, "busy-1", workers)
	live.idlePodsRun(ctx, t, pods)
	live.settle(t)
	user, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range situations {
		t.Run(s.node, func(t *testing.T) {
			out, errs, err := live.noderes(t, user, "explain", "node", s.node, "-o", "json")
			if err != nil {
				t.Fatalf("%v\n%s", err, errs)
			}
			r := mustJSON[noderes.Report](t, out)
			if a := r.Answer; a == nil || a.Code != s.want || a.State != s.state || !strings.Contains(a.Headline, s.says) {
				t.Errorf("%+v, want %s: %s %q", a, s.want, s.state, s.says)
			}
		})
	}
}

// idleNode makes a node of a node group, which kwok keeps ready.
func (c *cluster) idleNode(ctx context.Context, t *testing.T, name, group string, marks map[string]string) {
	t.Helper()
	room := corev1.ResourceList{"cpu": resource.MustParse("4"), "memory": resource.MustParse("16Gi"), "pods": resource.MustParse("50")}
	node := &corev1.Node{Name: name, Annotations: marks, Labels: map[string]string{"only": name, corev1.LabelHostname: name, corev1.LabelOSStable: "linux", "eks.amazonaws.com/nodegroup": group}}
	node.Spec.ProviderID = "aws:///zone-a/" + name
	node.Status = corev1.NodeStatus{Capacity: room, Allocatable: room, Conditions: nodeReady()}
	if _, err := c.admin.CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.deleteNode(t, name) })
}

func (c *cluster) autoscaledPod(ctx context.Context, t *testing.T, node string, p autoscaledPod) {
	t.Helper()
	namespace := p.namespace
	if namespace == "" {
		namespace = "shop"
	}
	labels := map[string]string{"idle": "yes", "app": node}
	template := corev1.PodTemplateSpec{Name: node, Labels: labels, Annotations: p.annotations}
	template.Spec = corev1.PodSpec{NodeName: node, NodeSelector: p.selector, Containers: []corev1.Container{{Name: "app", Image: "app.invalid/app:1",
		Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse("100m"), "memory": resource.MustParse("64Mi")}}}}}
	if p.emptyDir {
		template.Spec.Volumes = []corev1.Volume{{Name: "data", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
	}
	later := context.WithoutCancel(ctx)
	var err error
	if p.bare {
		_, err = c.admin.CoreV1().Pods(namespace).Create(ctx, &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}, metav1.CreateOptions{})
		t.Cleanup(func() { _ = c.admin.CoreV1().Pods(namespace).Delete(later, node, metav1.DeleteOptions{}) })
	} else {
		one := int32(1)
		set := &appsv1.ReplicaSet{Name: node, Spec: appsv1.ReplicaSetSpec{Replicas: &one, Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: template}}
		_, err = c.admin.AppsV1().ReplicaSets(namespace).Create(ctx, set, metav1.CreateOptions{})
		t.Cleanup(func() { _ = c.admin.AppsV1().ReplicaSets(namespace).Delete(later, node, metav1.DeleteOptions{}) })
	}
	if err == nil && p.budget {
		one := intstr.FromInt32(1)
		budget := &policyv1.PodDisruptionBudget{Name: node, Spec: policyv1.PodDisruptionBudgetSpec{MinAvailable: &one, Selector: &metav1.LabelSelector{MatchLabels: labels}}}
		_, err = c.admin.PolicyV1().PodDisruptionBudgets(namespace).Create(ctx, budget, metav1.CreateOptions{})
		t.Cleanup(func() {
			_ = c.admin.PolicyV1().PodDisruptionBudgets(namespace).Delete(later, node, metav1.DeleteOptions{})
		})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// idlePodsRun waits until kwok has the pods running and the budget among them has its status.
func (c *cluster) idlePodsRun(ctx context.Context, t *testing.T, pods int) {
	t.Helper()
	err := wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		list, err := c.admin.CoreV1().Pods("").List(ctx, metav1.ListOptions{LabelSelector: "idle=yes"})
		if err != nil {
			return false, err
		}
		running := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return p.Status.Phase != corev1.PodRunning })
		budget, err := c.admin.PolicyV1().PodDisruptionBudgets("shop").Get(ctx, "idle-budget", metav1.GetOptions{})
		return err == nil && len(running) == pods && budget.Status.CurrentHealthy == 1, err
	})
	if err != nil {
		t.Fatalf("%d pods do not run: %v", pods, err)
	}
}

// runAutoscaler makes what a Cluster Autoscaler leaves in a cluster: its pod, with the flags, and its status.
func (c *cluster) runAutoscaler(ctx context.Context, t *testing.T, node string, workers int) {
	t.Helper()
	const name = "cluster-autoscaler"
	later := context.WithoutCancel(ctx)
	pod := &corev1.Pod{Name: name, Labels: map[string]string{"app": name}, Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{
		Name: name, Image: "registry.invalid/autoscaling/cluster-autoscaler:v1.36.1", Command: []string{"./cluster-autoscaler", "--cloud-provider=aws"}}}}}
	if _, err := c.admin.CoreV1().Pods("kube-system").Create(ctx, pod, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.admin.CoreV1().Pods("kube-system").Delete(later, name, metav1.DeleteOptions{}) })
	group := func(name string, nodes, least int) string {
		return fmt.Sprintf("- name: eks-%s-00000000-0000-0000-0000-000000000000\n  health: {status: Healthy, nodeCounts: {registered: {total: %d, ready: %d}}, cloudProviderTarget: %d, minSize: %d, maxSize: 20}\n", name, nodes, nodes, nodes, least)
	}
	status := fmt.Sprintf("time: %s\nautoscalerStatus: Running\nclusterWide:\n  health: {status: Healthy, nodeCounts: {registered: {total: %d, ready: %d}}}\nnodeGroups:\n", time.Now().UTC().Format(time.RFC3339), workers+1, workers+1) +
		group("workers", workers, 1) + group("fixed", 1, 1)
	configMap := &corev1.ConfigMap{Name: name + "-status", Data: map[string]string{"status": status}}
	if _, err := c.admin.CoreV1().ConfigMaps("kube-system").Create(ctx, configMap, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.admin.CoreV1().ConfigMaps("kube-system").Delete(later, configMap.Name, metav1.DeleteOptions{})
	})
}
