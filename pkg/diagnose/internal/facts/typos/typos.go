// Package typos observes the quantities of a pod whose unit is probably not the intended one. Any quantity may be meant as it stands, so a
// typo needs a second sign: nothing can run in that amount, no machine has it, or a related size is the same number in another unit.
package typos

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// List is one of the two lists of resources.
type List string

// The lists, as a manifest names them.
const (
	Requests List = "requests"
	Limits   List = "limits"
)

func (l List) in(resources corev1.ResourceRequirements) *corev1.ResourceList {
	if l == Limits {
		return &resources.Limits
	}
	return &resources.Requests
}

// Typo is one quantity, and what it probably should be. A request that equals a mistyped limit is no typo of its own.
type Typo struct {
	// Container is "" for the pod's own resources and for the sizeLimit of Volume.
	Container, Volume string
	List              List
	Resource          corev1.ResourceName
	Field             string
	// Meant is zero if it is not known.
	Value, Meant resource.Quantity
	// Is says what the value means as it stands.
	Is         string
	Beside     []report.Evidence
	Confidence report.Confidence
	// Ambiguous is set if several values may be meant.
	Ambiguous bool
	// Unusable is set if nobody can intend the value: it is a fraction of a byte, or the pod cannot start with it.
	Unusable bool
}

// Name returns the end of the field, such as "limits.memory".
func (t Typo) Name() string {
	if t.Volume != "" {
		return strings.TrimPrefix(t.Field, "spec.")
	}
	return string(t.List) + "." + string(t.Resource)
}

// Written returns the value as people write it.
func (t Typo) Written() string { return check.PlainAmount(t.Resource, t.Value.String()) }

// Intended returns the value that was probably meant, with the number that was written.
func (t Typo) Intended() string {
	if t.Resource == corev1.ResourceCPU {
		return fmt.Sprintf("%dm", t.Meant.MilliValue())
	}
	return t.Meant.String()
}

const (
	// TinyLimit is less memory than any process can start in.
	TinyLimit = 1 << 20
	// tinyRequest is below the few Ki with which people request next to nothing.
	tinyRequest = 1 << 10
	// fewestSuspect is the lowest number of CPUs that can be a typo by itself.
	fewestSuspect = 100
)

// Of returns the typos of a pod's containers, of its own resources and of its memory-backed volumes, in that order.
var Of = facts.MemoizePerPod(func(pod *facts.Pod) (all []Typo) {
	for _, container := range pod.Containers() {
		all = append(all, scopeOf(pod, container).typos()...)
	}
	if resources := pod.Object.Spec.Resources; resources != nil {
		all = append(all, scope{pod: pod, resources: *resources, field: "spec"}.typos()...)
	}
	for _, volume := range exits.MemoryVolumes(pod) {
		if volume.EmptyDir.SizeLimit == nil {
			continue
		}
		if typo, ok := (scope{pod: pod}).tiny(Typo{Volume: volume.Name, Field: sizeLimitField(volume.Name), Value: *volume.EmptyDir.SizeLimit, Confidence: report.Likely}); ok {
			all = append(all, typo)
		}
	}
	return all
})

func sizeLimitField(volume string) string { return "spec.volumes[" + volume + "].emptyDir.sizeLimit" }

// scope is the requests and limits of a container, or of the pod if the container has no name.
type scope struct {
	pod       *facts.Pod
	container facts.Container
	resources corev1.ResourceRequirements
	field     string
}

func scopeOf(pod *facts.Pod, container facts.Container) scope {
	return scope{pod: pod, container: container, resources: container.Resources, field: container.Field("spec")}
}

func (s scope) fieldOf(list List, name corev1.ResourceName) string {
	return s.field + ".resources." + string(list) + "." + string(name)
}

func (s scope) typoAt(list List, name corev1.ResourceName) Typo {
	return Typo{Container: s.container.Name, List: list, Resource: name, Field: s.fieldOf(list, name), Value: (*list.in(s.resources))[name], Confidence: report.Likely}
}

func (s scope) typos() (found []Typo) {
	for _, list := range []List{Limits, Requests} {
		for _, name := range []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceEphemeralStorage, corev1.ResourceCPU} {
			judge := s.tiny
			if name == corev1.ResourceCPU {
				judge = s.tooManyCPUs
			}
			typo, ok := judge(s.typoAt(list, name))
			if copiesLimit := list == Requests && typo.Value.Equal(s.resources.Limits[name]); ok && !copiesLimit {
				found = append(found, typo)
			}
		}
	}
	if typo, ok := s.decimal(); ok {
		found = append(found, typo)
	}
	return found
}

// isTiny reports whether a size is too small to be meant. The suffix m alone is no sign, because the API server writes 1.1Gi with it.
func isTiny(typo Typo) bool {
	if typo.isMemoryLimit() {
		return typo.Value.Sign() > 0 && typo.Value.Value() < TinyLimit
	}
	return typo.Value.Sign() > 0 && typo.Value.Value() < tinyRequest
}

func (t Typo) isMemoryLimit() bool { return t.List == Limits && t.Resource == corev1.ResourceMemory }

