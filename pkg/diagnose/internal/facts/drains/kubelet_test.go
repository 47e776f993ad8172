package drains_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// The only destination has 8 CPUs in two NUMA nodes, and admits a pod only within one of them.
func TestKubeletOfTheDestination(t *testing.T) {
	for cpus, want := range map[string]string{"2": "web interrupted NoReadyPod", "6": "web pending KubeletRejects"} {
		b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-7", nil)(t)
		b.Files["cluster/poddisruptionbudgets.json"] = `{"apiVersion": "v1", "kind": "List", "items": []}`
		drained := *b.Object().DeepCopy()
		drained.Name = "a"
		b.Nodes = append(b.Nodes, drained)
		pinned := bundletest.GuaranteedPod("web", 0, cpus)
		pinned.Spec.NodeName = drained.Name
		pinned.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web", Controller: new(true)}}
		pinned.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		b.Pods = []corev1.Pod{pinned}
		if got := summaryOf(drains.Of(b.Open()).Simulate(drains.Request{Nodes: []string{"a"}})); got != want {
			t.Errorf("%s CPUs: got %s, want %s", cpus, got, want)
		}
	}
}
