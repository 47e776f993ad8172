package facts

import (
	"cmp"
	"encoding/json"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const replicationController = "ReplicationController"

// OnlyReplicates reports whether the workload is a ReplicaSet or ReplicationController. These never replace a running pod.
func (w *Workload) OnlyReplicates() bool {
	return w.Kind == workload.ReplicaSet.Kind || w.Kind == replicationController
}

// replicationControllersAsReplicaSets returns the snapshot's ReplicationControllers converted to ReplicaSets, as kube-controller-manager
// does to run one controller for both.
func replicationControllersAsReplicaSets(s *snapshot.Snapshot) []appsv1.ReplicaSet {
	type key struct{}
	sets := s.Derived(key{}, func() []appsv1.ReplicaSet {
		var list corev1.ReplicationControllerList
		if data, err := s.CustomList("replicationcontrollers"); err != nil || json.Unmarshal(data, &list) != nil {
			return nil
		}
		var sets []appsv1.ReplicaSet
		for _, rc := range list.Items {
			sets = append(sets, appsv1.ReplicaSet{
				ObjectMeta: rc.ObjectMeta,
				Spec: appsv1.ReplicaSetSpec{Replicas: rc.Spec.Replicas, Selector: &metav1.LabelSelector{MatchLabels: rc.Spec.Selector},
					Template: ptr.Deref(rc.Spec.Template, corev1.PodTemplateSpec{})},
				Status: appsv1.ReplicaSetStatus{Replicas: rc.Status.Replicas, AvailableReplicas: rc.Status.AvailableReplicas, ObservedGeneration: rc.Status.ObservedGeneration},
			})
		}
		return sets
	})
	return sets
}

// DeploymentConfigOf returns the name of the OpenShift DeploymentConfig that a pod's ReplicationController belongs to, or "".
func DeploymentConfigOf(pod *metav1.ObjectMeta) string {
	if o := metav1.GetControllerOfNoCopy(pod); o == nil || o.Kind != replicationController {
		return ""
	}
	return cmp.Or(pod.Annotations["openshift.io/deployment-config.name"], pod.Labels["deploymentconfig"])
}
