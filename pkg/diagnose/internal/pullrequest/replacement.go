package pullrequest

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// countStrandedNodes counts the drifted nodes of a NodePool with a pod that the change excludes from that pool, and that no other pool or
// remaining node takes. Unlike the forecast, it needs no prices, and includes the nodes that had drifted before.
func (a *assessment) countStrandedNodes(name string) (count int) {
	old := a.before.Cluster.Pools[name]
	if old == nil {
		return 0
	}
	var remaining *podfit.Cluster
	hasOtherNode := func(pod *corev1.Pod) bool {
		if remaining == nil {
			leaves := func(node *disruption.Node) bool { return node.MarkedForDeletion() || isDrifted(node) }
			remaining = clusterOf(&a.after, slices.DeleteFunc(slices.Clone(a.after.Cluster.Nodes), leaves))
		}
		best := remaining.FilterFor(pod).Best()
		return best.Host != nil && len(best.Misfits) == 0
	}
	byWorkload := map[string]bool{}
	isStranded := func(pod *corev1.Pod) bool {
		if !disruption.IsReschedulable(pod) {
			return false
		}
		workload := scaledown.WorkloadKey(pod)
		if _, isKnown := byWorkload[workload]; !isKnown {
			byWorkload[workload] = a.mayReplace(old, pod) && !a.anyPoolMayReplace(name, pod) && !hasOtherNode(pod)
		}
		return byWorkload[workload]
	}
	for _, node := range a.after.Cluster.Nodes {
		if pool, _ := node.NodePool(); pool == name && isDrifted(node) && !node.MarkedForDeletion() && slices.ContainsFunc(node.Pods, isStranded) {
			count++
		}
	}
	return count
}

func isDrifted(node *disruption.Node) bool {
	return node.NodeClaim != nil && node.NodeClaim.IsTrue(karpenter.ConditionDrifted)
}

// mayReplace reports whether a NodePool's template allows a node for a pod. The forecast judges the limits.
func (a *assessment) mayReplace(pool *karpenter.NodePool, pod *corev1.Pod) bool {
	return supply.FitOf(a.Cluster.Snap, pool, pod).Without(supply.PoolNotReady, supply.PoolStatic, supply.PoolLimit, supply.PodIgnored).OK()
}

func (a *assessment) anyPoolMayReplace(own string, pod *corev1.Pod) bool {
	for name, pool := range a.after.Cluster.Pools {
		launches := name == own || (!pool.IsStatic() && !a.staysNotReady(name))
		if launches && a.mayReplace(pool, pod) {
			return true
		}
	}
	return false
}

// staysNotReady reports whether a NodePool is not Ready, and the change neither adds its NodeClass nor chooses another.
func (a *assessment) staysNotReady(name string) bool {
	pool := a.after.Cluster.Pools[name]
	class := pool.Spec.Template.Spec.NodeClassRef
	old := a.before.Cluster.Pools[name]
	keepsClass := old != nil && old.Spec.Template.Spec.NodeClassRef == class
	return keepsClass && !placement.PoolReady(pool) && !a.addsObject(class.Kind, class.Name)
}
