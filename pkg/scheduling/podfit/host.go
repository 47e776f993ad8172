package podfit

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	resourcehelper "k8s.io/component-helpers/resource"
)

// Host is a node with its active pods, as the scheduler or the kubelet sees it. CPU is in millicores. A copy is independent of its original.
type Host struct {
	Node *corev1.Node
	Pods []*corev1.Pod
	Used map[corev1.ResourceName]int64
	// Unread is set if the allocatable resources or some pods of the node were not read.
	Unread bool
	// Unlimited are resources that restrict no pod unless the node reports an amount.
	Unlimited []corev1.ResourceName

	profile  filterProfile
	requests func(*corev1.Pod) corev1.ResourceList
	// repels has the anti-affinity terms of the pods.
	repels []Term
}

// filterProfile selects whose filters apply: the scheduler's or the kubelet's.
type filterProfile int

const (
	schedulerProfile filterProfile = iota
	kubeletProfile
)

// Requests returns a pod's total requests as the scheduler computes them, including the CPU and memory that come with its DRA claims.
func Requests(pod *corev1.Pod) corev1.ResourceList {
	// Reading the status triples the work, and a simulated pod has no resources there.
	hasResources := func(status corev1.ContainerStatus) bool {
		return status.Resources != nil || status.AllocatedResources != nil
	}
	readsStatus := slices.ContainsFunc(pod.Status.ContainerStatuses, hasResources) ||
		slices.ContainsFunc(pod.Status.InitContainerStatuses, hasResources) || resourcehelper.IsPodResizeInfeasible(pod)
	return resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{UseStatusResources: readsStatus, UseExtraNodeAllocatableResources: true})
}

// SchedulerHost returns a [Host] that checks new pods against a node and its active pods as the scheduler does.
func SchedulerHost(node *corev1.Node, pods []*corev1.Pod) Host {
	return Host{Node: node, profile: schedulerProfile, requests: Requests}.withPods(pods)
}

// KubeletHost returns a [Host] that checks new pods against a node and its active pods as kubelet admission does.
// requests computes a pod's total requests, which depend on the kubelet's version and feature gates.
func KubeletHost(node *corev1.Node, pods []*corev1.Pod, requests func(*corev1.Pod) corev1.ResourceList) Host {
	return Host{Node: node, profile: kubeletProfile, requests: requests}.withPods(pods)
}

// Emptied returns a copy of h with only the static and DaemonSet pods. A pod that does not fit there never fits this machine type.
func (h Host) Emptied() Host {
	return h.withPods(slices.DeleteFunc(slices.Clone(h.Pods), func(p *corev1.Pod) bool { return !IsDaemon(p) }))
}

// IsDaemon reports whether a pod belongs to its node: a static pod, or one of a DaemonSet.
func IsDaemon(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	_, isStatic := pod.Annotations[corev1.MirrorPodAnnotationKey]
	return isStatic || (owner != nil && owner.Kind == "DaemonSet")
}

// withPods returns a copy of h that has exactly these pods.
func (h Host) withPods(pods []*corev1.Pod) Host {
	h.Pods = nil
	h.repels = nil
	h.Used = map[corev1.ResourceName]int64{}
	h.Add(pods...)
	return h
}

// Add puts pods on the host.
func (h *Host) Add(pods ...*corev1.Pod) {
	h.Pods = slices.Concat(h.Pods, pods)
	h.Used = maps.Clone(h.Used)
	h.repels = slices.Clip(h.repels)
	for _, pod := range pods {
		h.repels = append(h.repels, AntiAffinityTerms(pod)...)
		for name, quantity := range h.requests(pod) {
			if sum := h.Used[name] + Amount(name, quantity); sum >= h.Used[name] { // ignore an overflow
				h.Used[name] = sum
			}
		}
	}
}

// Remove takes a pod off the host, and reports whether it was there.
func (h *Host) Remove(pod *corev1.Pod) bool {
	i := slices.IndexFunc(h.Pods, func(other *corev1.Pod) bool { return isSamePod(other, pod) })
	if i < 0 {
		return false
	}
	stored := h.Pods[i]
	h.Pods = slices.Concat(h.Pods[:i], h.Pods[i+1:])
	h.repels = slices.DeleteFunc(slices.Clone(h.repels), func(term Term) bool { return term.owner == stored })
	h.Used = maps.Clone(h.Used)
	for name, quantity := range h.requests(stored) {
		h.Used[name] = max(0, h.Used[name]-Amount(name, quantity))
	}
	return true
}

func isSamePod(left, right *corev1.Pod) bool {
	return left.Name == right.Name && left.Namespace == right.Namespace
}

