package rollout

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
)

// MaxNodeGroupPairs bounds the work of matching, which compares each node with each node group.
const MaxNodeGroupPairs = 1 << 22

// hasGroupFor reports whether a node group is below its maximum, and its nodes do not exclude a pod by their labels or taints.
func (g Growth) hasGroupFor(pod *corev1.Pod) bool {
	return slices.ContainsFunc(g.Groups, func(group autoscaler.Group) bool {
		if group.Max > 0 && group.Size() >= group.Max {
			return false
		}
		nodes := g.nodesByGroup()[group.Name]
		return len(nodes) == 0 || slices.ContainsFunc(nodes, func(node *corev1.Node) bool { return podfit.IsNodeEligible(pod, node) })
	})
}

type nodesByGroupKey struct{ groups *autoscaler.Group }

// nodesByGroup returns the models of new nodes, from the nodes whose provider ID, labels or name show their group. It needs a group.
func (g Growth) nodesByGroup() map[string][]*corev1.Node {
	if g.Snap == nil {
		return nil
	}
	all, _ := g.Snap.Nodes()
	if len(all)*len(g.Groups) > MaxNodeGroupPairs {
		return nil
	}
	return g.Snap.Derived(nodesByGroupKey{&g.Groups[0]}, func() any {
		var nodes []*corev1.Node
		for i := range all {
			if all[i].Labels[karpenter.NodePoolLabel] == "" {
				nodes = append(nodes, &all[i])
			}
		}
		ties := autoscaler.Match(nodes, g.Groups, false).Ties
		byGroup := map[string][]*corev1.Node{}
		for _, node := range nodes {
			if matched := ties[node.Name].Groups; len(matched) == 1 {
				name := g.Groups[matched[0]].Name
				byGroup[name] = append(byGroup[name], NewNodeLike(node))
			}
		}
		return byGroup
	}).(map[string][]*corev1.Node)
}

// NewNodeLike returns a node with the labels and the lasting taints of another.
func NewNodeLike(node *corev1.Node) *corev1.Node {
	taints := slices.DeleteFunc(slices.Clone(node.Spec.Taints), IsLifecycleTaint)
	return &corev1.Node{ObjectMeta: node.ObjectMeta, Spec: corev1.NodeSpec{Taints: taints}}
}

// IsLifecycleTaint reports whether a taint describes the state of a node, and so is not inherited by a new node of its pool.
func IsLifecycleTaint(taint corev1.Taint) bool {
	return taint.Key == autoscaler.ToBeDeletedTaint || strings.HasPrefix(taint.Key, "node.kubernetes.io/") || strings.HasPrefix(taint.Key, "karpenter.sh/")
}
