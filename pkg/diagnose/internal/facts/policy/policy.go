// Package policy predicts whether the API server admits a pod's resources: its validation, LimitRanges and ResourceQuotas.
package policy

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reasons of a violation.
const (
	RequestAboveLimit report.Reason = "RequestAboveLimit"
	LimitRangeMin     report.Reason = "LimitRangeMin"
	LimitRangeMax     report.Reason = "LimitRangeMax"
	LimitRangeRatio   report.Reason = "LimitRangeRatio"
	QuotaExceeded     report.Reason = "QuotaExceeded"
	QuotaNeedsValue   report.Reason = "QuotaNeedsValue"
)

// Violation is why a pod is rejected.
type Violation struct {
	Reason   report.Reason
	Resource corev1.ResourceName
	// RejectedBy is what rejects the pod, such as "LimitRange caps".
	RejectedBy string
	// Detail continues a sentence that starts with RejectedBy: "allows at most 384Mi of memory per container".
	Detail string
	// Bound is set if a higher maximum in a LimitRange or ResourceQuota would admit the pod.
	Bound *Bound
}

// String describes the violation in a sentence without a final period.
func (v *Violation) String() string { return v.RejectedBy + " " + v.Detail }

// ApplyDefaults fills in requests and limits as the API server does for a new pod: a missing request defaults to the limit, and values
// that are still missing come from the LimitRanges.
func ApplyDefaults(pod *corev1.Pod, ranges []corev1.LimitRange) {
	for _, c := range allContainers(pod) {
		addMissing(&c.Resources.Requests, c.Resources.Limits)
		for i := range ranges {
			for _, item := range ranges[i].Spec.Limits {
				if item.Type == corev1.LimitTypeContainer {
					addMissing(&c.Resources.Limits, item.Default)
					addMissing(&c.Resources.Requests, item.DefaultRequest)
				}
			}
		}
	}
}

// Validate returns the first of a pod's [Violations], or nil.
func Validate(pod *corev1.Pod) *Violation {
	if all := Violations(pod); len(all) > 0 {
		return &all[0]
	}
	return nil
}

// Violations returns a violation wherever a container requests more than its limit, or all containers request more than the pod-level resources.
func Violations(pod *corev1.Pod) (all []Violation) {
	for _, c := range allContainers(pod) {
		for _, name := range sortedNames(c.Resources.Requests) {
			request := c.Resources.Requests[name]
			if limit, ok := c.Resources.Limits[name]; ok && request.Cmp(limit) > 0 {
				all = append(all, Violation{Reason: RequestAboveLimit, Resource: name, RejectedBy: "the API server", Detail: fmt.Sprintf("rejects a %s request of %s above the limit of %s in container %s", name, &request, &limit, c.Name)})
			}
		}
	}
	if pod.Spec.Resources == nil {
		return all
	}
	sum := sumContainerRequests(pod)
	for _, podResources := range []corev1.ResourceList{pod.Spec.Resources.Requests, pod.Spec.Resources.Limits} {
		for _, name := range sortedNames(podResources) {
			podLevel := podResources[name]
			requested := sum[name]
			if requested.Cmp(podLevel) > 0 {
				all = append(all, Violation{Reason: RequestAboveLimit, Resource: name, RejectedBy: "the API server", Detail: fmt.Sprintf("rejects container requests of %s %s above the pod's %s", &requested, name, &podLevel)})
			}
		}
	}
	return all
}

// allContainers returns pointers to a pod's init and app containers.
func allContainers(pod *corev1.Pod) []*corev1.Container {
	var out []*corev1.Container
	for _, list := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range list {
			out = append(out, &list[i])
		}
	}
	return out
}

// addMissing copies the entries of defaults that *list lacks, and allocates the list if necessary.
func addMissing(list *corev1.ResourceList, defaults corev1.ResourceList) {
	for name, q := range defaults {
		if _, ok := (*list)[name]; !ok {
			if *list == nil {
				*list = corev1.ResourceList{}
			}
			(*list)[name] = q.DeepCopy()
		}
	}
}

func sortedNames(list corev1.ResourceList) []corev1.ResourceName {
	return slices.Sorted(maps.Keys(list))
}

func multiply(q resource.Quantity, n int) resource.Quantity {
	q = q.DeepCopy()
	q.Mul(int64(n)) // a product beyond int64 is kept as a decimal
	return q
}