// Misfits returns the reasons against a pod that the node and its own pods show. That is all for the kubelet. A [Filter] adds the rest for
// the scheduler.
func (h Host) Misfits(pod *corev1.Pod) []Misfit { return h.misfits(pod, h.requests(pod)) }

func (h Host) misfits(pod *corev1.Pod, requests corev1.ResourceList) (out []Misfit) {
	kubelet := h.profile == kubeletProfile
	if os := pod.Spec.OS; kubelet && os != nil && os.Name != corev1.Linux {
		return []Misfit{{Predicate: PodOS}}
	}
	if !h.Unread {
		for _, shortage := range h.shortages(requests) {
			out = append(out, Misfit{Predicate: NodeResources, Insufficient: shortage})
		}
	}
	if !MatchesNodeAffinity(pod, h.Node) {
		missing := slices.DeleteFunc(RequiredLabels(pod), func(label RequiredLabel) bool { return label.MetBy(h.Node) })
		out = append(out, Misfit{Predicate: NodeAffinity, labels: missing})
	}
	if name := pod.Spec.NodeName; kubelet && name != "" && name != h.Node.Name {
		out = append(out, Misfit{Predicate: NodeName})
	}
	if port, holder := PortConflict(pod, h.Pods); holder != nil {
		out = append(out, Misfit{Predicate: NodePorts, Port: port, ConflictingPod: holder})
	}
	if taint, found := h.profile.untoleratedTaint(pod, h.Node); found {
		out = append(out, Misfit{Predicate: TaintToleration, Taint: taint})
	}
	return out
}

// Allocatable returns the node's allocatable amount of a resource, in millicores for CPU.
func (h Host) Allocatable(name corev1.ResourceName) int64 {
	return Amount(name, h.Node.Status.Allocatable[name])
}

// Free returns the allocatable amount of a resource minus the pods' requests. It is negative on an overcommitted node.
func (h Host) Free(name corev1.ResourceName) int64 { return h.Allocatable(name) - h.Used[name] }

// Insufficient is a resource of which a node has too little for a pod.
type Insufficient struct {
	Resource                     corev1.ResourceName
	Requested, Used, Allocatable int64
}

// Free returns the allocatable amount minus the used amount, or 0 if that is negative.
func (i Insufficient) Free() int64 { return max(i.Allocatable-i.Used, 0) }

// Insufficient returns the resources of which the node has too little for the pod, in the kubelet's order: pods, CPU, memory, ephemeral
// storage, then by name.
func (h Host) Insufficient(pod *corev1.Pod) []Insufficient {
	return h.shortages(h.requests(pod))
}

func (h Host) shortages(requests corev1.ResourceList) []Insufficient {
	return slices.DeleteFunc(h.demands(requests), func(insufficient Insufficient) bool {
		return insufficient.Requested <= insufficient.Allocatable-insufficient.Used
	})
}

// demands returns the requested, used and allocatable amount of each resource that a pod needs, whether or not it fits.
func (h Host) demands(wanted corev1.ResourceList) []Insufficient {
	var out []Insufficient
	if maxPods, ok := h.Node.Status.Allocatable[corev1.ResourcePods]; ok {
		out = append(out, Insufficient{Resource: corev1.ResourcePods, Requested: 1, Used: int64(len(h.Pods)), Allocatable: maxPods.Value()})
	}
	first := []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(name corev1.ResourceName) bool { return slices.Contains(first, name) })
	for _, name := range append(first, others...) {
		// The kubelet ignores an extended resource that its node does not advertise. The scheduler finds none of it there.
		_, advertised := h.Node.Status.Allocatable[name]
		ignoredIfAbsent := (h.profile == kubeletProfile && IsExtendedResource(name)) || slices.Contains(h.Unlimited, name)
		if !advertised && ignoredIfAbsent {
			continue
		}
		if need := Amount(name, wanted[name]); need > 0 {
			out = append(out, Insufficient{Resource: name, Requested: need, Used: h.Used[name], Allocatable: h.Allocatable(name)})
		}
	}
	return out
}

// Amount converts a quantity to the scheduler's unit: millicores for CPU, and otherwise base units.
func Amount(name corev1.ResourceName, quantity resource.Quantity) int64 {
	if name == corev1.ResourceCPU {
		return quantity.MilliValue()
	}
	return quantity.Value()
}

// IsExtendedResource reports whether a resource is an extended one, which a device plugin
// may serve.
func IsExtendedResource(name corev1.ResourceName) bool {
	domain, _, ok := strings.Cut(string(name), "/")
	return ok && domain != "kubernetes.io" && !strings.HasSuffix(domain, ".kubernetes.io")
}
