package managed

import (
	"cmp"
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/writers"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// managedObject is an API object that a fix edits, with the tools and owners that manage it.
type managedObject struct {
	change.Object
	objectFields
	// template is empty for an object without pods.
	template corev1.PodTemplateSpec
	// workload is nil for any other object, and without a pod.
	workload *facts.Workload
	facts.Origin
	// kubectlEdits are the fields that kubectl has set in what the tool applies.
	kubectlEdits []writers.Edit
	// layers are the places that can set the object's fields.
	layers []values.Layer
	// startsNoSync is set if the deployer ignores every field that the fix changes.
	startsNoSync bool
}

// objectFields are the fields that a fix may change, decoded from an object of any kind.
type objectFields struct {
	Metadata metav1.ObjectMeta
	Spec     struct {
		Template    corev1.PodTemplateSpec
		JobTemplate struct {
			Spec struct{ Template corev1.PodTemplateSpec }
		}
		Replicas, MinReplicas, MinAvailable, MaxUnavailable *intstr.IntOrString
	}
}

// counts returns replicas, minReplicas, minAvailable and maxUnavailable, each nil if it is unset.
func (f objectFields) counts() map[values.Kind]*intstr.IntOrString {
	return map[values.Kind]*intstr.IntOrString{
		values.Replicas: f.Spec.Replicas, values.MinReplicas: f.Spec.MinReplicas, values.MinAvailable: f.Spec.MinAvailable, values.MaxUnavailable: f.Spec.MaxUnavailable,
	}
}

// subjectPod returns the pod that the subject names, or nil if the subject is not a pod in the snapshot.
func (r *Router) subjectPod(subject report.Subject) *facts.Pod {
	if subject.Kind != "Pod" {
		return nil
	}
	return r.podFacts(facts.FindNamed(r.snap.Pods, subject.Namespace, subject.Name))
}

// podFacts wraps a pod in a [facts.Pod] without data from its node. It returns nil for nil.
func (r *Router) podFacts(pod *corev1.Pod) *facts.Pod {
	if pod == nil {
		return nil
	}
	return facts.NewPodWithoutCgroups(&facts.Node{Snap: r.snap}, pod)
}

// objectToRoute returns the object that a step edits if the edit must be made in the object's source, such as a chart or Git. Otherwise
// it returns nil. subject is the pod that the report is about, or nil.
func (r *Router) objectToRoute(step change.Step, subject *facts.Pod) *managedObject {
	if !step.InSource || len(step.Edits) == 0 {
		return nil
	}
	target := step.Edits[0].Object
	if target.Kind == "Pod" {
		return r.loadObject(target, r.podFacts(facts.FindNamed(r.snap.Pods, target.Namespace, target.Name)))
	}
	if subject != nil && subject.Workload() != nil && subject.Workload().Object == target {
		return r.loadObject(target, subject)
	}
	anyReplica := cmp.Or(r.snap.Replicas(workload.Subject{Kind: target.Kind, Namespace: target.Namespace, Name: target.Name})...)
	return r.loadObject(target, r.podFacts(anyReplica))
}

// loadObject loads the target from the snapshot, and fills in missing parts from the pod, which may be nil.
func (r *Router) loadObject(target change.Object, pod *facts.Pod) *managedObject {
	o := &managedObject{Object: target}
	if data, err := r.snap.ObjectJSON(target); err == nil {
		_ = json.Unmarshal(data, &o.objectFields) // a NodePool's template is of another type, and stays empty
	}
	o.template = o.Spec.Template
	if target.Kind == "CronJob" {
		o.template = o.Spec.JobTemplate.Spec.Template
	}
	var podObject *corev1.Pod
	if pod != nil {
		podObject = pod.Object
		if owner := pod.Workload(); owner != nil && owner.Object == target {
			o.workload = owner
		}
		if len(o.template.Spec.Containers) == 0 {
			o.template = templateFromPod(pod)
		}
	}
	meta := &o.Metadata
	if meta.Name == "" { // The object was not read.
		meta = nil
	}
	if podObject == nil && meta != nil { // the labels of a chart can be on the template alone
		podObject = &corev1.Pod{Labels: o.template.Labels}
	}
	o.Origin = r.sources().OriginOf(meta, podObject)
	o.layers = o.Layers()
	o.kubectlEdits = writers.KubectlEdits(o.Applied.ManagedFields)
	return o
}

// sourceObjectOf returns the pod's workload, or the pod itself if it has no built-in one.
func sourceObjectOf(pod *facts.Pod) change.Object {
	if w := pod.Workload(); w != nil {
		return w.Object
	}
	return change.Pod(pod.Object.Namespace, pod.Object.Name)
}

// templateFromPod converts a pod to a template, without the defaults of a LimitRange, which no chart has set.
func templateFromPod(pod *facts.Pod) corev1.PodTemplateSpec {
	t := corev1.PodTemplateSpec{ObjectMeta: pod.Object.ObjectMeta, Spec: *pod.Object.Spec.DeepCopy()}
	for _, name := range facts.ContainerNames(pod.Object) {
		r := facts.ResourcesIn(&t.Spec, name)
		for resource := range facts.MergeResourceLists(r.Requests, r.Limits) {
			if pod.DefaultLimit(name, resource) {
				delete(r.Limits, resource)
			}
			if pod.DefaultRequest(name, resource) {
				delete(r.Requests, resource)
			}
		}
	}
	return t
}

func (o *managedObject) releaseName() string { return o.Manager.Name }

// releaseID identifies the object's release. Its namespace is that of the release or HelmRelease, which can differ from the object's, and
// is empty for Argo CD.
func (o *managedObject) releaseID() report.ReleaseID {
	id := report.ReleaseID{Tool: o.Manager.Tool, Name: o.releaseName()}
	if m := o.Applied; id.Tool != facts.ArgoCD {
		id.Namespace = cmp.Or(m.Labels["helm.toolkit.fluxcd.io/namespace"], m.Annotations["meta.helm.sh/release-namespace"], m.Namespace)
	}
	return id
}

// title returns the kind and name of the custom resource that generates the object, if it was read, or else those of the object itself.
func (o *managedObject) title() string {
	if o.Generator != nil && o.Generator.Unread == "" {
		return facts.KindAndName(o.Generator.Object.Kind, o.Generator.Object.Name)
	}
	return facts.KindAndName(o.Kind, o.Name)
}

// searchTarget returns the criteria by which to find a container's keys in Helm values, or the whole object's keys if container is "".
func (o *managedObject) searchTarget(container string) values.Target {
	labels := o.Labels
	t := values.Target{Kind: o.Kind, Name: o.Name, Release: cmp.Or(labels["app.kubernetes.io/instance"], o.releaseName()), Labels: labels, Container: container}
	if o.Generator != nil {
		t.Owner = o.Generator.Object.Kind
	}
	for i, spec := range slices.Concat(o.template.Spec.InitContainers, o.template.Spec.Containers) {
		t.Containers = append(t.Containers, values.Container{Name: spec.Name, Image: spec.Image, Init: i < len(o.template.Spec.InitContainers), Resources: spec.Resources, Edited: o.kubectlResourceFields(spec.Name)})
	}
	return t
}
