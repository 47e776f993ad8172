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

// SchedulerFit is a node with its active pods, for the scheduler's filters.
func SchedulerFit(node *corev1.Node, pods []*corev1.Pod) Fit {
	return Fit{Node: node, profile: schedulerProfile, requests: SchedulerRequests}.withPods(pods)
}

// KubeletFit is a node with its active pods, for the kubelet's admission. The kubelet counts requests by its own version and
// feature gates, so the caller says how.
func KubeletFit(node *corev1.Node, pods []*corev1.Pod, requests func(*corev1.Pod) corev1.ResourceList) Fit {
	return Fit{Node: node, profile: kubeletProfile, requests: requests}.withPods(pods)
}

// Emptied is the node with only its static and DaemonSet pods. A pod that does not fit there never fits this machine type.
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
	f.Pods, f.Used = pods, map[corev1.ResourceName]int64{}
	for _, pod := range pods {
		for name, q := range f.requests(pod) {
			if sum := f.Used[name] + check.CountedAmount(name, q); sum >= f.Used[name] {
				f.Used[name] = sum
			}
		}
	}
	return f
}

// Allocatable is the node's amount of a resource.
func (f Fit) Allocatable(name corev1.ResourceName) int64 {
	return check.CountedAmount(name, f.Node.Status.Allocatable[name])
}

// Free is the allocatable that no pod requests. It is negative on an overcommitted node.
func (f Fit) Free(name corev1.ResourceName) int64 { return f.Allocatable(name) - f.Used[name] }

// Insufficient is a resource of which a node has too little for a pod.
type Insufficient struct {
	Resource                     corev1.ResourceName
	Requested, Used, Allocatable int64
}

// Free is what is left of the resource, and never negative.
func (i Insufficient) Free() int64 { return max(i.Allocatable-i.Used, 0) }

// Insufficient lists what the pod lacks, in the kubelet's order: pods, CPU, memory, ephemeral storage, then by name.
func (f Fit) Insufficient(pod *corev1.Pod) []Insufficient {
	return slices.DeleteFunc(f.demands(pod), func(d Insufficient) bool { return d.Requested <= d.Allocatable-d.Used })
}

// CapacityFor returns how many such pods fit in the free resources, and the limiting resource.
func (f Fit) CapacityFor(pod *corev1.Pod) (int64, Insufficient) {
	least, by := int64(math.MaxInt32), Insufficient{}
	for _, d := range f.demands(pod) {
		if n := d.Free() / d.Requested; n < least {
			least, by = n, d
		}
	}
	return least, by
}

// demands returns the requested, used and allocatable amount of each resource that a pod needs, whether or not it fits.
func (f Fit) demands(pod *corev1.Pod) []Insufficient {
	var out []Insufficient
	if most, ok := f.Node.Status.Allocatable[corev1.ResourcePods]; ok {
		out = append(out, Insufficient{corev1.ResourcePods, 1, int64(len(f.Pods)), most.Value()})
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
			out = append(out, Insufficient{name, need, f.Used[name], f.Allocatable(name)})
		}
	}
	return out
}
