package program

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// StandsIn reports whether replica is running a container of pod from the same template, so that its command line is the same.
func StandsIn(replica, pod *corev1.Pod, container string) bool {
	const revision = "controller-revision-hash"
	if replica.Name == pod.Name || !sameController(replica, pod) || replica.Labels[revision] != pod.Labels[revision] {
		return false
	}
	return slices.ContainsFunc(slices.Concat(replica.Status.InitContainerStatuses, replica.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool {
		return s.Name == container && s.State.Running != nil
	})
}

func sameController(left, right *corev1.Pod) bool {
	ofA := metav1.GetControllerOfNoCopy(left)
	ofB := metav1.GetControllerOfNoCopy(right)
	if ofA == nil || ofB == nil {
		return false
	}
	return left.Namespace == right.Namespace && ofA.Kind == ofB.Kind && ofA.Name == ofB.Name
}

// ContainerFolder is where a node's files in a bundle have what was read inside a container.
func ContainerFolder(containerID string) string { return "containers/" + containerID }
