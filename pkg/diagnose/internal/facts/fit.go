package facts

import (
	"maps"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// Fit is a node with its pods, as the scheduler or the kubelet sees it. [Filter] checks whether another pod fits. CPU is in millicores.
type Fit struct {
	Node *corev1.Node
	Pods []*corev1.Pod
	Used map[corev1.ResourceName]int64

	profile  filterProfile
	requests func(*corev1.Pod) corev1.ResourceList
	// external are extended resources that something other than the node provides.
	external []corev1.ResourceName
}

// filterProfile selects whose filters apply: the scheduler's or the kubelet's.
type filterProfile int

const (
	schedulerProfile filterProfile = iota
	kubeletProfile
)

// SchedulerRequests returns a pod's total requests as the scheduler computes them.
func SchedulerRequests(pod *corev1.Pod) corev1.ResourceList {
	return resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{UseStatusResources: true})
}

// SchedulerFit returns a [Fit] that checks new pods against a node and its active pods as the scheduler does.
func SchedulerFit(node *corev1.Node, pods []*corev1.Pod) Fit {
	return Fit{Node: node, profile: schedulerProfile, requests: SchedulerRequests}.withPods(pods)
}

// KubeletFit returns a [Fit] that checks new pods against a node and its active pods as kubelet admission does.
// requests computes a pod's total requests, which depend on the kubelet's version and feature gates.
func KubeletFit(node *corev1.Node, pods []*corev1.Pod, requests func(*corev1.Pod) corev1.ResourceList) Fit {
	return Fit{Node: node, profile: kubeletProfile, requests: requests}.withPods(pods)
}

// Emptied returns a copy of f with only the static and DaemonSet pods. A pod that does not fit there never fits this machine type.
func (f Fit) Emptied() Fit {
	return f.withPods(slices.DeleteFunc(slices.Clone(f.Pods), func(p *corev1.Pod) bool { return !IsDaemon(p) }))
}

// IsDaemon reports whether a pod belongs to its node: a static pod, or one of a DaemonSet.
func IsDaemon(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return IsStatic(pod) || (owner != nil && owner.Kind == "DaemonSet")
}

// withPods returns a copy of f that has exactly these pods, with their requests summed in Used.
func (f Fit) withPods(pods []*corev1.Pod) Fit {
	f.Pods = pods
	f.Used = map[corev1.ResourceName]int64{}
	for _, pod := range pods {
		for name, q := range f.requests(pod) {
			if sum := f.Used[name] + check.CountedAmount(name, q); sum >= f.Used[name] { // ignore an overflow
				f.Used[name] = sum
			}
		}
	}
	return f
}

// Allocatable returns the node's allocatable amount of a resource, in millicores for CPU.
func (f Fit) Allocatable(name corev1.ResourceName) int64 {
	return check.CountedAmount(name, f.Node.Status.Allocatable[name])
}

// Free returns the allocatable amount of a resource minus the pods' requests. It is negative on an overcommitted node.
func (f Fit) Free(name corev1.ResourceName) int64 { return f.Allocatable(name) - f.Used[name] }

// Insufficient is a resource of which a node has too little for a pod.
type Insufficient struct {
	Resource                     corev1.ResourceName
	Requested, Used, Allocatable int64
}

// Free returns the allocatable amount minus the used amount, or 0 if that is negative.
func (i Insufficient) Free() int64 { return max(i.Allocatable-i.Used, 0) }

// Insufficient returns the resources of which the node has too little for the pod, in the kubelet's order: pods, CPU, memory, ephemeral
// storage, then by name.
func (f Fit) Insufficient(pod *corev1.Pod) []Insufficient {
	return slices.DeleteFunc(f.demands(pod), func(insufficient Insufficient) bool {
		return insufficient.Requested <= insufficient.Allocatable-insufficient.Used
	})
}

// CapacityFor returns how many copies of a pod fit in the node's free resources, and the limiting resource.
func (f Fit) CapacityFor(pod *corev1.Pod) (int64, Insufficient) {
	count := int64(math.MaxInt32)
	limiting := Insufficient{}
	for _, insufficient := range f.demands(pod) {
		if n := insufficient.Free() / insufficient.Requested; n < count {
			count = n
			limiting = insufficient
		}
	}
	return count, limiting
}

// demands returns the requested, used and allocatable amount of each resource that a pod needs, whether or not it fits.
func (f Fit) demands(pod *corev1.Pod) []Insufficient {
	var out []Insufficient
	if maxPods, ok := f.Node.Status.Allocatable[corev1.ResourcePods]; ok {
		out = append(out, Insufficient{Resource: corev1.ResourcePods, Requested: 1, Used: int64(len(f.Pods)), Allocatable: maxPods.Value()})
	}
	wanted := f.requests(pod)
	first := []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(name corev1.ResourceName) bool { return slices.Contains(first, name) })
	for _, name := range append(first, others...) {
		// The kubelet ignores an extended resource that its node does not advertise. The scheduler finds none of it there.
		_, advertised := f.Node.Status.Allocatable[name]
		ignoredIfAbsent := f.profile == kubeletProfile || slices.Contains(f.external, name)
		if !advertised && IsExtendedResource(name) && ignoredIfAbsent {
			continue
		}
		if need := check.CountedAmount(name, wanted[name]); need > 0 {
			out = append(out, Insufficient{Resource: name, Requested: need, Used: f.Used[name], Allocatable: f.Allocatable(name)})
		}
	}
	return out
}
