package admission

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/internal/apijson"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Template is a pod to simulate, and where it was read.
type Template struct {
	*corev1.Pod
	// Source as evidence names it: "file:pod.yaml", "api:pods/NS/NAME".
	Source string
	// File is the pod's position in its file. Ignored are the fields there that this version does not know.
	File    string
	Ignored []string
	// Replicas is how many such pods the workload has, 1 for a pod alone.
	Replicas int

	scaledToZero bool        // whatif checks such a workload with one pod
	original     *corev1.Pod // the pod in the cluster, or nil if the template is from a file
}

// podTemplatePaths maps each kind that contains a pod to the path of that pod in the object.
var podTemplatePaths = map[string][]string{
	"Pod": {}, "PodTemplate": {"template"}, "CronJob": {"spec", "jobTemplate", "spec", "template"},
	"Deployment": {"spec", "template"}, "ReplicaSet": {"spec", "template"}, "StatefulSet": {"spec", "template"}, "DaemonSet": {"spec", "template"},
	"Job": {"spec", "template"}, "ReplicationController": {"spec", "template"},
}

// workloadTypes are the kinds whose fields outside the pod, such as replicas, are checked too.
var workloadTypes = map[string]any{
	"Deployment": appsv1.Deployment{}, "ReplicaSet": appsv1.ReplicaSet{}, "StatefulSet": appsv1.StatefulSet{}, "DaemonSet": appsv1.DaemonSet{},
	"Job": batchv1.Job{}, "CronJob": batchv1.CronJob{}, "ReplicationController": corev1.ReplicationController{},
}

// removedAPIVersions maps the removed API versions of these kinds to their replacements.
var removedAPIVersions = map[string]string{
	"extensions/v1beta1": "apps/v1", "apps/v1beta1": "apps/v1", "apps/v1beta2": "apps/v1", "batch/v1beta1": "batch/v1", "batch/v2alpha1": "batch/v1",
}

// apiVersionOf returns the apiVersion of a kind that is a pod or has a pod template.
func apiVersionOf(kind string) string {
	switch kind {
	case "Pod", "PodTemplate", "ReplicationController":
		return "v1"
	case "Job", "CronJob":
		return "batch/v1"
	}
	return "apps/v1"
}

// HasPodTemplate reports whether objects of a kind are a pod or have a pod template.
func HasPodTemplate(kind string) bool { return podTemplatePaths[kind] != nil }

