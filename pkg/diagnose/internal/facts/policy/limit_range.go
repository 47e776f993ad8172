package policy

import (
	"fmt"
	"math"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
)

// LimitRanges checks a defaulted pod against the LimitRanges of its namespace.
func LimitRanges(pod *corev1.Pod, ranges []corev1.LimitRange) *Violation {
	for i := range ranges {
		for index, item := range ranges[i].Spec.Limits {
			var subjects []corev1.ResourceRequirements
			per := "container"
			switch item.Type {
			case corev1.LimitTypeContainer:
				for _, c := range containers(pod) {
					subjects = append(subjects, c.Resources)
				}
			case corev1.LimitTypePod:
				options := resourcehelper.PodResourcesOptions{ExcludeOverhead: true}
				per, subjects = "pod", []corev1.ResourceRequirements{{Requests: resourcehelper.PodRequests(pod, options), Limits: resourcehelper.PodLimits(pod, options)}}
			}
			for _, r := range subjects {
				if v := limitRangeViolation(item, r); v != nil {
					v.By, v.Detail = "LimitRange "+ranges[i].Name, v.Detail+" per "+per
					if b := v.Bound; b != nil {
						b.Kind, b.Meta, b.Item, b.ItemType = limitRangeKind, &ranges[i].ObjectMeta, index, item.Type
					}
					return v
				}
			}
		}
	}
	return nil
}

func limitRangeViolation(item corev1.LimitRangeItem, r corev1.ResourceRequirements) *Violation {
	for _, name := range sorted(item.Min) {
		least := item.Min[name]
		request, requested := r.Requests[name]
		limit, limited := r.Limits[name]
		limitTooLow := limited && limit.Cmp(least) < 0
		if !requested || request.Cmp(least) < 0 || limitTooLow {
			return &Violation{Reason: LimitRangeMin, Resource: name, Detail: fmt.Sprintf("requires at least %s of %s", &least, name)}
		}
	}
	for _, name := range sorted(item.Max) {
		most, request := item.Max[name], r.Requests[name]
		if limit, limited := r.Limits[name]; !limited || limit.Cmp(most) > 0 || request.Cmp(most) > 0 {
			v := &Violation{Reason: LimitRangeMax, Resource: name, Detail: fmt.Sprintf("requires a %s limit of at most %s", name, &most)}
			if limit.Cmp(most) > 0 {
				v.Bound = &Bound{Key: name, Now: most, Needed: limit}
			}
			return v
		}
	}
	for _, name := range sorted(item.MaxLimitRequestRatio) {
		ratio, request, limit := item.MaxLimitRequestRatio[name], r.Requests[name], r.Limits[name]
		if request.IsZero() || limit.IsZero() || exceedsRatio(limit, request, ratio) {
			return &Violation{Reason: LimitRangeRatio, Resource: name, Detail: fmt.Sprintf("requires a %s limit of at most %g times the request", name, ratio.AsApproximateFloat64())}
		}
	}
	return nil
}

// exceedsRatio compares in thousandths, as the LimitRanger does.
func exceedsRatio(limit, request, ratio resource.Quantity) bool {
	return inMilli(limit)/inMilli(request)*1000 > inMilli(ratio)
}

func inMilli(q resource.Quantity) float64 { return math.Round(q.AsApproximateFloat64() * 1000) }

// LeastRequest is the smallest request that every maxLimitRequestRatio for containers allows beside a limit, with the name of
// the LimitRange that decides. It is 0 if there is no such ratio.
func LeastRequest(name corev1.ResourceName, limit resource.Quantity, ranges []corev1.LimitRange) (least float64, by string) {
	for i := range ranges {
		for _, item := range ranges[i].Spec.Limits {
			if ratio := item.MaxLimitRequestRatio[name]; item.Type == corev1.LimitTypeContainer && inMilli(ratio) >= 1000 {
				if request := inMilli(limit) / inMilli(ratio); request > least {
					least, by = request, ranges[i].Name
				}
			}
		}
	}
	return least, by
}

func containerRequests(pod *corev1.Pod) corev1.ResourceList {
	return resourcehelper.AggregateContainerRequests(pod, resourcehelper.PodResourcesOptions{})
}
