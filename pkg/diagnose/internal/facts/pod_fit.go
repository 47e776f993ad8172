package facts

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/workload/rejection"
)

// Reasons of a pod that never fits a machine type, as opposed to one that does not fit a node now.
const (
	// ExceedsAllocatable: it requests more than the node has left after its daemons.
	ExceedsAllocatable report.Reason = "ExceedsAllocatable"
	// ExceedsNUMANode: no NUMA node has what it needs, even on an empty node.
	ExceedsNUMANode report.Reason = "ExceedsNUMANode"
)

// Unrequested returns the allocatable amount of a resource that no pod on this node requests, in millicores for CPU. A surge replica
// of that size fits on the node during a rollout. It returns false if the amount is unknown, and on Fargate.
func (p *Pod) Unrequested(name corev1.ResourceName) (int64, bool) {
	fit, known := p.FitOn(p.Node.Object)
	if !known || p.OnFargate() {
		return 0, false
	}
	return max(fit.Free(name), 0), true
}

// externalResources are the extended resources that the pod was scheduled with although its node does not advertise them.
// A scheduler extender or a DRA driver provides those.
var externalResources = MemoizePerPod(func(pod *Pod) (out []corev1.ResourceName) {
	if pod.Node.Object == nil {
		return nil
	}
	for name := range podfit.Requests(pod.Object) {
		if _, advertised := pod.Node.Object.Status.Allocatable[name]; !advertised && IsExtendedResource(name) {
			out = append(out, name)
		}
	}
	return out
})

// FitOn returns the scheduler's view of a node without the excluded pods. known is false if its allocatable resources or its pods were not
// read.
func (p *Pod) FitOn(node *corev1.Node, excluded ...*corev1.Pod) (host podfit.Host, known bool) {
	if node == nil {
		return host, false
	}
	if node.Name == p.Node.Name {
		host = ownHost(p.Node)
	} else if other := SchedulerView(p.Snap).Host(node.Name); other != nil {
		host = *other
	}
	if host.Node == nil || host.Unread {
		return podfit.Host{}, false
	}
	host.Unlimited = externalResources(p)
	for _, pod := range excluded {
		host.Remove(pod)
	}
	return host, true
}

var ownHost = MemoizePerNode(func(node *Node) podfit.Host {
	var active []*corev1.Pod
	for i := range node.Pods {
		if IsActivePod(&node.Pods[i]) {
			active = append(active, &node.Pods[i])
		}
	}
	host := podfit.SchedulerHost(node.Object, active)
	host.Unread = node.PodsErr != nil || !reportsCapacity(node.Object)
	return host
})

func reportsCapacity(node *corev1.Node) bool {
	return node != nil && !node.Status.Allocatable.Memory().IsZero() && !node.Status.Allocatable.Cpu().IsZero()
}

// TrialCluster returns a copy of the [SchedulerView] in which to simulate the scheduling of a pod's replacements.
//
// While a kubelet keeps rejecting a workload's pods, its controller keeps creating new ones, which hold requests on the node (see [IsRetry]).
// If the given pod is of such a workload, the copy leaves those pods out, because its fix is meant to stop the rejections. For any other pod
// they stay.
func TrialCluster(pod *Pod) *podfit.Cluster {
	cluster := SchedulerView(pod.Snap).Clone()
	if own := cluster.Host(pod.Node.Name); own != nil && pod.Node.Object != nil {
		*own = ownHost(pod.Node)
	}
	if rejection.BeforeStart(pod.Object) || RetryOf(pod) != nil {
		for _, retry := range retries(pod.Snap) {
			if host := cluster.Host(retry.Spec.NodeName); host != nil {
				host.Remove(retry)
			}
		}
	}
	external := externalResources(pod)
	for i := range cluster.Hosts {
		cluster.Hosts[i].Unlimited = external
	}
	return cluster
}

type schedulerViewKey struct{}

// SchedulerView returns a snapshot's nodes, active pods and volumes. The caller must not change them.
func SchedulerView(s *snapshot.Snapshot) *podfit.Cluster {
	return s.Derived(schedulerViewKey{}, func() *podfit.Cluster { return readSchedulerView(s) })
}

func readSchedulerView(s *snapshot.Snapshot) *podfit.Cluster {
	pods, podsErr := s.Pods()
	podsErr = cmp.Or(podsErr, s.Partial("cluster/pods.json"))
	podsByNode := map[string][]*corev1.Pod{}
	for i := range pods {
		if pod := &pods[i]; IsActivePod(pod) {
			podsByNode[pod.Spec.NodeName] = append(podsByNode[pod.Spec.NodeName], pod)
		}
	}
	record, _ := s.File(podscope.File)
	listed := podscope.Decode(record)
	nodes, nodesErr := s.Nodes()
	hosts := make([]podfit.Host, len(nodes))
	for i := range nodes {
		node := &nodes[i]
		hasAllPods := (podsErr == nil || listed.Has(podscope.OfNode(node.Name))) && s.Partial("nodes/"+node.Name+"/pods.json") == nil
		hosts[i] = podfit.SchedulerHost(node, podsByNode[node.Name])
		hosts[i].Unread = !hasAllPods || !reportsCapacity(node)
	}
	// The filter answers "unknown" for a claim or volume that is missing.
	claims, _ := s.PersistentVolumeClaims()
	volumes, _ := s.PersistentVolumes()
	cluster := podfit.NewCluster(hosts, podfit.NewStorage(claims, volumes))
	cluster.Partial = cmp.Or(podsErr, nodesErr, s.Partial("cluster/nodes.json")) != nil
	cluster.ShareIndex()
	return cluster
}

// HasAllPodsOfNode reports whether the snapshot has every pod of a node.
func HasAllPodsOfNode(s *snapshot.Snapshot, node string) bool {
	if _, err := s.Pods(); err != nil || s.Partial("nodes/"+node+"/pods.json") != nil {
		return false
	}
	record, _ := s.File(podscope.File) // It records the nodes for which a partial pod list is complete.
	return s.Partial("cluster/pods.json") == nil || podscope.Decode(record).Has(podscope.OfNode(node))
}

// HasAllPodsOfReadNode is [HasAllPodsOfNode], and also holds for a node whose files were read without a gap for its pods. Older bundles do
// not record that those pods were listed.
func HasAllPodsOfReadNode(s *snapshot.Snapshot, node string) bool {
	if _, err := s.Pods(); err != nil || s.Partial("nodes/"+node+"/pods.json") != nil {
		return false
	}
	return HasAllPodsOfNode(s, node) || slices.Contains(s.ReadNodes(), node)
}

// HasAllPods is [HasAllPodsOfReadNode] for a node's facts.
func HasAllPods(n *Node) bool { return n.PodsErr == nil && HasAllPodsOfReadNode(n.Snap, n.Name) }