// tiny completes a typo if its size is too small to be meant.
func (s scope) tiny(typo Typo) (Typo, bool) {
	if !isTiny(typo) {
		return typo, false
	}
	typo.Unusable = typo.isMemoryLimit()
	typo.Is = fmt.Sprintf("%d bytes, too little to start a process", typo.Value.Value())
	if milli := typo.Value.MilliValue(); milli%1000 != 0 {
		typo.Unusable = true
		typo.Is = fmt.Sprintf("%s bytes, because m means one thousandth", check.TrimZeros(strconv.FormatFloat(float64(milli)/1000, 'f', 3, 64)))
	}
	readings := s.readingsOf(typo)
	typo.Ambiguous = len(readings) > 1
	if len(readings) == 1 {
		typo.Meant = *resource.NewQuantity(readings[0], resource.BinarySI)
	}
	return typo, true
}

// tooManyCPUs completes a typo if its number of CPUs is a size in bytes, or millicores without their suffix.
func (s scope) tooManyCPUs(typo Typo) (Typo, bool) {
	const beyondAnyMachine = 4096
	cpus := typo.Value.Value()
	if cpus < fewestSuspect {
		return s.likeItsLimit(typo)
	}
	unscheduled := s.pod.Object.Spec.NodeName == ""
	switch largest, node := largestNode(s.pod); {
	case cpus >= 1000*1000, typo.Value.Format == resource.BinarySI && cpus >= 1024:
		typo.Is = fmt.Sprintf("%d CPUs, written with a memory unit or size", cpus)
		return typo, true
	case cpus >= beyondAnyMachine:
		typo.Is = fmt.Sprintf("%d CPUs, more than any machine has", cpus)
	case largest > 0 && cpus%10 == 0 && cpus/4 >= largest && !s.supportsCPUs(cpus, false):
		typo.Is = fmt.Sprintf("%d CPUs, but the largest known node has %d", cpus, largest)
		typo.Beside = []report.Evidence{{Source: "api:nodes/" + node, Field: "status.capacity.cpu", Value: fmt.Sprint(largest), Means: "the largest of all known nodes"}}
	case largest == 0 && (unscheduled || s.pod.IsManifest()) && !s.suitsLargeMachine(cpus):
		typo.Is = fmt.Sprintf("%d whole CPUs, not millicores", cpus)
	default:
		return typo, false
	}
	typo.Meant = *resource.NewMilliQuantity(cpus, resource.DecimalSI)
	typo.Unusable = unscheduled && s.resources.Requests.Cpu().Value() >= fewestSuspect
	return typo, true
}

// likeItsLimit completes a typo if a CPU request lacks the suffix m as its limit does. A corrected limit alone would be below the request.
func (s scope) likeItsLimit(typo Typo) (Typo, bool) {
	if typo.List != Requests || !s.mayRequestMillicores() {
		return typo, false
	}
	limit, mistyped := s.tooManyCPUs(s.typoAt(Limits, corev1.ResourceCPU))
	typo.Is = fmt.Sprintf("%d whole CPUs, not millicores", typo.Value.Value())
	typo.Meant = *resource.NewMilliQuantity(typo.Value.Value(), resource.DecimalSI)
	return typo, mistyped && !limit.Meant.IsZero()
}

// mayRequestMillicores reports whether the CPU request is a round number that the other amounts do not support.
func (s scope) mayRequestMillicores() bool {
	const beyondUsualMachines = 500
	request := s.resources.Requests.Cpu()
	if request.Value() < 10 || request.MilliValue()%5000 != 0 {
		return false
	}
	return !s.supportsCPUs(request.Value(), s.resources.Limits.Cpu().Value() < beyondUsualMachines)
}

// suitsLargeMachine reports whether the other amounts agree with so many CPUs.
func (s scope) suitsLargeMachine(cpus int64) bool {
	if request := s.resources.Requests.Cpu(); request.MilliValue() > cpus && request.Value() < fewestSuspect && !s.mayRequestMillicores() {
		return true // as millicores, the limit would be below the request
	}
	return s.supportsCPUs(cpus, cpus%50 != 0)
}

// supportsCPUs reports whether there is enough memory for so many CPUs. If no memory is stated, a device or a plausible number is enough.
func (s scope) supportsCPUs(cpus int64, isPlausible bool) bool {
	const leastMemoryPerCPU = 128 << 20
	switch memory := max(s.resources.Requests.Memory().Value(), s.resources.Limits.Memory().Value()); {
	case memory >= TinyLimit:
		return memory/cpus >= leastMemoryPerCPU
	case memory > 0: // it lacks its unit too
		return isPlausible && s.hasDevice()
	}
	return isPlausible || s.hasDevice()
}

func (s scope) hasDevice() bool {
	isDevice := func(name corev1.ResourceName) bool { return strings.Contains(string(name), "/") }
	return slices.ContainsFunc(slices.Collect(maps.Keys(s.resources.Limits)), isDevice)
}

// largestNode returns the node of the snapshot that has the most CPUs.
func largestNode(pod *facts.Pod) (cpus int64, name string) {
	nodes, _ := pod.Snap.Nodes()
	for i := range nodes {
		if capacity := nodes[i].Status.Capacity.Cpu().Value(); capacity > cpus {
			cpus = capacity
			name = nodes[i].Name
		}
	}
	return cpus, name
}
