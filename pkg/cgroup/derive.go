package cgroup

import (
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	helper "k8s.io/component-helpers/resource"
)

// Derivation is a file with the request or limit that it follows from.
type Derivation struct {
	FileValues
	// Field is such as "limits.cpu", or "" if only the kubelet's configuration decides. Amount is "" if the field is not set.
	Field, Amount string
	// PodLevel is set if the amount is that of the pod's spec.resources.
	PodLevel bool
}

// specField is a request or limit, with the files that it decides.
type specField struct {
	resource corev1.ResourceName
	isLimit  bool
	files    []string
}

// Derive returns what each request and limit of a container becomes, or those of the pod if container is "". Unlike [ContainerValues]
// and [PodValues], it includes oom_score_adj and the files that keep the kernel's default.
func Derive(pod *corev1.Pod, container string, s Settings) []Derivation {
	var derivations []Derivation
	written := writtenValues(pod, container, s)
	for _, field := range specFields(pod, s) {
		derivation := field.origin(pod, container, s)
		for _, file := range field.files {
			i := slices.IndexFunc(written, func(values FileValues) bool { return values.File == file })
			if i >= 0 {
				derivation.FileValues = written[i]
			} else if value, ok := unwrittenValue(file, container, s); ok {
				derivation.FileValues = FileValues{File: file, Accept: []Value{value}}
			} else {
				continue
			}
			derivations = append(derivations, derivation)
		}
	}
	return derivations
}

func specFields(pod *corev1.Pod, s Settings) []specField {
	fields := []specField{
		{corev1.ResourceCPU, false, []string{"cpu.weight"}},
		{corev1.ResourceCPU, true, []string{"cpu.max"}},
		{corev1.ResourceMemory, false, []string{"oom_score_adj", "memory.min", "memory.low", "memory.swap.max"}},
		{corev1.ResourceMemory, true, []string{"memory.max", "memory.high"}},
	}
	for _, name := range slices.Sorted(maps.Keys(podRequests(pod, s.PodLevelResources))) {
		if size, ok := hugepageSize(name); ok {
			fields = append(fields, specField{name, true, []string{"hugetlb." + hugepageName(size) + ".max"}})
		}
	}
	return append(fields, specField{files: []string{"memory.oom.group", "pids.max"}})
}

func writtenValues(pod *corev1.Pod, container string, s Settings) []FileValues {
	if container == "" {
		return PodValues(pod, Desired, s)
	}
	values, _ := ContainerValues(pod, container, Desired, s) // nothing is written for an unknown container
	if score, err := oomScoreOf(pod, container, s.CapacityMemory, s.Minor); err == nil {
		value := Value{Text: strconv.Itoa(score.adj), Rule: score.rule, Arithmetic: score.arithmetic}
		values = append(values, FileValues{File: "oom_score_adj", Accept: []Value{value}})
	}
	return values
}

// unwrittenValue returns the default of a file that nobody writes. It returns false if the file may be written with an unknown value.
func unwrittenValue(file, container string, s Settings) (Value, bool) {
	text, hasDefault := DefaultText(file)
	value := Value{Text: text, Rule: "never set"}
	isLimit := file == "cpu.max" || file == "memory.max"
	switch {
	case file == "memory.swap.max", file == "memory.high" && s.MemoryQoS && s.ReservableMemory <= 0:
		return Value{}, false
	case file == "cpu.max" && !s.CFSQuota:
		value.Rule = "no quota: cpuCFSQuota is false"
	case isLimit && container == "":
		value.Rule = "a container has no limit"
	case isLimit:
		value.Rule = "no memory limit"
	}
	return value, hasDefault
}

// origin returns a derivation that has only the field and its amount.
func (f specField) origin(pod *corev1.Pod, container string, s Settings) Derivation {
	if f.resource == "" {
		return Derivation{}
	}
	var podLevel, own corev1.ResourceRequirements
	if s.PodLevelResources && helper.IsPodLevelResourcesSet(pod) {
		podLevel = *pod.Spec.Resources
	}
	if spec, ok := FindContainer(pod, container); ok {
		own = spec.Resources
		if _, requested := own.Requests[f.resource]; f.resource == corev1.ResourceCPU && !requested {
			_, limited := cpuLimit(pod, spec, s.PodLevelResources)
			f.isLimit = f.isLimit || limited // without a request, the weight follows the limit
		}
	} else if !f.isLimit {
		own.Requests = podRequests(pod, s.PodLevelResources)
	} else if _, isHuge := hugepageSize(f.resource); isHuge || everyContainerLimits(pod, f.resource, s.PodLevelResources) {
		own.Limits = podLimits(pod, s.PodLevelResources)
	}
	derivation := f.in(own)
	inherited := f.in(podLevel)
	if inherited.Amount != "" && (container == "" || derivation.Amount == "") {
		inherited.PodLevel = true
		return inherited
	}
	return derivation
}

func (f specField) in(resources corev1.ResourceRequirements) Derivation {
	derivation := Derivation{Field: "requests." + string(f.resource)}
	amount := resources.Requests[f.resource]
	if f.isLimit {
		derivation.Field = "limits." + string(f.resource)
		amount = resources.Limits[f.resource]
	}
	if !amount.IsZero() {
		derivation.Amount = amount.String()
	}
	return derivation
}
