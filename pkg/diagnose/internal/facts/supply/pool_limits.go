package supply

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// nodesResource is the name under which spec.limits counts nodes.
const nodesResource corev1.ResourceName = "nodes"

// UsedByPool returns how much of a resource the NodePool uses according to its status, and whether the status has that value.
func UsedByPool(pool *karpenter.NodePool, name corev1.ResourceName) (resource.Quantity, bool) {
	if used, ok := pool.Status.Resources[name]; ok {
		return used.DeepCopy(), true
	}
	if name == nodesResource && pool.Status.Nodes != nil {
		return *resource.NewQuantity(*pool.Status.Nodes, resource.DecimalSI), true
	}
	return resource.Quantity{}, false
}

// hasRoomFor reports whether a pool's limits leave room for one more node that has at least these amounts.
func hasRoomFor(pool *karpenter.NodePool, added corev1.ResourceList) bool {
	return len(limitsExceededBy(pool, added)) == 0
}

// limitsExceededBy returns the limits that leave no room for one more node with at least these amounts, sorted.
func limitsExceededBy(pool *karpenter.NodePool, added corev1.ResourceList) []corev1.ResourceName {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(pool.Spec.Limits)), func(name corev1.ResourceName) bool {
		used, _ := UsedByPool(pool, name)
		left := amountOf(pool.Spec.Limits, name) - used.AsApproximateFloat64()
		everyNodeCounts := name == corev1.ResourceCPU || name == corev1.ResourceMemory || name == nodesResource
		return amountOf(added, name) <= left && (!everyNodeCounts || left > 0)
	})
}

// HasZeroLimit reports whether one of some limits is 0, which is how a NodePool is turned off.
func HasZeroLimit[Name ~string](pool *karpenter.NodePool, names []Name) bool {
	return slices.ContainsFunc(names, func(name Name) bool { return amountOf(pool.Spec.Limits, corev1.ResourceName(name)) == 0 })
}

// CapacityOf returns what a node counts against the limits of a NodePool.
func CapacityOf(node *corev1.Node) corev1.ResourceList {
	capacity := facts.MergeResourceLists(node.Status.Allocatable, node.Status.Capacity)
	capacity[nodesResource] = *resource.NewQuantity(1, resource.DecimalSI)
	return capacity
}

// SmallestModelsFor returns the new nodes of a pool with the fewest CPUs that would hold a pod beside the DaemonSet pods that are known.
// The one with the least memory is first.
func SmallestModelsFor(s *snapshot.Snapshot, pool string, pod *corev1.Pod) (models []podfit.Host) {
	for _, model := range emptyNodesOf(s, pool) {
		if len(models) > 0 && !model.Node.Status.Capacity.Cpu().Equal(*models[0].Node.Status.Capacity.Cpu()) {
			break
		}
		model.Unread = false // otherwise any number of pods would fit, whatever the node's size
		if len(model.CheckAlone(pod).Misfits) == 0 {
			models = append(models, model)
		}
	}
	return models
}

type emptyNodesKey struct{ pool string }

// emptyNodesOf returns a new node of the pool for each instance type, capacity type and zone, the smallest first.
func emptyNodesOf(s *snapshot.Snapshot, pool string) []podfit.Host {
	return s.Derived(emptyNodesKey{pool}, func() []podfit.Host {
		var models []podfit.Host
		seen := map[string]bool{}
		for _, host := range facts.SchedulerView(s).Hosts {
			node := host.Node
			if node.Labels[karpenter.NodePoolLabel] != pool || node.Status.Capacity.Cpu().IsZero() {
				continue
			}
			kind := fmt.Sprintln(node.Labels[corev1.LabelInstanceTypeStable], node.Labels[karpenter.CapacityTypeLabel], node.Labels[corev1.LabelTopologyZone])
			if !seen[kind] {
				seen[kind] = true
				models = append(models, NewHostLike(s, &host, modelName))
			}
		}
		slices.SortStableFunc(models, func(left, right podfit.Host) int {
			return cmp.Or(left.Node.Status.Capacity.Cpu().Cmp(*right.Node.Status.Capacity.Cpu()),
				left.Node.Status.Capacity.Memory().Cmp(*right.Node.Status.Capacity.Memory()))
		})
		return models
	})
}
