package scaledown

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Shortfall describes a Pending pod that fits a NodeClaim's estimated allocatable, but not the real allocatable of its Node. Karpenter then
// launches one node after another for the pod.
type Shortfall struct {
	Pod      *corev1.Pod
	Resource corev1.ResourceName
	node     *disruption.Node
	// estimated is the NodeClaim's allocatable, and actual is the Node's. daemons is what the DaemonSet and static pods request.
	estimated, actual, daemons, request resource.Quantity
}

// ShortfallOf finds the newest node of a NodePool whose NodeClaim has room for the pod while its Node does not, and returns the mismatch.
// It returns nil if there is no such node.
func ShortfallOf(nodes []*disruption.Node, pool string, pod *corev1.Pod) (newest *Shortfall) {
	for _, n := range nodes {
		if name, _ := n.NodePool(); name != pool || n.Node == nil || n.NodeClaim == nil {
			continue
		}
		s := shortfallOn(n, pod)
		if s != nil && (newest == nil || newest.node.Node.CreationTimestamp.Before(&n.Node.CreationTimestamp)) {
			newest = s
		}
	}
	return newest
}

// ShortfallOfClaim is like [ShortfallOf], but reads the nodes from the snapshot and derives the NodePool from the name of the NodeClaim
// that Karpenter nominated for the pod.
func ShortfallOfClaim(s *snapshot.Snapshot, claim string, pod *corev1.Pod) *Shortfall {
	claims, _ := DecodeCustomList(s, "nodeclaims.karpenter.sh", karpenter.DecodeNodeClaims)
	if len(claims) == 0 {
		return nil
	}
	nodes, _ := s.Nodes()
	pods, _ := s.Pods()
	joined, _ := disruption.Join(nodes, claims, pods)
	const suffix = len("-abcde") // a NodeClaim is named after its NodePool, with a random suffix
	return ShortfallOf(joined, claim[:max(0, len(claim)-suffix)], pod)
}

// shortfallOn returns the shortfall of the first resource for which the pod fits the NodeClaim's allocatable but not the Node's, or nil.
func shortfallOn(n *disruption.Node, pod *corev1.Pod) *Shortfall {
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage} {
		s := &Shortfall{Pod: pod, Resource: name, node: n, estimated: n.NodeClaim.Status.Allocatable[name], actual: n.Node.Status.Allocatable[name], request: podRequest(pod, name)}
		if s.request.Sign() <= 0 || s.actual.Sign() <= 0 || s.estimated.Cmp(s.actual) <= 0 {
			continue
		}
		// Karpenter knows the requests of DaemonSets, but not those of static pods.
		knownToKarpenter := s.request.DeepCopy()
		for _, other := range n.Pods {
			if !facts.IsActivePod(other) {
				continue
			}
			if disruption.IsDaemonSetPod(other) {
				s.daemons.Add(podRequest(other, name))
				knownToKarpenter.Add(podRequest(other, name))
			} else if disruption.IsStaticPod(other) {
				s.daemons.Add(podRequest(other, name))
			}
		}
		fitsNodeClaim := knownToKarpenter.Cmp(s.estimated) <= 0
		if fitsNodeClaim && s.request.MilliValue() > s.availableMilli() {
			return s
		}
	}
	return nil
}

// availableMilli returns the Node's allocatable minus the requests of DaemonSet and static pods, in milli-units.
func (s *Shortfall) availableMilli() int64 { return s.actual.MilliValue() - s.daemons.MilliValue() }

func (s *Shortfall) formatQuantity(q resource.Quantity) string {
	return FormatMilliRounded(s.Resource, q.MilliValue())
}

// Text describes how much the pod and the DaemonSets request, and the allocatable of the NodeClaim and of the Node.
func (s *Shortfall) Text() string {
	return fmt.Sprintf("With the DaemonSets it needs %s %s. A NodeClaim has %s allocatable, but its Node only %s.",
		FormatMilliRounded(s.Resource, s.request.MilliValue()+s.daemons.MilliValue()), s.Resource, s.formatQuantity(s.estimated), s.formatQuantity(s.actual))
}

// Evidence returns the pod's request and the allocatable of the NodeClaim and of the Node.
func (s *Shortfall) Evidence() []report.Evidence {
	field := "status.allocatable." + string(s.Resource)
	return []report.Evidence{
		PodFieldEvidence(s.Pod, "spec.containers[].resources.requests."+string(s.Resource), s.request.String(), "the DaemonSet pods request another "+s.formatQuantity(s.daemons)),
		{Source: "api:nodeclaims.karpenter.sh/" + s.node.NodeClaim.Name, Field: field, Value: s.estimated.String(), Means: "Karpenter's estimate, by which it launches a node for the pod"},
		{Source: "api:nodes/" + s.node.Node.Name, Field: field, Value: s.actual.String(), Means: "what the kubelet reports, by which the scheduler rejects the pod"},
	}
}

// Fixes returns advice to correct Karpenter's estimate of allocatable and, as an alternative, to lower the pod's request. Neither has a
// command, because the node class's reservations are not read.
func (s *Shortfall) Fixes() []check.Remedy {
	ref := s.node.NodeClaim.Spec.NodeClassRef
	missing := FormatMilliRounded(s.Resource, s.estimated.MilliValue()-s.actual.MilliValue())
	where := "the kubelet settings of the node class"
	if ref.Kind == "EC2NodeClass" {
		where = "spec.kubelet of EC2NodeClass " + check.Truncate(ref.Name, 80)
	}
	declare := check.Remedy{Short: "declare the reservation",
		Summary:  fmt.Sprintf("Declare the missing %s of %s as systemReserved in %s, and remove any reservation from the user data.", missing, s.Resource, where),
		Effect:   "Karpenter then launches a larger instance type for the pod",
		Cautions: report.Warn(report.CautionRestart, "The nodes of that node class drift and are replaced.")}
	if s.Resource == corev1.ResourceMemory && ref.Kind == "EC2NodeClass" {
		declare.Summary = fmt.Sprintf("Raise Karpenter's VM_MEMORY_OVERHEAD_PERCENT to cover the missing %s. If the user data reserves it, move that to systemReserved in %s.", missing, where)
	}
	if s.availableMilli() <= 0 {
		return []check.Remedy{declare}
	}
	return []check.Remedy{declare, {Short: "lower the request", Alternative: true,
		Summary: fmt.Sprintf("Lower requests.%s of %s to at most %s.", s.Resource, WorkloadName(s.Pod), FormatMilli(s.Resource, s.availableMilli()))}}
}
