package rollout

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Succession is a pod of a Deployment's present template, and the fields for the scheduler in which that differs from an older one.
type Succession struct {
	Pod    *corev1.Pod
	Fields []string
}

// SuccessionOf returns what replaces a pod, or nil. A rolling update keeps an old Pending pod until a new one is Ready.
func SuccessionOf(pod *facts.Pod) *Succession {
	owner := pod.Workload()
	if owner == nil || owner.Deployment == nil || !owner.ReplacesAllPods() {
		return nil
	}
	type key struct{ namespace, replicaSet string }
	ownSet := metav1.GetControllerOfNoCopy(pod.Object).Name
	return pod.Snap.Derived(key{pod.Object.Namespace, ownSet}, func() *Succession {
		var next Succession
		if pod.Revision(owner) == facts.OutdatedRevision {
			next.Fields = schedulingChanges(&facts.FindNamed(pod.Snap.ReplicaSets, pod.Object.Namespace, ownSet).Spec.Template.Spec, owner.Spec)
		}
		if len(next.Fields) == 0 {
			return (*Succession)(nil)
		}
		for _, replica := range pod.Snap.Replicas(workload.SubjectOf(&pod.Object.ObjectMeta)) {
			isPreferred := next.Pod == nil || (facts.PodReady(next.Pod) && !facts.PodReady(replica))
			if isPreferred && facts.IsActivePod(replica) && pod.RevisionOf(replica, owner) == facts.CurrentRevision {
				next.Pod = replica
			}
		}
		if next.Pod == nil {
			return (*Succession)(nil)
		}
		return &next
	})
}

// schedulingChanges returns the fields that the scheduler reads, and in which two templates differ.
func schedulingChanges(old, present *corev1.PodSpec) (fields []string) {
	for _, difference := range facts.PodSpecDifferences(old, present) {
		// A limit without a request is also the request.
		isForScheduler := difference.Kind == facts.PlacementDifference || difference.Resource != "" || difference.Field == "volumes"
		if isForScheduler && !slices.Contains(fields, difference.Field) {
			fields = append(fields, difference.Field)
		}
	}
	return fields
}
