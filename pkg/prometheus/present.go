package prometheus

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// FewScrapes is the time after which a server that scrapes a container has a sample of it.
	FewScrapes = 10 * time.Minute
	// Recently is how old the last sample of a running container may be.
	Recently = 15 * time.Minute
)

// ScrapedContainers returns the names of a pod's containers that have run for so long that a server must have a recent sample of them.
func ScrapedContainers(pod *corev1.Pod, now time.Time) (names []string) {
	if pod.Status.Phase != corev1.PodRunning || pod.DeletionTimestamp != nil {
		return nil
	}
	for _, status := range slices.Concat(pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses) {
		if running := status.State.Running; running != nil && hasRunForScrapes(running.StartedAt.Time, now) {
			names = append(names, status.Name)
		}
	}
	if len(pod.Status.ContainerStatuses) == 0 && pod.Status.StartTime != nil && hasRunForScrapes(pod.Status.StartTime.Time, now) {
		for i := range pod.Spec.Containers {
			names = append(names, pod.Spec.Containers[i].Name)
		}
	}
	return names
}

func hasRunForScrapes(start, now time.Time) bool {
	return !start.IsZero() && now.Sub(start) >= FewScrapes
}
