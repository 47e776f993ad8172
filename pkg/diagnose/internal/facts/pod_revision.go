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
func (c *Pod) RevisionOf(pod *corev1.Pod, owner *Workload) RevisionState {
	var podRevision, newest string
	switch {
	case owner.StatefulSet != nil && owner.StatefulSet.Status.ObservedGeneration >= owner.StatefulSet.Generation:
		podRevision, newest = pod.Labels[appsv1.StatefulSetRevisionLabel], owner.StatefulSet.Status.UpdateRevision
	case owner.DaemonSet != nil:
		podRevision, newest = pod.Labels["pod-template-generation"], owner.DaemonSet.Annotations[appsv1.DeprecatedTemplateGeneration]
	case owner.Deployment != nil && owner.Spec != nil:
		set := FindNamed(c.Snap.ReplicaSets, pod.Namespace, metav1.GetControllerOfNoCopy(pod).Name)
		if set == nil || len(set.Spec.Template.Spec.Containers) == 0 {
			return UnknownRevision
		}
		if equality.Semantic.DeepEqual(&set.Spec.Template.Spec, owner.Spec) {
			return CurrentRevision
		}
		return OutdatedRevision
	}
	switch {
	case podRevision == "" || newest == "":
		return UnknownRevision
	case podRevision == newest:
		return CurrentRevision
	}
	return OutdatedRevision
}

// NewestReplica returns the most recently created replica of this pod's workload, which may be this pod.
func (c *Pod) NewestReplica() *corev1.Pod {
	newest := c.Object
	for _, p := range ReplicasOf(c) {
		if p.CreationTimestamp.After(newest.CreationTimestamp.Time) {
			newest = p
		}
	}
	return newest
}
