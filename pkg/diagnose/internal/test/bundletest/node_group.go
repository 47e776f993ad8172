package bundletest

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// NodeGroup is a cluster with Cluster Autoscaler 1.36 and its node group "workers", which has the nodes n1 and n2 of 4 CPUs each.
type NodeGroup struct {
	At      time.Time
	MinSize int
	// Flags are those of Cluster Autoscaler.
	Flags []string
	Nodes []corev1.Node
	Pods  []corev1.Pod
}

// NewNodeGroup returns a group without pods that may scale down by one node.
func NewNodeGroup() *NodeGroup {
	g := &NodeGroup{At: time.Date(2026, time.July, 14, 9, 0, 0, 0, time.UTC), MinSize: 1}
	created := metav1.NewTime(g.At.Add(-time.Hour))
	for _, name := range []string{"n1", "n2"} {
		size := Amounts("cpu", "4", "memory", "16Gi", "pods", "110")
		g.Nodes = append(g.Nodes, corev1.Node{
			APIVersion: "v1", Kind: "Node",
			Name: name, CreationTimestamp: created, Labels: map[string]string{corev1.LabelHostname: name},
			Spec: corev1.NodeSpec{ProviderID: "azure:///scaleSets/workers/machines/" + name},
			Status: corev1.NodeStatus{Capacity: size, Allocatable: size,
				Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastTransitionTime: created}}},
		})
	}
	return g
}

// AddPod adds a running replica of a ReplicaSet to a node. The result is valid until the next call.
func (g *NodeGroup) AddPod(node, cpu string) *corev1.Pod {
	g.Pods = append(g.Pods, g.runningPod(fmt.Sprintf("web-%d", len(g.Pods)), node, cpu))
	return &g.Pods[len(g.Pods)-1]
}

func (g *NodeGroup) runningPod(name, node, cpu string) corev1.Pod {
	created := metav1.NewTime(g.At.Add(-10 * time.Minute))
	return corev1.Pod{
		APIVersion: "v1", Kind: "Pod",
		Namespace: "shop", Name: name, CreationTimestamp: created,
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web", Controller: new(true)}},
		Spec:            corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "app", Image: "app", Resources: corev1.ResourceRequirements{Requests: Amounts("cpu", cpu)}}}},
		Status:          corev1.PodStatus{Phase: corev1.PodRunning, StartTime: &created, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
}

// Open returns the snapshot of the cluster.
func (g *NodeGroup) Open(t testing.TB) *snapshot.Snapshot {
	t.Helper()
	controller := g.runningPod("cluster-autoscaler-0", "control-plane", "100m")
	controller.Namespace = "kube-system"
	controller.Labels = map[string]string{"app": "cluster-autoscaler"}
	controller.Spec.Containers = []corev1.Container{{Name: "cluster-autoscaler", Image: "example/cluster-autoscaler:v1.36.1", Command: append([]string{"./cluster-autoscaler"}, g.Flags...)}}

	const status = `time: %q
autoscalerStatus: Running
clusterWide:
  health: {status: Healthy, nodeCounts: {registered: {total: %[2]d, ready: %[2]d}}}
nodeGroups:
- name: workers
  health: {status: Healthy, nodeCounts: {registered: {total: %[2]d}}, cloudProviderTarget: %[2]d, minSize: %[3]d, maxSize: 9}
`
	now := g.At.Format(time.RFC3339)
	files := fstest.MapFS{
		"bundle.json":                            {Data: fmt.Appendf(nil, `{"formatVersion":1,"capturedAt":%q,"tool":"test","server":"v1.36.1"}`, now)},
		"cluster/cluster-autoscaler-status.yaml": {Data: fmt.Appendf(nil, status, now, len(g.Nodes), g.MinSize)},
	}
	lists := map[string]any{"nodes": g.Nodes, "pods": append([]corev1.Pod{controller}, g.Pods...)}
	for _, resource := range []string{"events", "poddisruptionbudgets", "daemonsets", "deployments", "persistentvolumes", "persistentvolumeclaims", "nodepools.karpenter.sh", "nodeclaims.karpenter.sh"} {
		lists[resource] = []any{}
	}
	for resource, items := range lists {
		data, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
		if err != nil {
			t.Fatal(err)
		}
		files["cluster/"+resource+".json"] = &fstest.MapFile{Data: data}
	}
	s, err := snapshot.FromFS(files)
	if err != nil {
		t.Fatal(err)
	}
	return s
}
