package fix

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// localAdmission is the model of what the API server and the known injectors add to a pod template.
type localAdmission struct {
	ranges []corev1.LimitRange
	// pod is an earlier result of admission, or nil.
	pod *corev1.Pod
}

// newLocalAdmission returns the admission model with the LimitRanges of a namespace. If they were not read, their defaults are inferred
// from the pod, which may be nil.
func newLocalAdmission(s *snapshot.Snapshot, namespace string, pod *corev1.Pod) localAdmission {
	ranges, err := s.LimitRanges()
	a := localAdmission{ranges: inNamespace(ranges, namespace), pod: pod}
	if unread := err != nil || s.Partial("cluster/limitranges.json") != nil; unread && len(a.ranges) == 0 && pod != nil {
		_, defaults := splitLimitRangeDefaults(pod)
		a.ranges = []corev1.LimitRange{{Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{defaults}}}}
	}
	return a
}

// splitLimitRangeDefaults returns a copy of the pod's spec without the requests and limits that a LimitRange set, and those defaults.
func splitLimitRangeDefaults(pod *corev1.Pod) (*corev1.PodSpec, corev1.LimitRangeItem) {
	podFacts := facts.NewPodWithoutCgroups(nil, pod)
	spec := pod.Spec.DeepCopy()
	defaults := corev1.LimitRangeItem{Type: corev1.LimitTypeContainer, Default: corev1.ResourceList{}, DefaultRequest: corev1.ResourceList{}}
	for _, container := range slices.Concat(spec.InitContainers, spec.Containers) {
		for name, q := range container.Resources.Limits {
			if podFacts.DefaultLimit(container.Name, name) {
				defaults.Default[name] = q
				delete(container.Resources.Limits, name)
			}
		}
		for name, q := range container.Resources.Requests {
			if podFacts.DefaultRequest(container.Name, name) {
				defaults.DefaultRequest[name] = q
				delete(container.Resources.Requests, name)
			}
		}
	}
	return spec, defaults
}

// admit returns the spec of a pod created from the template, with default requests and limits and injected containers.
func (a localAdmission) admit(template corev1.PodTemplateSpec) *corev1.PodSpec {
	pod := &corev1.Pod{Spec: *template.Spec.DeepCopy()}
	policy.ApplyDefaults(pod, a.ranges)
	if a.pod != nil {
		addInjectedContainers(&pod.Spec, template.Annotations, a.pod)
	}
	return &pod.Spec
}

// DefaultedResources returns a container's requests and limits in the workload's template, with the defaults that admission would
// add to a new pod. It returns false if the template was not read or lacks the container.
func DefaultedResources(podFacts *facts.Pod, container string) (corev1.ResourceRequirements, bool) {
	spec := podFacts.Template(container)
	if spec == nil {
		return corev1.ResourceRequirements{}, false
	}
	pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: *spec.Resources.DeepCopy()}}}}
	policy.ApplyDefaults(pod, currentLimitRanges(podFacts))
	return pod.Spec.Containers[0].Resources, true
}

// currentLimitRanges returns the LimitRanges of the pod's namespace, or one inferred from the pod if they were not read.
func currentLimitRanges(pod *facts.Pod) []corev1.LimitRange {
	if pod.Snap == nil {
		return nil
	}
	return newLocalAdmission(pod.Snap, pod.Object.Namespace, pod.Object).ranges
}

// changedDefaults returns the LimitRange defaults that the container would get in a new pod and that differ from its current values.
func (in intent) changedDefaults() corev1.ResourceRequirements {
	admitted, ok := DefaultedResources(in.pod, in.want.Container)
	if !ok || in.restoresRevision {
		return corev1.ResourceRequirements{}
	}
	inTemplate := in.pod.Template(in.want.Container).Resources
	container, _ := in.pod.ContainerNamed(in.want.Container)
	keepChangedDefaults := func(amounts, inTemplate, current corev1.ResourceList) {
		maps.DeleteFunc(amounts, func(name corev1.ResourceName, q resource.Quantity) bool {
			_, set := inTemplate[name]
			return set || q.Equal(current[name])
		})
	}
	keepChangedDefaults(admitted.Limits, inTemplate.Limits, container.Resources.Limits)
	keepChangedDefaults(admitted.Requests, facts.MergeResourceLists(inTemplate.Limits, inTemplate.Requests), container.Resources.Requests)
	return admitted
}

// withRequestsPreserved extends the fix to set explicitly each request that would otherwise change as a side effect.
// A request missing from the template defaults to the limit, before any LimitRange applies, so a new limit would change it.
func (in intent) withRequestsPreserved(template *corev1.PodSpec) intent {
	if template == nil || in.restoresRevision || facts.ContainerIn(template, in.want.Container) == nil {
		return in
	}
	in.want.Others = slices.Clone(in.want.Others)
	for i, other := range in.want.Others {
		in.want.Others[i] = in.forContainer(other).withRequestsPreserved(template).want
	}
	edited := template.DeepCopy()
	applyResources(edited, in.want)
	admission := newLocalAdmission(in.pod.Snap, in.pod.Object.Namespace, in.pod.Object)
	before := facts.ResourcesIn(admission.admit(corev1.PodTemplateSpec{Spec: *template}), in.want.Container)
	after := facts.ResourcesIn(admission.admit(corev1.PodTemplateSpec{Spec: *edited}), in.want.Container)
	for _, name := range slices.Sorted(maps.Keys(before.Requests)) {
		request := before.Requests[name]
		_, setByFix := in.want.Own.Requests[name]
		limit, limited := after.Limits[name]
		if name == corev1.ResourceMemory && request.Value() < facts.LeastStartable && request.Equal(before.Limits[name]) {
			continue // it is only a copy of a limit in which nothing can run
		}
		if aboveLimit := limited && request.Cmp(limit) > 0; setByFix || aboveLimit || request.Equal(after.Requests[name]) {
			continue
		}
		in.want.Own.Requests = facts.MergeResourceLists(in.want.Own.Requests, corev1.ResourceList{name: request})
		in.summary = check.Sentences(in.summary, fmt.Sprintf("Setting requests.%s keeps it at %s.", name, &request))
	}
	return in
}
