package scaledown

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file applies edits to the pods of an overlay.

// podEditFromTemplate converts a patch of a workload's pod template into the same patch for its pods. It returns false for any other edit.
func podEditFromTemplate(e change.Edit) (change.Edit, bool) {
	var patch struct {
		Spec struct{ Template json.RawMessage }
	}
	if e.APIVersion != "apps/v1" || json.Unmarshal(e.Patch, &patch) != nil || patch.Spec.Template == nil {
		return e, false
	}
	e.Patch = patch.Spec.Template
	return e, true
}

// patchesSpec reports whether the edit's patch has a top-level spec field.
func patchesSpec(e change.Edit) bool {
	var patch struct{ Spec json.RawMessage }
	return json.Unmarshal(e.Patch, &patch) == nil && patch.Spec != nil
}

// podEdit is an edit of a pod, or of its template.
type podEdit struct {
	change.Edit
	// amounts is set if the edit only sets requests and limits. Such edits reach every pod of a cluster, so they avoid the way through JSON.
	amounts *podAmounts
}

type podAmounts struct{ Containers, InitContainers []containerAmounts }

type containerAmounts struct {
	Name      string
	Resources struct{ Requests, Limits corev1.ResourceList }
}

// amountsOf returns nil if a patch of a pod does anything else than to set the amounts of containers.
func amountsOf(e change.Edit) *podAmounts {
	var patch struct{ Spec *podAmounts }
	decoder := json.NewDecoder(bytes.NewReader(e.Patch))
	decoder.DisallowUnknownFields()
	if e.Type != change.TypeStrategic || decoder.Decode(&patch) != nil || bytes.Contains(e.Patch, []byte("null")) {
		return nil
	}
	return patch.Spec
}

// withAmounts returns a copy of containers with the amounts merged into them. It returns false if one of those has no container.
func withAmounts(containers []corev1.Container, all []containerAmounts) ([]corev1.Container, bool) {
	containers = slices.Clone(containers)
	for _, amounts := range all {
		i := slices.IndexFunc(containers, func(c corev1.Container) bool { return c.Name == amounts.Name })
		if i < 0 {
			return nil, false
		}
		own := &containers[i].Resources
		own.Requests = facts.MergeResourceLists(own.Requests, amounts.Resources.Requests)
		if len(amounts.Resources.Limits) > 0 {
			own.Limits = facts.MergeResourceLists(own.Limits, amounts.Resources.Limits)
		}
	}
	return containers, true
}

// patchedPod returns a copy of the pod after an edit of it or of its template. For a template, it encodes only the fields that the edit can
// change.
func patchedPod(pod *corev1.Pod, e podEdit) (*corev1.Pod, error) {
	if e.Kind == "Pod" {
		return patchedCopy(pod, e.Edit)
	}
	if e.amounts != nil {
		containers, hasContainers := withAmounts(pod.Spec.Containers, e.amounts.Containers)
		inits, hasInits := withAmounts(pod.Spec.InitContainers, e.amounts.InitContainers)
		if hasContainers && hasInits {
			spec := pod.Spec
			spec.Containers = containers
			spec.InitContainers = inits
			return withSpec(*pod, spec), nil
		}
	}
	template := &corev1.PodTemplateSpec{Labels: pod.Labels, Annotations: pod.Annotations}
	changesSpec := patchesSpec(e.Edit)
	if changesSpec {
		template.Spec = pod.Spec
	}
	template, err := patchedCopy(template, e.Edit)
	rolled := *pod
	rolled.Labels = template.Labels
	rolled.Annotations = template.Annotations
	if changesSpec {
		return withSpec(rolled, template.Spec), err
	}
	return &rolled, err
}

// withSpec returns the pod with another spec, and without the status fields that still have the old requests.
func withSpec(pod corev1.Pod, spec corev1.PodSpec) *corev1.Pod {
	pod.Spec = spec
	pod.Status.ContainerStatuses = nil
	pod.Status.Resources = nil
	pod.Status.AllocatedResources = nil
	return &pod
}

// editPods applies the edits of pods and of their workloads' templates to copies of the pods, and returns the first error. It is an error
// if an edited pod does not exist. It removes the entries of the pods that it finds from edits.
func (o *Overlay) editPods(edits map[change.Object][]podEdit) (err error) {
	if len(edits) == 0 {
		return nil
	}
	namespaces := map[string]bool{}
	for target := range edits {
		namespaces[target.Namespace] = true
	}
	o.MapPods(func(pod *corev1.Pod) *corev1.Pod {
		if !namespaces[pod.Namespace] || err != nil {
			return pod
		}
		name := change.Pod(pod.Namespace, pod.Name)
		w, _ := o.origin.workloadOf(pod)
		for _, e := range slices.Concat(edits[name], edits[w.Object]) {
			pod, err = patchedPod(pod, e)
			if err != nil {
				err = fmt.Errorf("%s: %w", name, err)
				break
			}
		}
		delete(edits, name) // the pods that remain in edits were not found
		return pod
	})
	for target := range edits {
		if target.Kind == "Pod" && err == nil {
			return fmt.Errorf("a pod to change: %w", snapshot.ErrNoTarget)
		}
	}
	return err
}
