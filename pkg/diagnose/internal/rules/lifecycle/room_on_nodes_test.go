package lifecycle

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// A node of 8 CPUs, of which 7 are for pods, and another pod that has 2 of them.
func TestRoomOnNodes(t *testing.T) {
	asks := func(name corev1.ResourceName, amount string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Pod().Spec.Containers[0].Resources.Requests[name] = resource.MustParse(amount)
		}
	}
	for _, c := range []struct {
		name, message string
		edit          func(*bundletest.Bundle)
		want          string // a part of the figures and remedies, "" for none
	}{
		{"larger than any node", "0/1 nodes are available: 1 Insufficient cpu", asks("cpu", "8"), "requests 8; the largest node has 7 for pods"},
		{"by the words of an old scheduler", "No nodes are available that match all of the predicates: Insufficient cpu (1), PodToleratesNodeTaints (1)", asks("cpu", "8"), "requests 8; the largest node has 7 for pods"},
		{"larger than what is free", "0/1 nodes are available: 1 Insufficient cpu", asks("cpu", "6"), "requests 6; at most 5 is free, on n1"},
		{"a resize that waits", "0/1 nodes are available: 1 Insufficient cpu", func(b *bundletest.Bundle) {
			asks("cpu", "6")(b)
			b.Pods[1].Status.Conditions = append(b.Pods[1].Status.Conditions, corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: corev1.PodReasonDeferred})
		}, "resize of kube-system/b to 2 is pending"},
		{"huge pages that no node tells of", "0/1 nodes are available: 1 Insufficient hugepages-2Mi", asks("hugepages-2Mi", "1Gi"), "needs a drain"},
		{"a request by the namespace's default", "0/1 nodes are available: 1 Insufficient cpu", func(b *bundletest.Bundle) {
			asks("cpu", "6")(b)
			b.Pod().Annotations = map[string]string{"kubernetes.io/limit-ranger": "LimitRanger plugin set: cpu, memory request for container app"}
		}, "describe limitranges"},
		{"it would fit by now", "0/1 nodes are available: 1 Insufficient cpu", asks("cpu", "5"), "n1 has enough free capacity"},
		{"it would fit by now, but for a volume", "0/1 nodes are available: 1 Insufficient cpu, 1 node(s) had volume node affinity conflict", asks("cpu", "5"), ""},
		{"it would fit by now, but for a host port", "0/1 nodes are available: 1 Insufficient cpu", func(b *bundletest.Bundle) {
			for i := range b.Pods {
				b.Pods[i].Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: 443}}
			}
		}, ""},
		{"a device that no node has", "0/1 nodes are available: 1 Insufficient nvidia.com/gpu", asks("nvidia.com/gpu", "1"), "no eligible node has any"},
		{"a device that is not healthy", "0/1 nodes are available: 1 Insufficient nvidia.com/gpu", func(b *bundletest.Bundle) {
			asks("nvidia.com/gpu", "1")(b)
			b.Object().Status.Capacity["nvidia.com/gpu"] = resource.MustParse("4")
		}, "n1 has 4, and 0 can be used"},
		{"a device plugin that offers nothing", "0/1 nodes are available: 1 Insufficient nvidia.com/gpu.", func(b *bundletest.Bundle) {
			asks("nvidia.com/gpu", "1")(b)
			b.Pods[1].Name = "nvidia-device-plugin-x"
		}, "n1 offers none, though a device plugin runs there"},
		{"no place for a pod", "0/1 nodes are available: 1 Too many pods", func(b *bundletest.Bundle) {
			b.Object().Status.Allocatable[corev1.ResourcePods] = resource.MustParse("1")
		}, "n1 has 1 of 1"},
		{"the node is short of disk", "0/1 nodes are available: 1 node(s) had untolerated taint {node.kubernetes.io/disk-pressure: }", func(b *bundletest.Bundle) {
			b.Object().Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeDiskPressure, Effect: corev1.TaintEffectNoSchedule}}
		}, "n1 has DiskPressure"},
		{"a node that it does not select", "0/1 nodes are available: 1 Insufficient cpu", func(b *bundletest.Bundle) {
			asks("cpu", "8")(b)
			b.Pod().Spec.NodeSelector = map[string]string{"disk": "ssd"}
		}, ""},
		{"pods of one namespace only", "0/1 nodes are available: 1 Insufficient cpu", func(b *bundletest.Bundle) {
			asks("cpu", "8")(b)
			b.Pods[1].Namespace = "ns"
		}, "requests 8; the largest node has 7 for pods"},
		{"pods and nodes in part", "0/3 nodes are available: 3 Insufficient cpu", func(b *bundletest.Bundle) {
			asks("cpu", "8")(b)
			b.Pods[1].Namespace = "ns"
		}, ""},
		{"pods of one namespace only, and what others take not known", "0/1 nodes are available: 1 Insufficient cpu", func(b *bundletest.Bundle) {
			asks("cpu", "6")(b)
			b.Pods[1].Namespace = "ns"
		}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			waiting := bundletest.GuaranteedPod("a", 5, "1")
			waiting.Spec.NodeName = ""
			waiting.Status = corev1.PodStatus{Phase: corev1.PodPending}
			other := bundletest.GuaranteedPod("b", 1, "2")
			other.Namespace = "kube-system"
			b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-7", nil, waiting, other)(t)
			b.Object().Status.Allocatable[corev1.ResourcePods] = resource.MustParse("110")
			c.edit(b)
			n := facts.NewNode(b.Open(), "", time.Time{})
			got := explainCapacity(facts.NewPod(n, b.Pod()), c.message)
			figures := got.figures
			because := got.because
			remedies := check.Finding{Remedies: got.remedies}.Output().Remedies
			said, _ := json.Marshal([]any{figures, remedies})
			if (c.want == "" && len(figures)+len(remedies) > 0) || !strings.Contains(string(said), c.want) {
				t.Errorf("%s, want %q", said, c.want)
			}
			if len(figures) > 0 && len(because) == 0 {
				t.Error("figures without a source")
			}
		})
	}
}
