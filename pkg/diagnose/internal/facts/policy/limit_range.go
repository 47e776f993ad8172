package policy

import (
	"fmt"
	"maps"
	"math"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
)

// CheckLimitRanges returns a defaulted pod's first violation of the LimitRanges, or nil.
func CheckLimitRanges(pod *corev1.Pod, ranges []corev1.LimitRange) *Violation {
	return limitRanges(pod, nil, ranges)
}

// minorCheckingOnlyChanges is the first version whose LimitRanger skips the values that a resize leaves alone (PodValidateLimitFunc).
const minorCheckingOnlyChanges = 38

// LimitRangesOfResize is [CheckLimitRanges] for an in-place resize of a stored pod, on an API server of that minor version.
func LimitRangesOfResize(pod, stored *corev1.Pod, ranges []corev1.LimitRange, minor uint) *Violation {
	if minor < minorCheckingOnlyChanges {
		return CheckLimitRanges(pod, ranges)
	}
	return limitRanges(pod, stored, ranges)
}

// limitRanges skips the values that stored has too. stored is nil, or has the same containers.
func limitRanges(pod, stored *corev1.Pod, ranges []corev1.LimitRange) *Violation {
	for i := range ranges {
		for index, item := range ranges[i].Spec.Limits {
			for at, r := range subjectsOf(pod, item.Type) {
				bounds := item
				if stored != nil {
					bounds = withoutUnchanged(item, r, subjectsOf(stored, item.Type)[at])
				}
				if v := limitRangeViolation(bounds, r); v != nil {
					v.By, v.Detail = "LimitRange "+ranges[i].Name, v.Detail+" per "+strings.ToLower(string(item.Type))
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

// subjectsOf are the requests and limits that a type of item bounds.
func subjectsOf(pod *corev1.Pod, of corev1.LimitType) (subjects []corev1.ResourceRequirements) {
	switch of {
	case corev1.LimitTypeContainer:
		for _, c := range allContainers(pod) {
			subjects = append(subjects, c.Resources)
		}
	case corev1.LimitTypePod:
		options := resourcehelper.PodResourcesOptions{ExcludeOverhead: true}
		subjects = []corev1.ResourceRequirements{{Requests: resourcehelper.PodRequests(pod, options), Limits: resourcehelper.PodLimits(pod, options)}}
	}
	return subjects
}

// withoutUnchanged drops the bounds of each resource whose request and limit both stay the same.
func withoutUnchanged(item corev1.LimitRangeItem, now, before corev1.ResourceRequirements) corev1.LimitRangeItem {
	item = *item.DeepCopy()
	for _, bounds := range []corev1.ResourceList{item.Min, item.Max, item.MaxLimitRequestRatio} {
		maps.DeleteFunc(bounds, func(name corev1.ResourceName, _ resource.Quantity) bool {
			return now.Requests[name].Equal(before.Requests[name]) && now.Limits[name].Equal(before.Limits[name])
		})
	}
	return item
}

func limitRangeViolation(item corev1.LimitRangeItem, r corev1.ResourceRequirements) *Violation {
	for _, name := range sortedNames(item.Min) {
		least := item.Min[name]
		request, requested := r.Requests[name]
		limit, limited := r.Limits[name]
		limitTooLow := limited && limit.Cmp(least) < 0
		if !requested || request.Cmp(least) < 0 || limitTooLow {
			return &Violation{Reason: LimitRangeMin, Resource: name, Detail: fmt.Sprintf("requires at least %s of %s", &least, name)}
		}
	}
	for _, name := range sortedNames(item.Max) {
		most, request := item.Max[name], r.Requests[name]
		if limit, limited := r.Limits[name]; !limited || limit.Cmp(most) > 0 || request.Cmp(most) > 0 {
			v := &Violation{Reason: LimitRangeMax, Resource: name, Detail: fmt.Sprintf("requires a %s limit of at most %s", name, &most)}
			if limit.Cmp(most) > 0 {
				v.Bound = &Bound{Key: name, Now: most, Needed: limit}
			}
			return v
		}
	}
	for _, name := range sortedNames(item.MaxLimitRequestRatio) {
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

func sumContainerRequests(pod *corev1.Pod) corev1.ResourceList {
	return resourcehelper.AggregateContainerRequests(pod, resourcehelper.PodResourcesOptions{})
}
