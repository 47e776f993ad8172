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
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Status: corev1.PodStatus{Phase: corev1.PodPending}}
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
	for _, container := range pod.Spec.Containers {
		state := corev1.ContainerState{Waiting: waits[container.Name]}
		if state.Waiting == nil {
			state.Running = &corev1.ContainerStateRunning{}
		}
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, corev1.ContainerStatus{Name: container.Name, State: state})
	}
	return pod
}

// FindingsFromEvents explains why a pod from [PodOfEvents] does not start, or did not before it was deleted.
func FindingsFromEvents(pod *facts.Pod, deleted bool) []check.Finding {
	if len(pod.PodEvents(append([]string{"Failed", "FailedScheduling"}, setupFailureReasons...)...)) == 0 {
		return nil
	}
	found := check.Apply(PodRules, pod)
	for i := range found {
		if !deleted {
			break
		}
		found[i].State = "gone"
		found[i].Headline = check.Headline("it never started: " + found[i].Headline)
	}
	return found
}
