package scaledown

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// Scope tells which pods run, or could run, in some pools. It compares only labels and taints, and ignores free room.
type Scope struct {
	members map[string]bool
	// nodes have only their lasting taints.
	nodes     []*corev1.Node
	templates []*karpenter.NodePool
	// emptyGroup is set if a node group has no node that shows its labels. It then takes the pods that select no other node of cluster.
	emptyGroup bool
	cluster    *Cluster
}

// ScopeOf returns the scope of NodePools or node groups, by the names that [PoolOf] gives them.
func ScopeOf(c *Cluster, pools ...string) Scope {
	scope := Scope{members: map[string]bool{}, cluster: c}
	for _, node := range c.Nodes {
		if node.Node == nil || !slices.Contains(pools, PoolOf(c, node.Name())) {
			continue
		}
		scope.members[node.Node.Name] = true
		scope.nodes = append(scope.nodes, supply.NewNodeLike(node.Node))
	}
	for _, name := range pools {
		if pool := c.Karpenter.Pools[name]; pool != nil {
			scope.templates = append(scope.templates, pool)
		}
	}
	scope.emptyGroup = len(scope.nodes)+len(scope.templates) == 0
	return scope
}

// MayRun reports whether a pod runs in the pools, or its selectors and tolerations allow that.
func (s Scope) MayRun(pod *corev1.Pod) bool {
	if s.emptyGroup {
		hasSelector := !podfit.MatchesNodeAffinity(pod, &corev1.Node{Labels: map[string]string{corev1.LabelOSStable: "linux"}})
		return !hasSelector || !HasPlaceFor(s.cluster, pod)
	}
	return s.members[pod.Spec.NodeName] ||
		slices.ContainsFunc(s.templates, func(pool *karpenter.NodePool) bool { return supply.FitOf(s.cluster.Snap, pool, pod).IsEligible() }) ||
		slices.ContainsFunc(s.nodes, func(node *corev1.Node) bool { return podfit.IsNodeEligible(pod, node) })
}

// HasPlaceFor reports whether a pod selects any node or NodePool.
func HasPlaceFor(c *Cluster, pod *corev1.Pod) bool {
	for _, pool := range c.Karpenter.Pools {
		if supply.FitOf(c.Snap, pool, pod).IsEligible() {
			return true
		}
	}
	return slices.ContainsFunc(c.Nodes, func(node *disruption.Node) bool {
		return node.Node != nil && podfit.MatchesNodeAffinity(pod, node.Node)
	})
}
