package collect

import (
	"context"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxInspectedPods limits the pods of a scan whose ConfigMaps and logs are read.
const maxInspectedPods = 30

// inspectCrashedPods reads the ConfigMaps and logs of the crashed containers among a scan's example pods, because they decide the fix.
func (c *collector) inspectCrashedPods(ctx context.Context, examples []*corev1.Pod) {
	// The logs share one time limit, so that kubelets that are gone do not hold up the scan in turn.
	logCtx, cancel := withKubeletTimeout(ctx)
	defer cancel()
	var logs sync.WaitGroup
	for _, pod := range podsToInspect(examples) {
		for _, status := range crashedContainers(pod) {
			c.readConfigMapsOf(ctx, pod, func(name string) bool { return name == status.Name })
			c.readLogsOf(logCtx, &logs, pod, status)
		}
	}
	logs.Wait()
}

// podsToInspect returns up to maxInspectedPods pods with a crashed container. It keeps the pods of a workload together, so that they get
// the same answer.
func podsToInspect(examples []*corev1.Pod) []*corev1.Pod {
	var owners []workload.Subject
	byOwner := map[workload.Subject][]*corev1.Pod{}
	for _, pod := range examples {
		if len(crashedContainers(pod)) == 0 {
			continue
		}
		owner := workload.SubjectOf(&pod.ObjectMeta)
		if byOwner[owner] == nil {
			owners = append(owners, owner)
		}
		byOwner[owner] = append(byOwner[owner], pod)
	}
	var pods []*corev1.Pod
	for _, owner := range owners {
		if len(pods)+len(byOwner[owner]) <= maxInspectedPods {
			pods = append(pods, byOwner[owner]...)
		}
	}
	return pods
}

func crashedContainers(pod *corev1.Pod) []corev1.ContainerStatus {
	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	return slices.DeleteFunc(statuses, func(status corev1.ContainerStatus) bool { return !hasCrashed(status) })
}
