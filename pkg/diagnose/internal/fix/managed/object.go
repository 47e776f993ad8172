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
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/writers"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// object is what a fix edits, with all that manages it.
type object struct {
	change.Object
	fields
	// template is empty for an object without pods.
	template corev1.PodTemplateSpec
	facts.Origin
	// drift are the fields that kubectl has set in what the tool applies.
	drift []writers.Edit
}

// fields are those that a fix may change, of any kind.
type fields struct {
	Metadata metav1.ObjectMeta
	Spec     struct {
		Template    corev1.PodTemplateSpec
		JobTemplate struct {
			Spec struct{ Template corev1.PodTemplateSpec }
		}
		Replicas, MinReplicas, MinAvailable, MaxUnavailable *intstr.IntOrString
	}
}

func (f fields) counts() map[values.Kind]*intstr.IntOrString {
	return map[values.Kind]*intstr.IntOrString{
		values.Replicas: f.Spec.Replicas, values.MinReplicas: f.Spec.MinReplicas, values.MinAvailable: f.Spec.MinAvailable, values.MaxUnavailable: f.Spec.MaxUnavailable,
	}
}

func (r *Router) podOf(subject report.Subject) *facts.Pod {
	if subject.Kind != "Pod" {
		return nil
	}
	return r.asFacts(facts.FindNamed(r.snap.Pods, subject.Namespace, subject.Name))
}

func (r *Router) asFacts(pod *corev1.Pod) *facts.Pod {
	if pod == nil {
		return nil
	}
	return facts.NewUnreadPod(&facts.Node{Snap: r.snap}, pod)
}

// objectOf returns the object of a step that belongs in a source, and nil for any other step. subject is the report's pod, if it has one.
func (r *Router) objectOf(step change.Step, subject *facts.Pod) *object {
	if !step.InSource || len(step.Edits) == 0 {
		return nil
	}
	target := step.Edits[0].Object
	if target.Kind == "Pod" {
		return r.read(target, r.asFacts(facts.FindNamed(r.snap.Pods, target.Namespace, target.Name)))
	}
	if subject != nil && subject.Workload() != nil && subject.Workload().Object == target {
		return r.read(target, subject)
	}
	return r.read(target, r.asFacts(cmp.Or(r.snap.Replicas(workload.Subject{Kind: target.Kind, Namespace: target.Namespace, Name: target.Name})...)))
}

// read loads the target from the snapshot, and fills in missing parts from the pod, which may be nil.
func (r *Router) read(target change.Object, pod *facts.Pod) *object {
	o := &object{Object: target}
	if data, err := r.snap.ObjectJSON(target); err == nil {
		_ = json.Unmarshal(data, &o.fields) // a NodePool's template is of another type, and stays empty
	}
	if o.template = o.Spec.Template; target.Kind == "CronJob" {
		o.template = o.Spec.JobTemplate.Spec.Template
	}
	var podObject *corev1.Pod
	if pod != nil {
		if podObject = pod.Object; len(o.template.Spec.Containers) == 0 {
			o.template = asTemplate(pod)
		}
	}
	meta := &o.Metadata
	if meta.Name == "" {
		meta = nil
	}
	if podObject == nil && meta != nil { // the labels of a chart can be on the template alone
		podObject = &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Labels: o.template.Labels}}
	}
	o.Origin = r.sources().OriginOf(meta, podObject)
	o.drift = writers.KubectlEdits(o.Applied.ManagedFields)
	return o
}

// asTemplate is a pod without the defaults of a LimitRange, which no chart has set.
func asTemplate(pod *facts.Pod) corev1.PodTemplateSpec {
	t := corev1.PodTemplateSpec{ObjectMeta: pod.Object.ObjectMeta, Spec: *pod.Object.Spec.DeepCopy()}
	for _, name := range facts.ContainerNames(pod.Object) {
		r := facts.ResourcesIn(&t.Spec, name)
		for resource := range facts.Merged(r.Requests, r.Limits) {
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

func (o *object) release() string { return o.Manager.Name }

// releaseID has the namespace of the release or HelmRelease, whose objects can be in others.
func (o *object) releaseID() report.ReleaseID {
	id := report.ReleaseID{Tool: o.Manager.Tool, Name: o.release()}
	if m := o.Applied; id.Tool != facts.ArgoCD {
		id.Namespace = cmp.Or(m.Labels["helm.toolkit.fluxcd.io/namespace"], m.Annotations["meta.helm.sh/release-namespace"], m.Namespace)
	}
	return id
}

// title names the object that the tool applies: the generator if it was read, else the object itself.
func (o *object) title() string {
	if o.Generator != nil && o.Generator.Unread == "" {
		return facts.KindAndName(o.Generator.Object.Kind, o.Generator.Object.Name)
	}
	return facts.KindAndName(o.Kind, o.Name)
}

// target describes a container, or the whole object if container is "", for a search in chart values.
func (o *object) target(container string) values.Target {
	labels := o.Labels
	t := values.Target{Kind: o.Kind, Name: o.Name, Release: cmp.Or(labels["app.kubernetes.io/instance"], o.release()), Labels: labels, Container: container}
	if o.Generator != nil {
		t.Owner = o.Generator.Object.Kind
	}
	for i, k := range slices.Concat(o.template.Spec.InitContainers, o.template.Spec.Containers) {
		t.Containers = append(t.Containers, values.Container{Name: k.Name, Image: k.Image, Init: i < len(o.template.Spec.InitContainers), Resources: k.Resources, Edited: o.editedAmounts(k.Name)})
	}
	return t
}
