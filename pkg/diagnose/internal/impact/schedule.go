package impact

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	podresource "k8s.io/component-helpers/resource"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
)

// schedule collects changes of pods, and applies them to an overlay in one pass.
type schedule struct {
	overlay *scaledown.Overlay
	hosts   map[string]*host
	// removed has the overlay's pending pods that the change deletes.
	removed map[*corev1.Pod]bool
	// pending has the new pods without a node.
	pending []*corev1.Pod
	// boundClaims has the PersistentVolumeClaims that are bound, by namespace and name. It is nil if the claims were not read.
	boundClaims map[[2]string]bool
}

// host is a node whose pods are being changed.
type host struct {
	node *corev1.Node
	pods []*corev1.Pod
	// free is nil until it is needed.
	free corev1.ResourceList
}

func newSchedule(overlay *scaledown.Overlay) *schedule {
	s := &schedule{overlay: overlay, hosts: map[string]*host{}, removed: map[*corev1.Pod]bool{}}
	for _, node := range overlay.Cluster.Nodes {
		if node.Node != nil {
			s.hosts[node.Node.Name] = &host{node: node.Node, pods: slices.Clone(node.Pods)}
		}
	}
	if overlay.Known.Claims != nil {
		s.boundClaims = map[[2]string]bool{}
		for _, claim := range *overlay.Known.Claims {
			s.boundClaims[[2]string{claim.Namespace, claim.Name}] = claim.Spec.VolumeName != ""
		}
	}
	return s
}

func (s *schedule) remove(pod *corev1.Pod) {
	if node := s.hosts[pod.Spec.NodeName]; node != nil {
		node.remove(pod)
	} else {
		s.removed[pod] = true
	}
}

// replace removes a running pod and puts next on its node. If next does not fit there, it becomes pending.
func (s *schedule) replace(running, next *corev1.Pod) {
	node := s.hosts[running.Spec.NodeName]
	if onUnreadNode := node == nil && running.Spec.NodeName != ""; onUnreadNode {
		return
	}
	s.remove(running)
	if node != nil && node.canReplace(running, next) {
		if !deepEqual(next.Spec.Volumes, running.Spec.Volumes) {
			next = s.dropUnboundVolumes(next)
		}
		node.add(next)
		return
	}
	next.Spec.NodeName = ""
	s.addPending(next)
}

func (s *schedule) addPending(pod *corev1.Pod) {
	s.pending = append(s.pending, s.dropUnboundVolumes(pod))
}

// dropUnboundVolumes removes the volumes that do not exist yet from a new pod, and returns the pod. They are assumed to be provisioned
// wherever the pod is scheduled.
func (s *schedule) dropUnboundVolumes(pod *corev1.Pod) *corev1.Pod {
	pod.Spec.Volumes = slices.DeleteFunc(slices.Clone(pod.Spec.Volumes), func(volume corev1.Volume) bool {
		claim := volume.PersistentVolumeClaim
		isUnbound := claim != nil && s.boundClaims != nil && !s.boundClaims[[2]string{pod.Namespace, claim.ClaimName}]
		return isUnbound || volume.Ephemeral != nil
	})
	return pod
}

// commit applies the changes to the overlay.
func (s *schedule) commit() {
	s.overlay.MapNodes(func(node *disruption.Node) *disruption.Node {
		if node.Node == nil || slices.Equal(node.Pods, s.hosts[node.Node.Name].pods) {
			return node
		}
		edited := *node
		edited.Pods = s.hosts[node.Node.Name].pods
		return &edited
	})
	kept := slices.DeleteFunc(slices.Clone(s.overlay.Known.Pending), func(pod *corev1.Pod) bool { return s.removed[pod] })
	s.overlay.Known.Pending = append(kept, s.pending...)
}

// requestsOf returns a pod's total requests, including 1 of the resource "pods".
func requestsOf(pod *corev1.Pod) corev1.ResourceList {
	requests := podresource.PodRequests(pod, podresource.PodResourcesOptions{})
	requests[corev1.ResourcePods] = *resource.NewQuantity(1, resource.DecimalSI)
	return requests
}

