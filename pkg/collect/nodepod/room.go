package nodepod

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// The bounds of a debug pod's CPU. The upper one is below one core, so that the pod gets no exclusive CPU.
const (
	minMilliCPU = 200
	maxMilliCPU = 900
)

// limits returns a debug pod's limits, which are also its requests on a node with free capacity.
func limits(r Run) corev1.ResourceList {
	cpu := resource.NewMilliQuantity(min(minMilliCPU+max(r.ExtraMilliCPU, 0), maxMilliCPU), resource.DecimalSI)
	return corev1.ResourceList{corev1.ResourceCPU: *cpu, corev1.ResourceMemory: resource.MustParse("64Mi")}
}

// zeroRequests returns requests that are explicitly zero. Missing requests would default to the limits or to a LimitRange's values.
func zeroRequests() corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.Quantity{}, corev1.ResourceMemory: resource.Quantity{}, corev1.ResourceEphemeralStorage: resource.Quantity{}}
}

// requests returns a debug pod's resource requests. With zero requests it displaces no pod, and is the first to be OOM-killed. A
// critical pod always has zero requests: see [Critical].
func requests(o Options, r Run) corev1.ResourceList {
	if r.AsksNothing || Critical(o.PriorityClass) {
		return zeroRequests()
	}
	return limits(r)
}

// Critical reports whether the kubelet evicts other pods to admit a pod of this priority class. Only the two system classes qualify,
// because the API server allows no other class a value of 2,000,000,000 or more.
func Critical(class string) bool {
	return class == "system-node-critical" || class == "system-cluster-critical"
}

// Room is a node's free capacity, counted as in kubelet admission. Nil means unknown.
type Room struct {
	allocatable corev1.ResourceList
	requested   map[corev1.ResourceName]int64
	pods        int64
}

// NewRoom returns a tracker of the node's free capacity, starting from its allocatable resources. Add its pods with [Room.Take].
func NewRoom(node *corev1.Node) *Room {
	return &Room{allocatable: node.Status.Allocatable, requested: map[corev1.ResourceName]int64{}}
}

// Take subtracts a pod's requests from the node's free capacity, unless the pod has terminated.
func (r *Room) Take(pod *corev1.Pod) {
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return
	}
	r.pods++
	for name, quantity := range podfit.Requests(pod) {
		if n := quantityValue(name, quantity); n > 0 {
			r.requested[name] = max(r.requested[name]+n, r.requested[name]) // max guards against overflow
		}
	}
}

// quantityValue returns millicores for CPU, and the plain value for other resources.
func quantityValue(name corev1.ResourceName, q resource.Quantity) int64 {
	if name == corev1.ResourceCPU {
		return q.MilliValue()
	}
	return q.Value()
}

// Full reports whether the node is at its pod limit.
func (r *Room) Full() bool {
	if r == nil {
		return false
	}
	podLimit, known := r.allocatable[corev1.ResourcePods]
	return known && r.pods >= podLimit.Value()
}

// Maximum returns a phrase for the node's pod limit, such as "its maximum number of pods (110)".
func (r *Room) Maximum() string {
	if r != nil {
		if podLimit, known := r.allocatable[corev1.ResourcePods]; known {
			return fmt.Sprintf("its maximum number of pods (%d)", podLimit.Value())
		}
	}
	return "its maximum number of pods"
}

// Fits reports whether the node has enough free CPU and memory for a debug pod's default requests.
func (r *Room) Fits() bool { return len(r.shortages()) == 0 }

// ExtraMilliCPU returns the CPU that a debug pod may take for a few seconds, beyond its default. It leaves half of the unrequested CPU to
// the scheduler.
func (r *Room) ExtraMilliCPU() int64 {
	if r == nil || !r.Fits() {
		return 0
	}
	free := r.allocatable.Cpu().MilliValue() - r.requested[corev1.ResourceCPU]
	return min(max(free/2, minMilliCPU), maxMilliCPU) - minMilliCPU
}

// shortages describes each resource of which too little is free for a debug pod, such as "100m of 2 cpu".
func (r *Room) shortages() []string {
	if r == nil {
		return nil
	}
	var descriptions []string
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		allocatable, known := r.allocatable[name]
		total := quantityValue(name, allocatable)
		free := total - r.requested[name]
		if known && free < quantityValue(name, limits(Run{})[name]) {
			descriptions = append(descriptions, fmt.Sprintf("%s of %s %s", formatQuantity(name, max(free, 0)), formatQuantity(name, total), name))
		}
	}
	return descriptions
}

// formatQuantity formats millicores of CPU, or bytes of another resource, as a quantity.
func formatQuantity(name corev1.ResourceName, n int64) string {
	if name == corev1.ResourceCPU {
		return resource.NewMilliQuantity(n, resource.DecimalSI).String()
	}
	return resource.NewQuantity(n, resource.BinarySI).String()
}

// Left describes the free amount of each resource that is too low for a debug pod, such as "100m of 2 cpu". It returns "" if the pod fits.
func (r *Room) Left() string { return strings.Join(r.shortages(), " and ") }

// Unadmitted returns the resource whose shortage made the kubelet reject a pod, as in OutOfcpu. It returns "" for any other pod.
func Unadmitted(pod *corev1.Pod) corev1.ResourceName {
	wasStarted := len(pod.Status.ContainerStatuses) > 0 && pod.Status.ContainerStatuses[0].State.Terminated != nil
	if pod.Status.Phase != corev1.PodFailed || wasStarted {
		return ""
	}
	reason := pod.Status.Reason
	if name, ok := strings.CutPrefix(reason, "OutOf"); ok {
		return corev1.ResourceName(name)
	}
	// The Memory Manager needs a Guaranteed pod's memory on one NUMA node.
	byMemoryManager := reason == "UnexpectedAdmissionError" && strings.Contains(pod.Status.Message, "[memorymanager]")
	if reason == "TopologyAffinityError" || byMemoryManager {
		return corev1.ResourceMemory
	}
	return ""
}
