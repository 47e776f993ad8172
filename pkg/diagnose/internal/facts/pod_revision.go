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
func (p *Pod) Revision(owner *Workload) RevisionState { return p.RevisionOf(p.Object, owner) }

// RevisionOf returns whether pod was created from the workload's current template or an older one.
func (p *Pod) RevisionOf(pod *corev1.Pod, owner *Workload) RevisionState {
	var podRevision, newest string
	switch {
	case owner.StatefulSet != nil && owner.StatefulSet.Status.ObservedGeneration >= owner.StatefulSet.Generation:
		podRevision = pod.Labels[appsv1.StatefulSetRevisionLabel]
		newest = owner.StatefulSet.Status.UpdateRevision
	case owner.DaemonSet != nil:
		podRevision = pod.Labels["pod-template-generation"]
		newest = owner.DaemonSet.Annotations[appsv1.DeprecatedTemplateGeneration]
	case owner.Deployment != nil && owner.Spec != nil:
		set := FindNamed(p.Snap.ReplicaSets, pod.Namespace, metav1.GetControllerOfNoCopy(pod).Name)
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
func (p *Pod) NewestReplica() *corev1.Pod {
	newest := p.Object
	for _, pod := range ReplicasOf(p) {
		if pod.CreationTimestamp.After(newest.CreationTimestamp.Time) {
			newest = pod
		}
	}
	return newest
}
