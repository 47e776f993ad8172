package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// shaken makes a node with the recorded one's kubelet, which kwok leaves as it is.
func (c *cluster) shaken(t *testing.T, name string, number int, change func(*corev1.Node)) {
	t.Helper()
	ctx := t.Context()
	node, err := c.admin.CoreV1().Nodes().Get(ctx, recording, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprintf("10.244.1.%d", number)
	node.ObjectMeta = metav1.ObjectMeta{Name: name, Labels: map[string]string{"shaken": "yes", corev1.LabelOSStable: "linux", corev1.LabelHostname: name}}
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: address}}
	change(node)
	if err := c.ServeKubelet(address, fmt.Sprint(node.Status.DaemonEndpoints.KubeletEndpoint.Port), c.kubelet); err != nil {
		t.Fatal(err)
	}
	if _, err := c.admin.CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.deleteNodeAndPods(t, name) })
}

// ready sets what a node says of itself.
func ready(status corev1.ConditionStatus) func(*corev1.Node) {
	return func(node *corev1.Node) {
		now := metav1.Now()
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: status, Reason: "Test", LastHeartbeatTime: now, LastTransitionTime: now}}
	}
}

// TestNodeFaults: a node is read as long as its kubelet answers, whatever else is wrong with it; else the gap says what is.
func TestNodeFaults(t *testing.T) {
	user, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	taint := func(key string, effect corev1.TaintEffect) func(*corev1.Node) {
		return func(node *corev1.Node) {
			ready(corev1.ConditionTrue)(node)
			node.Spec.Taints = []corev1.Taint{{Key: key, Effect: effect}}
		}
	}
	var all sync.WaitGroup
	for i, c := range []struct {
		name   string
		change func(*corev1.Node)
		during func(ctx context.Context, pod *corev1.Pod) // while the reader runs
		want   string                                     // of the gap; "" for none
	}{
		{name: "not-ready", change: ready(corev1.ConditionFalse)},
		{name: "unknown", change: ready(corev1.ConditionUnknown), want: "the node is NotReady since"},
		{name: "cordoned", change: func(node *corev1.Node) { ready(corev1.ConditionTrue)(node); node.Spec.Unschedulable = true }},
		{name: "tainted", change: taint("example.com/out", corev1.TaintEffectNoExecute)},
		{name: "deleted", change: ready(corev1.ConditionTrue), during: func(ctx context.Context, pod *corev1.Pod) {
			_ = live.admin.CoreV1().Nodes().Delete(ctx, pod.Spec.NodeName, metav1.DeleteOptions{})
		}},
		{name: "pod-deleted", change: ready(corev1.ConditionTrue), during: func(ctx context.Context, pod *corev1.Pod) {
			_ = live.admin.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, *metav1.NewDeleteOptions(0))
		}},
		{name: "namespace-deleted", change: ready(corev1.ConditionTrue), during: func(ctx context.Context, pod *corev1.Pod) {
			_ = live.admin.CoreV1().Namespaces().Delete(ctx, pod.Namespace, metav1.DeleteOptions{})
		}},
	} {
		live.shaken(t, c.name, i+1, c.change)
		live.namespace(t, metav1.ObjectMeta{Name: "on-" + c.name})
		pods, err := live.admin.CoreV1().Pods("on-"+c.name).Watch(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			defer pods.Stop()
			if c.during != nil {
				go func() {
					pod := made(pods.ResultChan())
					live.isRead(t, pod)
					c.during(t.Context(), pod)
				}()
			}
			bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
			begin := time.Now()
			_, errs, err := live.within(t, 30*time.Second, user, "collect", c.name, "-o", bundle, "--access=node", "--sample=0", "--node-pod-namespace=on-"+c.name)
			took := time.Since(begin).Round(100 * time.Millisecond)
			if err != nil || strings.Count(string(errs), "\n") != 2 { // one says that a pod is made, or why not, the other what was read
				t.Errorf("%s: %v\n%s", c.name, err, errs)
				return
			}
			gap := missing(t, bundle)["nodes/"+c.name+"/root"]
			t.Logf("%s: %s, %s", c.name, took, gap.Detail)
			if (gap != snapshot.Gap{}) != (c.want != "") || !strings.Contains(gap.Detail, c.want) {
				t.Errorf("%s: %+v", c.name, gap)
			}
		})
	}
	all.Wait()
	live.noLeftover(t)
}

// TestCrowdedNode: a node with 50,000 cgroups takes no longer than --timeout, and the pod's own files are read first.
func TestCrowdedNode(t *testing.T) {
	defer live.noLeftover(t)
	undo, err := live.machine.Crowd(50_000)
	if err != nil {
		t.Fatal(err)
	}
	defer undo()
	user := live.nodeUser(t, "default", roleOf(t, "node.yaml"))
	out, errs, err := live.within(t, 12*time.Second, user, "explain", "pod", "throttled", "-n", live.pods[0].Namespace, "-o", "json", "--sample=0")
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	r := mustJSON[rates](t, out)
	if !slices.ContainsFunc(r.Findings, func(f rated) bool {
		return strings.HasPrefix(f.Code, "cpu-") && strings.Contains(f.Summary, "throttled")
	}) {
		t.Errorf("not said that it is throttled:\n%s", out)
	}
}