// exceeds reports whether any of the amounts is above its bound. An absent bound is zero.
func exceeds(amounts, bounds corev1.ResourceList) bool {
	for name, amount := range amounts {
		if amount.Cmp(bounds[name]) > 0 {
			return true
		}
	}
	return false
}

func (h *host) remove(pod *corev1.Pod) {
	h.pods = slices.DeleteFunc(h.pods, func(other *corev1.Pod) bool { return other == pod })
	h.updateFree(pod, (*resource.Quantity).Add)
}

func (h *host) add(pod *corev1.Pod) {
	pod.Spec.NodeName = h.node.Name
	h.pods = append(h.pods, pod)
	h.updateFree(pod, (*resource.Quantity).Sub)
}

// updateFree adds a pod's requests to the node's free resources or subtracts them, depending on apply.
func (h *host) updateFree(pod *corev1.Pod, apply func(*resource.Quantity, resource.Quantity)) {
	if h.free == nil || !facts.IsActivePod(pod) {
		return
	}
	for name, amount := range requestsOf(pod) {
		free := h.free[name].DeepCopy()
		apply(&free, amount)
		h.free[name] = free
	}
}

// hasRoomFor reports whether a pod's requests fit beside the node's other pods.
func (h *host) hasRoomFor(pod *corev1.Pod) bool {
	if h.free == nil {
		h.free = facts.MergeResourceLists(h.node.Status.Allocatable, nil)
		for _, other := range h.pods {
			h.updateFree(other, (*resource.Quantity).Sub)
		}
	}
	for name, amount := range requestsOf(pod) {
		_, isReported := h.node.Status.Allocatable[name]
		isOnEveryNode := name == corev1.ResourcePods || name == corev1.ResourceEphemeralStorage
		if isOnEveryNode && !isReported {
			continue // the node has this resource, but its amount is unknown
		}
		if !amount.IsZero() && amount.Cmp(h.free[name]) > 0 {
			return false
		}
	}
	return true
}

// admits reports whether the node's labels and taints allow a pod.
func (h *host) admits(pod *corev1.Pod) bool {
	matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(h.node)
	_, untolerated := scheduling.FindMatchingUntoleratedTaint(klog.Background(), h.node.Spec.Taints, pod.Spec.Tolerations, func(taint *corev1.Taint) bool {
		return taint.Effect != corev1.TaintEffectPreferNoSchedule
	}, false)
	return err == nil && matches && !untolerated
}

// canReplace reports whether next can run on the node in place of running, which has been removed. It returns false for a new affinity,
// spread constraint, resource claim or host port, which the scheduler must evaluate.
func (h *host) canReplace(running, next *corev1.Pod) bool {
	old := &running.Spec
	spec := &next.Spec
	hasNewAffinity := spec.Affinity != nil && !deepEqual(spec.Affinity, old.Affinity)
	hasNewSpread := spec.TopologySpreadConstraints != nil && !deepEqual(spec.TopologySpreadConstraints, old.TopologySpreadConstraints)
	if hasNewAffinity || hasNewSpread || len(spec.ResourceClaims) > len(old.ResourceClaims) || !slices.Equal(hostPorts(next), hostPorts(running)) {
		return false
	}
	sameNodeConstraints := deepEqual(spec.NodeSelector, old.NodeSelector) && deepEqual(spec.Tolerations, old.Tolerations)
	if !sameNodeConstraints && h.admits(running) && !h.admits(next) {
		return false
	}
	return !exceeds(requestsOf(next), requestsOf(running)) || h.hasRoomFor(next)
}

func hostPorts(pod *corev1.Pod) (ports []int32) {
	for _, container := range pod.Spec.Containers {
		for _, port := range container.Ports {
			if port.HostPort != 0 {
				ports = append(ports, port.HostPort)
			}
		}
	}
	return ports
}
