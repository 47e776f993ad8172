package capacity

import (
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	podresource "k8s.io/component-helpers/resource"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// Demand is what a pod requests, as the scheduler counts it.
type Demand struct {
	amounts []amount
	// containers are those that run after the pod has started.
	containers []string
}

// amount is a pod's demand for one resource. limit is 0 if any container is unlimited, and setLimits adds up
// those that are not. init is what init containers add to request.
type amount struct {
	name                            corev1.ResourceName
	request, limit, setLimits, init int64
}

// Request returns the request for a resource, in millicores for CPU.
func (d *Demand) Request(name corev1.ResourceName) int64 {
	for _, amount := range d.amounts {
		if amount.name == name {
			return amount.request
		}
	}
	return 0
}

// Demands computes the demand of pods. It does so once for all pods that share the memory of their fields, as replicas in a large
// snapshot do.
type Demands map[sharedFields]*Demand

type sharedFields struct {
	containers, initContainers *corev1.Container
	statuses, initStatuses     *corev1.ContainerStatus
	conditions                 *corev1.PodCondition
	resources                  *corev1.ResourceRequirements
}

func first[T any](items []T) *T {
	if len(items) == 0 {
		return nil
	}
	return &items[0]
}

// Of returns the demand of a pod, which must not change afterwards.
func (d Demands) Of(pod *corev1.Pod) *Demand {
	if len(pod.Spec.Overhead) > 0 { // a map cannot be part of the key
		return demandOf(pod)
	}
	key := sharedFields{first(pod.Spec.Containers), first(pod.Spec.InitContainers), first(pod.Status.ContainerStatuses),
		first(pod.Status.InitContainerStatuses), first(pod.Status.Conditions), pod.Spec.Resources}
	if d[key] == nil {
		d[key] = demandOf(pod)
	}
	return d[key]
}

func demandOf(pod *corev1.Pod) *Demand {
	requests := podfit.Requests(pod)
	started := withoutInitContainers(pod)
	afterStart := requests
	setLimits := cgroup.SumOfLimits(pod, podresource.PodResourcesOptions{UseStatusResources: true})
	limits := setLimits
	if started != pod {
		afterStart = podfit.Requests(started)
		limits = cgroup.SumOfLimits(started, podresource.PodResourcesOptions{UseStatusResources: true})
	}
	running := slices.Concat(started.Spec.InitContainers, started.Spec.Containers)

	demand := &Demand{}
	for i := range running {
		demand.containers = append(demand.containers, running[i].Name)
	}
	for _, name := range resourceNames(requests) {
		own := amount{name: name, request: amountIn(requests, name), setLimits: amountIn(setLimits, name)}
		own.init = max(0, own.request-amountIn(afterStart, name))
		hasPodLimit := pod.Spec.Resources != nil && amountIn(pod.Spec.Resources.Limits, name) > 0
		isUnlimited := func(container corev1.Container) bool { return amountIn(container.Resources.Limits, name) == 0 }
		if hasPodLimit || !isMeasurable(name) || !slices.ContainsFunc(running, isUnlimited) {
			own.limit = amountIn(limits, name)
		}
		if name == corev1.ResourcePods {
			own.request = 1
		}
		demand.amounts = append(demand.amounts, own)
	}
	return demand
}

// withoutInitContainers returns the pod, or a copy of it in which only the sidecars are left of its init containers.
func withoutInitContainers(pod *corev1.Pod) *corev1.Pod {
	exits := func(container corev1.Container) bool {
		return ptr.Deref(container.RestartPolicy, "") != corev1.ContainerRestartPolicyAlways
	}
	if !slices.ContainsFunc(pod.Spec.InitContainers, exits) {
		return pod
	}
	started := *pod
	started.Spec.InitContainers = slices.DeleteFunc(slices.Clone(pod.Spec.InitContainers), exits)
	started.Status.InitContainerStatuses = statusesOf(started.Spec.InitContainers, pod)
	return &started
}

// OfContainer returns the demand that a pod would have with only one of its containers.
func OfContainer(pod *corev1.Pod, name string) *Demand {
	alone := corev1.Pod{Status: corev1.PodStatus{Conditions: pod.Status.Conditions}}
	alone.Spec.Containers = slices.DeleteFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(c corev1.Container) bool { return c.Name != name })
	alone.Status.ContainerStatuses = statusesOf(alone.Spec.Containers, pod)
	return demandOf(&alone)
}

// statusesOf returns the statuses of only these containers, because the scheduler also counts a running one that the spec lacks.
func statusesOf(containers []corev1.Container, pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.DeleteFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), func(status corev1.ContainerStatus) bool {
		return !slices.ContainsFunc(containers, func(c corev1.Container) bool { return c.Name == status.Name })
	})
}

// HasUnseenRequests reports whether the input shows only a part of what a pod requests.
func HasUnseenRequests(pod *corev1.Pod) bool {
	if !fragment.IsPartial(&pod.ObjectMeta) {
		return len(pod.Spec.Containers) == 0
	}
	isUnseen := func(c corev1.Container) bool { return fragment.Unseen(&pod.ObjectMeta, fragment.Requests(c.Name)) }
	return fragment.LacksContainers(pod) || fragment.Unseen(&pod.ObjectMeta, fragment.OtherContainers) || slices.ContainsFunc(pod.Spec.Containers, isUnseen)
}

// resourceNames returns CPU, memory and pods, and then the huge pages and extended resources of which the list has an amount.
func resourceNames(list corev1.ResourceList) []corev1.ResourceName {
	var others []corev1.ResourceName
	for name, quantity := range list {
		isCounted := strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) || podfit.IsExtendedResource(name)
		if isCounted && quantity.Sign() > 0 {
			others = append(others, name)
		}
	}
	slices.Sort(others)
	return append([]corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourcePods}, others...)
}

func isMeasurable(name corev1.ResourceName) bool {
	return name == corev1.ResourceCPU || name == corev1.ResourceMemory
}

func amountIn(list corev1.ResourceList, name corev1.ResourceName) int64 {
	return max(0, podfit.Amount(name, list[name]))
}

// add adds an amount that is not negative, and stops at the largest value.
func add(sum *int64, amount int64) { *sum += min(amount, math.MaxInt64-*sum) }
