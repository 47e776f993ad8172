package facts

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Pending is how a pod differs from its workload's current template: the changes that it gets when it is replaced.
type Pending struct {
	Fields []Difference
	// Unseen: the template has changed, but in nothing that a snapshot keeps.
	Unseen bool
}

// PendingFor compares a pod with its workload's template.
func (c *Pod) PendingFor(pod *corev1.Pod, o *Workload) Pending {
	if o.Spec == nil || o.Kind == "Job" || o.Kind == "CronJob" {
		return Pending{}
	}
	revision := c.RevisionOf(pod, o)
	if revision == CurrentRevision {
		// A paused Deployment counts no updated pod once anything in its template has changed.
		d := o.Deployment
		counted := d != nil && d.Status.ObservedGeneration > 0 && d.Status.ObservedGeneration >= d.Generation && d.Status.Replicas > 0
		return Pending{Unseen: counted && d.Spec.Paused && d.Status.UpdatedReplicas == 0}
	}
	if neverChanged := o.Meta.Generation == 1; revision == UnknownRevision && neverChanged {
		return Pending{}
	}
	before := withoutAdditions(&pod.Spec, o.Spec)
	if o.Deployment != nil && revision == OutdatedRevision {
		before = &FindNamed(c.Snap.ReplicaSets, pod.Namespace, metav1.GetControllerOfNoCopy(pod).Name).Spec.Template.Spec
	}
	fields := Differences(before, o.Spec)
	return Pending{Fields: fields, Unseen: revision == OutdatedRevision && len(fields) == 0}
}

// withoutAdditions is the template, with the pod's value wherever the pod lacks what the template sets. Admission and controllers add
// containers, variables, volumes and tolerations to a pod, and those look the same as items removed from the template.
func withoutAdditions(pod, template *corev1.PodSpec) *corev1.PodSpec {
	out := template.DeepCopy()
	out.InitContainers, out.Containers = asInPod(out.InitContainers, pod), asInPod(out.Containers, pod)
	maps.DeleteFunc(out.NodeSelector, func(key, value string) bool { return pod.NodeSelector[key] != value })
	out.Tolerations = shared(out.Tolerations, pod.Tolerations)
	out.Volumes = shared(out.Volumes, pod.Volumes)
	if out.ServiceAccountName != "" {
		out.ServiceAccountName = pod.ServiceAccountName
	}
	if out.PriorityClassName != "" {
		out.PriorityClassName = pod.PriorityClassName
	}
	if ofDaemon := pinsNodeByName(pod.Affinity); out.Affinity != nil && !ofDaemon {
		out.Affinity = pod.Affinity
	}
	return out
}

func asInPod(containers []corev1.Container, pod *corev1.PodSpec) (out []corev1.Container) {
	for _, k := range containers {
		running := ContainerIn(pod, k.Name)
		if running == nil {
			continue
		}
		k.Image, k.Command, k.Args = running.Image, running.Command, running.Args
		k.Env, k.EnvFrom, k.VolumeMounts = shared(k.Env, running.Env), shared(k.EnvFrom, running.EnvFrom), shared(k.VolumeMounts, running.VolumeMounts)
		k.LivenessProbe, k.ReadinessProbe, k.StartupProbe = running.LivenessProbe, running.ReadinessProbe, running.StartupProbe
		k.Resources.Requests, k.Resources.Limits = sameKeys(k.Resources.Requests, running.Resources.Requests), sameKeys(k.Resources.Limits, running.Resources.Limits)
		out = append(out, k)
	}
	return out
}

// shared are the items of a template that the pod has too.
func shared[T any](ofTemplate, ofPod []T) []T {
	return slices.DeleteFunc(ofTemplate, func(item T) bool {
		return !slices.ContainsFunc(ofPod, func(other T) bool { return equality.Semantic.DeepEqual(item, other) })
	})
}

func sameKeys(ofTemplate, ofPod corev1.ResourceList) corev1.ResourceList {
	out := maps.Clone(ofPod)
	maps.DeleteFunc(out, func(name corev1.ResourceName, _ resource.Quantity) bool {
		_, set := ofTemplate[name]
		return !set
	})
	return out
}

// pinsNodeByName recognizes the affinity that the DaemonSet controller writes in place of the template's.
func pinsNodeByName(a *corev1.Affinity) bool {
	if a == nil || a.NodeAffinity == nil || a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return false
	}
	return slices.ContainsFunc(a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms, func(t corev1.NodeSelectorTerm) bool {
		return len(t.MatchFields) > 0
	})
}
