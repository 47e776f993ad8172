package facts

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RevisionState is whether a pod was created from its workload's current template.
type RevisionState int

const (
	UnknownRevision RevisionState = iota
	CurrentRevision
	OutdatedRevision
)

// Revision returns whether this pod was created from the workload's current template or an older one.
func (c *Pod) Revision(o *Workload) RevisionState { return c.RevisionOf(c.Object, o) }

// RevisionOf returns whether pod was created from the workload's current template or an older one.
func (c *Pod) RevisionOf(pod *corev1.Pod, o *Workload) RevisionState {
	var its, newest string
	switch {
	case o.StatefulSet != nil && o.StatefulSet.Status.ObservedGeneration >= o.StatefulSet.Generation:
		its, newest = pod.Labels[appsv1.StatefulSetRevisionLabel], o.StatefulSet.Status.UpdateRevision
	case o.DaemonSet != nil:
		its, newest = pod.Labels["pod-template-generation"], o.DaemonSet.Annotations[appsv1.DeprecatedTemplateGeneration]
	case o.Deployment != nil && o.Spec != nil:
		set := FindNamed(c.Snap.ReplicaSets, pod.Namespace, metav1.GetControllerOfNoCopy(pod).Name)
		if set == nil || len(set.Spec.Template.Spec.Containers) == 0 {
			return UnknownRevision
		}
		if equality.Semantic.DeepEqual(&set.Spec.Template.Spec, o.Spec) {
			return CurrentRevision
		}
		return OutdatedRevision
	}
	switch {
	case its == "" || newest == "":
		return UnknownRevision
	case its == newest:
		return CurrentRevision
	}
	return OutdatedRevision
}

func (c *Pod) NewestReplica() *corev1.Pod {
	newest := c.Object
	for _, p := range ReplicasOf(c) {
		if p.CreationTimestamp.After(newest.CreationTimestamp.Time) {
			newest = p
		}
	}
	return newest
}
