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

// admissionIn reads the LimitRanges of a namespace. If they were not read, their defaults are inferred from the pod.
func admissionIn(s *snapshot.Snapshot, namespace string, pod *corev1.Pod) localAdmission {
	ranges, err := s.LimitRanges()
	a := localAdmission{ranges: inNamespace(ranges, namespace), pod: pod}
	if unread := err != nil || s.Partial("cluster/limitranges.json") != nil; unread && len(a.ranges) == 0 && pod != nil {
		_, defaults := withoutDefaults(pod)
		a.ranges = []corev1.LimitRange{{Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{defaults}}}}
	}
	return a
}

// withoutDefaults splits a pod's spec into what its author wrote, and the amounts that a LimitRange set.
func withoutDefaults(pod *corev1.Pod) (*corev1.PodSpec, corev1.LimitRangeItem) {
	c, spec := facts.NewUnreadPod(nil, pod), pod.Spec.DeepCopy()
	defaults := corev1.LimitRangeItem{Type: corev1.LimitTypeContainer, Default: corev1.ResourceList{}, DefaultRequest: corev1.ResourceList{}}
	for _, k := range slices.Concat(spec.InitContainers, spec.Containers) {
		for name, q := range k.Resources.Limits {
			if c.DefaultLimit(k.Name, name) {
				defaults.Default[name] = q
				delete(k.Resources.Limits, name)
			}
		}
		for name, q := range k.Resources.Requests {
			if c.DefaultRequest(k.Name, name) {
				defaults.DefaultRequest[name] = q
				delete(k.Resources.Requests, name)
			}
		}
	}
	return spec, defaults
}

// admit is the spec of the pod that is created from a template.
func (a localAdmission) admit(template corev1.PodTemplateSpec) *corev1.PodSpec {
	pod := &corev1.Pod{Spec: *template.Spec.DeepCopy()}
	policy.Default(pod, a.ranges)
	if a.pod != nil {
		inject(&pod.Spec, template.Annotations, a.pod)
	}
	return &pod.Spec
}

// Admitted are the requests and limits of a container in the workload's template, with the defaults that a new pod gets now. It is
// false if the template was not read or lacks the container.
func Admitted(c *facts.Pod, container string) (corev1.ResourceRequirements, bool) {
	k := c.Template(container)
	if k == nil {
		return corev1.ResourceRequirements{}, false
	}
	pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: *k.Resources.DeepCopy()}}}}
	policy.Default(pod, presentRanges(c))
	return pod.Spec.Containers[0].Resources, true
}

// presentRanges are the LimitRanges whose defaults the next pod gets.
func presentRanges(c *facts.Pod) []corev1.LimitRange {
	if c.Snap == nil {
		return nil
	}
	return admissionIn(c.Snap, c.Object.Namespace, c.Object).ranges
}

// newDefaults are the amounts that a LimitRange gives the container of the next pod, where this pod has others.
func (in intent) newDefaults() corev1.ResourceRequirements {
	admitted, ok := Admitted(in.pod, in.want.Container)
	if !ok || in.restores {
		return corev1.ResourceRequirements{}
	}
	written := in.pod.Template(in.want.Container).Resources
	k, _ := in.pod.ContainerNamed(in.want.Container)
	keepNew := func(amounts, written, present corev1.ResourceList) {
		maps.DeleteFunc(amounts, func(name corev1.ResourceName, q resource.Quantity) bool {
			_, set := written[name]
			return set || q.Equal(present[name])
		})
	}
	keepNew(admitted.Limits, written.Limits, k.Resources.Limits)
	keepNew(admitted.Requests, facts.Merged(written.Limits, written.Requests), k.Resources.Requests)
	return admitted
}

// pinned adds to the change each request that the edit would alter as a side effect. A request that a template lacks defaults to the limit,
// before any LimitRange applies, so a new limit changes it.
func (in intent) pinned(template *corev1.PodSpec) intent {
	if template == nil || in.restores || facts.ContainerIn(template, in.want.Container) == nil {
		return in
	}
	edited := template.DeepCopy()
	applyTo(edited, in.want)
	a := admissionIn(in.pod.Snap, in.pod.Object.Namespace, in.pod.Object)
	before := facts.ResourcesIn(a.admit(corev1.PodTemplateSpec{Spec: *template}), in.want.Container)
	after := facts.ResourcesIn(a.admit(corev1.PodTemplateSpec{Spec: *edited}), in.want.Container)
	for _, name := range slices.Sorted(maps.Keys(before.Requests)) {
		request := before.Requests[name]
		_, asked := in.want.Own.Requests[name]
		limit, limited := after.Limits[name]
		if aboveLimit := limited && request.Cmp(limit) > 0; asked || aboveLimit || request.Equal(after.Requests[name]) {
			continue
		}
		in.want.Own.Requests = facts.Merged(in.want.Own.Requests, corev1.ResourceList{name: request})
		in.summary = check.Sentences(in.summary, fmt.Sprintf("Setting requests.%s keeps it at %s.", name, &request))
	}
	return in
}
