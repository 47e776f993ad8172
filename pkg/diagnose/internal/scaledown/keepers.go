package scaledown

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podresource "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxKeepers is the largest number of workloads that a report names as the reason why a node is not removed.
const maxKeepers = 3

// Keeper is a workload that keeps a node in use: its pods would have to move before the node can be removed.
type Keeper struct {
	Name string
	Pods []*corev1.Pod
	// Constraint describes what ties the workload to the node, such as a GPU, a taint or a preference. It is empty if only capacity does.
	Constraint string
}

func (k Keeper) String() string {
	if k.Constraint == "" {
		return check.Truncate(k.Name, 120)
	}
	return fmt.Sprintf("%s (%s)", check.Truncate(k.Name, 120), k.Constraint)
}

// WorkloadsKeepingNode returns the workloads whose pods would have to move off the node, sorted by name. It returns nil if there are more
// than maxKeepers, or the pods are not known.
func WorkloadsKeepingNode(n *Node, v report.NodeVerdict) (out []Keeper) {
	if n.OwnPodsErr() != nil {
		return nil
	}
	byName := map[string][]*corev1.Pod{}
	for _, pod := range n.State.Pods {
		if !disruption.IsReschedulable(pod) {
			continue
		}
		name := OwnerName(pod)
		byName[name] = append(byName[name], pod)
		if len(byName) > maxKeepers {
			return nil
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		k := Keeper{Name: name, Pods: byName[name], Constraint: DeviceRequestText(byName[name][0])}
		stuck := slices.ContainsFunc(k.Pods, func(pod *corev1.Pod) bool { return PodName(pod) == v.NeededBy })
		// The verdict's constraint applies only to the workload of the pod that cannot move.
		if k.Constraint == "" && stuck && !n.lacksOnlyCapacity() {
			k.Constraint = v.Constraint
		}
		out = append(out, k)
	}
	return out
}

// lacksOnlyCapacity reports whether no scheduling constraint ties a pod to the node: the other nodes lack at most free resources, or
// their consolidateAfter has not elapsed.
func (n *Node) lacksOnlyCapacity() bool {
	var need *placement.Need
	switch {
	case n.verdict != nil:
		need = n.verdict.Need
	case n.groupVerdict != nil:
		need = n.groupVerdict.Need
	}
	return need == nil || need.Constraint.Kind == placement.ByResources || need.Constraint.Kind == placement.ByConsolidateAfter
}

// DeviceRequestText describes the pod's first request of an extended resource, such as "requests nvidia.com/gpu: 1", or returns "".
func DeviceRequestText(pod *corev1.Pod) string {
	requests := podresource.PodRequests(pod, podresource.PodResourcesOptions{})
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		if q := requests[name]; facts.IsExtendedResource(name) && q.Sign() > 0 {
			return "requests " + check.Truncate(string(name), 60) + ": " + q.String()
		}
	}
	return ""
}

// IsRemovedWhenEmpty reports whether Karpenter or Cluster Autoscaler would remove the node once it has no pods left to reschedule.
func IsRemovedWhenEmpty(n *Node) bool {
	if membership := n.Considered(); membership != nil {
		return autoscalerRemovesWhenEmpty(n, membership)
	}
	name, _ := n.State.NodePool()
	pool := n.cluster.Karpenter.Pools[name]
	if pool == nil || pool.IsStatic() || !pool.Disruption().ConsolidateAfter.Set {
		return false
	}
	_, allowed := NextAllowedDisruption(pool, karpenter.Empty, 1, n.cluster.At)
	return allowed > 0 && n.State.Node != nil && n.State.Node.Annotations[karpenter.DoNotDisruptAnnotation] != "true"
}

// autoscalerRemovesWhenEmpty reports whether Cluster Autoscaler would remove the node without its reschedulable pods: its group is known,
// only utilization keeps it, and the remaining pods, such as those of DaemonSets, stay below the threshold.
func autoscalerRemovesWhenEmpty(n *Node, membership *Membership) bool {
	v := membership.Verdict()
	onlyUtilizationBlocks := !slices.ContainsFunc(v.Bars, func(why placement.Why) bool { return why != placement.NotUnderutilized })
	if !onlyUtilizationBlocks || membership.Group == nil {
		return false
	}
	emptyUtilization, err := autoscaler.UtilizationOf(n.State.Node, slices.DeleteFunc(slices.Clone(n.State.Pods), disruption.IsReschedulable), membership.Settings, n.cluster.At)
	return err == nil && !emptyUtilization.Stays()
}

// IsUserScalable reports whether the pod belongs to a Deployment or StatefulSet that is neither in kube-system nor a cluster add-on.
func IsUserScalable(c *Cluster, pod *corev1.Pod) bool {
	w, _ := c.workloadOf(pod)
	scalable := w.Kind == workload.Deployment.Kind || w.Kind == workload.StatefulSet.Kind
	return scalable && pod.Namespace != metav1.NamespaceSystem && !IsAddon(c, w.Object)
}
