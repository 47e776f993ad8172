package lifecycle

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// PodOfEvents reconstructs a deleted pod from its events, oldest first: its node, and the containers that had not started.
func PodOfEvents(namespace, name string, events []corev1.Event) *corev1.Pod {
	pod := &corev1.Pod{Namespace: namespace, Name: name, Status: corev1.PodStatus{Phase: corev1.PodPending}}
	waits := map[string]*corev1.ContainerStateWaiting{}
	for _, e := range events {
		if pod.UID == "" {
			pod.CreationTimestamp = metav1.NewTime(facts.FirstSeen(e))
			pod.UID = e.InvolvedObject.UID
		}
		if e.Source.Component == "kubelet" && e.Source.Host != "" {
			pod.Spec.NodeName = e.Source.Host
		}
		container := facts.EventContainer(e)
		if container == "" {
			continue
		}
		if _, known := waits[container]; !known {
			waits[container] = nil
			pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: container})
		}
		applyContainerEvent(pod, waits, container, e)
	}
	pod.Status.ContainerStatuses = statusesFromWaits(pod.Spec.Containers, waits)
	return pod
}

// applyContainerEvent updates the container's entry in waits: a failure to pull or create sets it, and progress clears it. A failed pull
// also names the image, which is stored in the pod's spec.
func applyContainerEvent(pod *corev1.Pod, waits map[string]*corev1.ContainerStateWaiting, container string, e corev1.Event) {
	image, pullFailed := strings.CutPrefix(e.Message, "Failed to pull image \"")
	createError, failed := strings.CutPrefix(e.Message, "Error: ")
	aboutPull := strings.HasSuffix(createError, "ImagePull") || strings.HasSuffix(createError, "BackOff")
	switch {
	case e.Reason == "Failed" && pullFailed:
		image, _, _ = strings.Cut(image, "\"")
		pod.Spec.Containers[slices.IndexFunc(pod.Spec.Containers, func(spec corev1.Container) bool { return spec.Name == container })].Image = image
		waits[container] = &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: e.Message}
	case e.Reason == "Failed" && failed && !aboutPull:
		waits[container] = &corev1.ContainerStateWaiting{Reason: "CreateContainerError", Message: createError}
	case e.Reason == "Pulled" || e.Reason == "Started":
		waits[container] = nil
	}
}

// statusesFromWaits returns a status for each container: waiting if it has a state in waits, and otherwise running.
func statusesFromWaits(containers []corev1.Container, waits map[string]*corev1.ContainerStateWaiting) []corev1.ContainerStatus {
	var statuses []corev1.ContainerStatus
	for _, container := range containers {
		state := corev1.ContainerState{Waiting: waits[container.Name]}
		if state.Waiting == nil {
			state.Running = &corev1.ContainerStateRunning{}
		}
		statuses = append(statuses, corev1.ContainerStatus{Name: container.Name, State: state})
	}
	return statuses
}

// FindingsFromEvents explains why a pod from [PodOfEvents] does not start, or did not before it was deleted.
func FindingsFromEvents(pod *facts.Pod, deleted bool) []check.Finding {
	if len(pod.PodEvents(append([]string{"Failed", "FailedScheduling"}, setupFailureReasons...)...)) == 0 {
		return nil
	}
	found := check.Apply(PodRules, pod)
	if !deleted {
		return found
	}
	for i := range found {
		found[i].State = "gone"
		found[i].Headline = check.Headline("it never started: " + found[i].Headline)
	}
	return found
}
