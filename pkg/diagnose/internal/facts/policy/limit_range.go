package policy

import (
	"fmt"
	"maps"
	"math"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
)

// CheckLimitRanges returns a pod's first violation of the LimitRanges, or nil. The pod's defaults must already be applied.
func CheckLimitRanges(pod *corev1.Pod, ranges []corev1.LimitRange) *Violation {
	return findLimitRangeViolation(pod, nil, ranges)
}

// minorCheckingOnlyChanges is the first version whose LimitRanger skips the values that a resize leaves alone (PodValidateLimitFunc).
const minorCheckingOnlyChanges = 38

// CheckLimitRangesForResize returns the first LimitRange violation of an in-place resize from stored to pod, or nil. minor is the API
// server's minor version, which decides whether unchanged values are checked too.
func CheckLimitRangesForResize(pod, stored *corev1.Pod, ranges []corev1.LimitRange, minor uint) *Violation {
	if minor < minorCheckingOnlyChanges {
		return CheckLimitRanges(pod, ranges)
	}
	return findLimitRangeViolation(pod, stored, ranges)
}

// findLimitRangeViolation returns a pod's first violation of the LimitRanges, or nil. stored is the pod before a resize, or nil. It must
// have the same containers as pod. A resource is not checked if the resize changes neither its request nor its limit.
func findLimitRangeViolation(pod, stored *corev1.Pod, ranges []corev1.LimitRange) *Violation {
	for i := range ranges {
		for index, item := range ranges[i].Spec.Limits {
			for position, resources := range resourcesForLimitType(pod, item.Type) {
				bounds := item
				if stored != nil {
					bounds = withoutUnchanged(item, resources, resourcesForLimitType(stored, item.Type)[position])
				}
				if v := checkLimitRangeItem(bounds, resources); v != nil {
					v.RejectedBy = "LimitRange " + ranges[i].Name
					v.Detail += " per " + strings.ToLower(string(item.Type))
					if b := v.Bound; b != nil {
						b.Kind = limitRangeKind
						b.Meta = &ranges[i].ObjectMeta
						b.Item = index
						b.ItemType = item.Type
					}
					return v
				}
			}
		}
	}
	return nil
}

// resourcesForLimitType returns the requests and limits that a LimitRange item of this type covers: each container's or the pod's total.
func resourcesForLimitType(pod *corev1.Pod, limitType corev1.LimitType) (resources []corev1.ResourceRequirements) {
	switch limitType {
	case corev1.LimitTypeContainer:
		for _, c := range allContainers(pod) {
			resources = append(resources, c.Resources)
		}
	case corev1.LimitTypePod:
		options := resourcehelper.PodResourcesOptions{ExcludeOverhead: true}
		resources = []corev1.ResourceRequirements{{Requests: resourcehelper.PodRequests(pod, options), Limits: cgroup.SumOfLimits(pod, options)}}
	}
	return resources
}

// withoutUnchanged returns a copy of a LimitRange item without its constraints on resources whose request and limit are both unchanged.
func withoutUnchanged(item corev1.LimitRangeItem, after, before corev1.ResourceRequirements) corev1.LimitRangeItem {
	item = *item.DeepCopy()
	for _, bounds := range []corev1.ResourceList{item.Min, item.Max, item.MaxLimitRequestRatio} {
		maps.DeleteFunc(bounds, func(name corev1.ResourceName, _ resource.Quantity) bool {
			return after.Requests[name].Equal(before.Requests[name]) && after.Limits[name].Equal(before.Limits[name])
		})
	}
	return item
}

// checkLimitRangeItem returns the first violation of a LimitRange item's min, max or maxLimitRequestRatio by r, or nil.
func checkLimitRangeItem(item corev1.LimitRangeItem, r corev1.ResourceRequirements) *Violation {
	for _, name := range sortedNames(item.Min) {
		minimum := item.Min[name]
		request, requested := r.Requests[name]
		limit, limited := r.Limits[name]
		limitTooLow := limited && limit.Cmp(minimum) < 0
		if !requested || request.Cmp(minimum) < 0 || limitTooLow {
			return &Violation{Reason: LimitRangeMin, Resource: name, Detail: fmt.Sprintf("requires at least %s of %s", &minimum, name)}
		}
	}
	for _, name := range sortedNames(item.Max) {
		maximum := item.Max[name]
		request := r.Requests[name]
		if limit, limited := r.Limits[name]; !limited || limit.Cmp(maximum) > 0 || request.Cmp(maximum) > 0 {
			v := &Violation{Reason: LimitRangeMax, Resource: name, Detail: fmt.Sprintf("requires a %s limit of at most %s", name, &maximum)}
			if limit.Cmp(maximum) > 0 {
				v.Bound = &Bound{Key: name, Current: maximum, Needed: limit}
			}
			return v
		}
	}
	for _, name := range sortedNames(item.MaxLimitRequestRatio) {
		ratio := item.MaxLimitRequestRatio[name]
		request := r.Requests[name]
		limit := r.Limits[name]
		if request.IsZero() || limit.IsZero() || exceedsRatio(limit, request, ratio) {
			return &Violation{Reason: LimitRangeRatio, Resource: name, Detail: fmt.Sprintf("requires a %s limit of at most %g times the request", name, ratio.AsApproximateFloat64())}
		}
	}
	return nil
}

// exceedsRatio reports whether limit divided by request exceeds ratio. It compares in thousandths, as the LimitRanger does.
func exceedsRatio(limit, request, ratio resource.Quantity) bool {
	return inMilli(limit)/inMilli(request)*1000 > inMilli(ratio)
}

func inMilli(q resource.Quantity) float64 { return math.Round(q.AsApproximateFloat64() * 1000) }

// MinRequest returns the smallest container request, in cores or bytes, that the LimitRanges allow. limit is nil if there is none.
func MinRequest(name corev1.ResourceName, limit *resource.Quantity, ranges []corev1.LimitRange) (minRequest float64) {
	if limit != nil {
		minRequest, _ = MinRequestForLimit(name, *limit, ranges)
	}
	for i := range ranges {
		for _, item := range ranges[i].Spec.Limits {
			if minimum := item.Min[name]; item.Type == corev1.LimitTypeContainer {
				minRequest = max(minRequest, minimum.AsApproximateFloat64())
			}
		}
	}
	return minRequest
}

// MinRequestForLimit returns the smallest container request, in cores or bytes, that every maxLimitRequestRatio allows with this limit,
// and the name of the strictest LimitRange. It returns 0 if no ratio applies.
func MinRequestForLimit(name corev1.ResourceName, limit resource.Quantity, ranges []corev1.LimitRange) (minRequest float64, rangeName string) {
	for i := range ranges {
		for _, item := range ranges[i].Spec.Limits {
			ratio := item.MaxLimitRequestRatio[name]
			ratioApplies := item.Type == corev1.LimitTypeContainer && inMilli(ratio) >= 1000 // A valid ratio is at least 1.
			if !ratioApplies {
				continue
			}
			if request := inMilli(limit) / inMilli(ratio); request > minRequest {
				minRequest = request
				rangeName = ranges[i].Name
			}
		}
	}
	return minRequest, rangeName
}

func sumContainerRequests(pod *corev1.Pod) corev1.ResourceList {
	return resourcehelper.AggregateContainerRequests(pod, resourcehelper.PodResourcesOptions{})
}
