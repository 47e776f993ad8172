package fix

import (
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/platform"
)

// autopilotMemory is the most memory that a pod of Autopilot's general-purpose class can request.
const autopilotMemory = 110 << 30

// MaxNodeMemoryFor returns the most memory that a node can offer a replacement of the pod, and the name of that node or its provisioner.
// It returns 0 if no bound is known. If nodes are provisioned to fit the requests, the pod's current node is not the bound.
func MaxNodeMemoryFor(pod *facts.Pod) (bytes int64, limitedBy string) {
	switch {
	case pod.Node.Object == nil || pod.OnFargate():
		return 0, ""
	case onAutopilot(pod):
		return autopilotMemory, "an Autopilot pod"
	}
	currentNode := pod.Node.Object.Status.Allocatable.Memory().Value()
	pool := nodePoolOf(pod)
	if !growsOnDemand(pod, pool) {
		return currentNode, pod.Node.Name
	}
	if largest := maxNodeMemory(pod, pool); largest > 0 {
		return max(largest, currentNode), "the largest node of NodePool " + pool.Name
	}
	return 0, ""
}

func onAutopilot(pod *facts.Pod) bool { return platform.Of(pod.Node.Object).Name == platform.Autopilot }

// sizedByRequests reports whether the platform gives a pod no more than it requests. Autopilot does so in clusters without bursting.
func sizedByRequests(pod *facts.Pod) bool { return pod.OnFargate() || onAutopilot(pod) }

// growsOnDemand reports whether the pod's node belongs to a NodePool that launches nodes for pending pods. pool may be nil.
func growsOnDemand(pod *facts.Pod, pool *karpenter.NodePool) bool {
	return pod.Node.Object.Labels[karpenter.NodePoolLabel] != "" && (pool == nil || !pool.IsStatic())
}

type nodePoolsKey struct{}

// nodePoolOf returns the Karpenter NodePool of the pod's node, or nil if there is none or it was not read.
func nodePoolOf(pod *facts.Pod) *karpenter.NodePool {
	name := pod.Node.Object.Labels[karpenter.NodePoolLabel]
	if name == "" || pod.Snap == nil {
		return nil
	}
	// A pool that cannot be decoded counts as not read.
	pools := pod.Snap.Derived(nodePoolsKey{}, func() any {
		data, _ := pod.Snap.CustomList("nodepools.karpenter.sh")
		decoded, _ := karpenter.DecodeNodePools(data)
		return decoded
	}).([]karpenter.NodePool)
	if i := slices.IndexFunc(pools, func(p karpenter.NodePool) bool { return p.Name == name }); i >= 0 {
		return &pools[i]
	}
	return nil
}

// memoryLabels hold an instance's memory in MiB.
var memoryLabels = []string{"karpenter.k8s.aws/instance-memory", "eks.amazonaws.com/instance-memory", "karpenter.azure.com/sku-memory"}

// maxNodeMemory estimates the allocatable memory, in bytes, of the largest node that a NodePool's requirements and limits allow.
// It returns 0 if they set no known bound.
func maxNodeMemory(pod *facts.Pod, pool *karpenter.NodePool) int64 {
	if pool == nil {
		return 0
	}
	// A larger instance is taken to reserve the same share of its memory as the present one.
	status := pod.Node.Object.Status
	usable := 1.0
	if capacity := status.Capacity.Memory().AsApproximateFloat64(); capacity > 0 {
		usable = min(status.Allocatable.Memory().AsApproximateFloat64()/capacity, 1)
	}
	bounds := []int64{int64(pool.Spec.Limits.Memory().AsApproximateFloat64() * usable)}
	for _, r := range pool.Spec.Template.Spec.Requirements {
		boundsAbove := slices.Contains([]corev1.NodeSelectorOperator{corev1.NodeSelectorOpIn, corev1.NodeSelectorOpLt, "Lte"}, r.Operator)
		if slices.Contains(memoryLabels, r.Key) && boundsAbove {
			bounds = append(bounds, int64(float64(largestNumber(r.Values)<<20)*usable))
		} else if r.Key == corev1.LabelInstanceTypeStable && r.Operator == corev1.NodeSelectorOpIn {
			bounds = append(bounds, maxMemoryOfInstanceTypes(pod, r.Values))
		}
	}
	bounds = slices.DeleteFunc(bounds, func(bytes int64) bool { return bytes <= 0 })
	if len(bounds) == 0 {
		return 0
	}
	return slices.Min(bounds)
}

// largestNumber returns the largest of the values that parse as integers, or 0 if none is positive.
func largestNumber(values []string) (largest int64) {
	for _, value := range values {
		if n, err := strconv.ParseInt(value, 10, 32); err == nil {
			largest = max(largest, n)
		}
	}
	return largest
}

// maxMemoryOfInstanceTypes returns the largest allocatable memory among the instance types, or 0 unless a node of each type was read.
func maxMemoryOfInstanceTypes(pod *facts.Pod, types []string) (largest int64) {
	nodes, _ := pod.Snap.Nodes()
	for _, name := range types {
		i := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Labels[corev1.LabelInstanceTypeStable] == name })
		if i < 0 {
			return 0
		}
		largest = max(largest, nodes[i].Status.Allocatable.Memory().Value())
	}
	return largest
}