// Templates returns the pods in manifests: Pods, PodTemplates, and the pod templates of workloads. It skips objects of other kinds.
func Templates(objects []manifest.Object) ([]Template, error) {
	var out []Template
	for _, o := range objects {
		t, has, err := templateIn(o)
		if err != nil {
			return nil, err
		}
		if has {
			out = append(out, t)
		}
		if len(out) > maxReplicas {
			return nil, fmt.Errorf("%s: more than %d pods", o.Place, maxReplicas)
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("no pod or workload with a pod template found in %s", manifest.Kinds(objects))
	}
	return out, nil
}

// templateIn returns the pod or the pod template of an object. ok is false for a kind that has neither.
func templateIn(o manifest.Object) (t Template, ok bool, err error) {
	path, ok := podTemplatePaths[o.Kind]
	if !ok {
		for kind := range podTemplatePaths {
			if strings.EqualFold(kind, o.Kind) {
				return t, false, o.Wrap(fmt.Errorf("unknown kind %s: did you mean %s?", o.Kind, kind))
			}
		}
		return t, false, nil
	}
	t, err = templateAt(o, path)
	if err != nil {
		err = o.Wrap(fmt.Errorf("%s %q: %w", o.Kind, check.Clip(o.Name), err))
	}
	return t, true, err
}

// templateAt validates a manifest, and decodes the pod or pod template at path.
func templateAt(o manifest.Object, path []string) (Template, error) {
	if replacement := removedAPIVersions[o.APIVersion]; replacement != "" {
		return Template{}, fmt.Errorf("%s is no longer served: use apiVersion %s", o.APIVersion, replacement)
	}
	if version := apiVersionOf(o.Kind); o.APIVersion != "" && o.APIVersion != version {
		return Template{}, fmt.Errorf("no kind %s in %s: use apiVersion %s", o.Kind, check.Clip(o.APIVersion), version)
	}
	if err := snapshot.CheckQuantities(o.JSON); err != nil {
		return Template{}, err
	}
	text, err := rawJSONAt(o.JSON, path)
	if err != nil {
		return Template{}, err
	}
	t := Template{Pod: &corev1.Pod{}, Source: "file:" + o.File, File: o.Place}
	workloadType, known := workloadTypes[o.Kind]
	if known {
		t.Ignored, err = manifest.CheckFields(o.JSON, "", workloadType)
	} else {
		t.Ignored, err = manifest.CheckFields(text, strings.Join(path, "."), t.Pod)
	}
	if err != nil {
		return Template{}, err
	}
	if err := manifest.CheckAmounts(text, strings.Join(path, ".")); err != nil {
		return Template{}, err
	}
	t.Replicas, err = replicasOf(o)
	if err != nil {
		return Template{}, err
	}
	if err := apijson.Unmarshal(text, t.Pod); err != nil { // a pod template has only fields that a pod has too
		return Template{}, err
	}
	t.scaledToZero = t.Replicas == 0
	t.Replicas = max(t.Replicas, 1)
	pod := t.Pod
	pod.Status = corev1.PodStatus{}
	pod.Name = o.Name
	if inWorkload := len(path) > 0; pod.Namespace == "" || inWorkload {
		pod.Namespace = cmp.Or(o.Namespace, corev1.NamespaceDefault)
	}
	kubelet.RoundUp(pod)
	return t, validatePod(pod)
}

// TemplateOf returns a template for another pod like one in the snapshot.
func TemplateOf(pod *corev1.Pod) (Template, error) {
	p := &corev1.Pod{Namespace: pod.Namespace, Name: pod.Name, Labels: pod.Labels, Spec: *pod.Spec.DeepCopy()}
	p.Spec.NodeName = ""
	kubelet.RoundUp(p)
	if err := validatePod(p); err != nil {
		return Template{}, fmt.Errorf("pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	return Template{Pod: p, Source: "api:pods/" + pod.Namespace + "/" + pod.Name, original: pod}, nil
}

// validatePod returns an error if the API server would reject the pod's name, containers or resources, or if its amounts would overflow the
// resource managers' sums.
func validatePod(pod *corev1.Pod) error {
	if pod.Name == "" {
		return errors.New("metadata.name is missing")
	}
	if fragment.LacksContainers(pod) {
		return errors.New("spec.containers is empty")
	}
	seen := map[string]bool{}
	for _, list := range []struct {
		field string
		of    []corev1.Container
	}{{"spec.initContainers", pod.Spec.InitContainers}, {"spec.containers", pod.Spec.Containers}} {
		for i := range list.of {
			c := &list.of[i]
			switch {
			case c.Name == "":
				return fmt.Errorf("%s[%d].name is missing", list.field, i)
			case seen[c.Name]:
				return fmt.Errorf("%s[%d].name %q is a duplicate", list.field, i, check.Clip(c.Name))
			}
			seen[c.Name] = true
			if err := validateResources(c.Resources); err != nil {
				return fmt.Errorf("%s[%s].%w", list.field, check.Clip(c.Name), err)
			}
		}
	}
	if err := validateResources(kubelet.PodResources(pod)); err != nil {
		return fmt.Errorf("spec.%w", err)
	}
	if err := kubelet.ValidAmounts("spec.overhead", pod.Spec.Overhead); err != nil {
		return err
	}
	return kubelet.CountableRequests(pod)
}

// validateResources returns an error if an amount is invalid, or if a request exceeds its limit.
func validateResources(r corev1.ResourceRequirements) error {
	for _, list := range []struct {
		name string
		of   corev1.ResourceList
	}{{"requests", r.Requests}, {"limits", r.Limits}} {
		if err := kubelet.ValidAmounts("resources."+list.name, list.of); err != nil {
			return err
		}
	}
	for _, name := range kubelet.SortedNames(r.Requests) {
		request := r.Requests[name]
		limit := r.Limits[name]
		if _, limited := r.Limits[name]; limited && request.Cmp(limit) > 0 {
			return fmt.Errorf("resources.requests[%s] %s is more than the limit %s", check.Clip(string(name)), request.String(), limit.String())
		}
	}
	return nil
}

// rawJSONAt returns the value that the keys of path lead to in a JSON object. It returns an error if a key is missing.
func rawJSONAt(text json.RawMessage, path []string) (json.RawMessage, error) {
	for i, key := range path {
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(text, &fields); err != nil {
			return nil, err
		}
		text = fields[key]
		if len(text) == 0 {
			return nil, fmt.Errorf("%s is missing", strings.Join(path[:i+1], "."))
		}
	}
	return text, nil
}
