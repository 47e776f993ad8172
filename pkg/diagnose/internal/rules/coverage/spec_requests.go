package coverage

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	helper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// requestsText says what the scheduler reserves for one pod and for all replicas. It is "" if that is nothing.
func requestsText(pod *facts.Pod) string {
	requests := helper.PodRequests(pod.Object, helper.PodResourcesOptions{})
	text := amountsText(requests, 1)
	if text == "" {
		return ""
	}
	text += " per pod"
	if name := decidingInitContainer(pod, requests); name != "" {
		text += ", because of init container " + name
	}
	if replicas, qualifier := replicasOf(pod); replicas > 1 {
		text += fmt.Sprintf("; %s for %s%d replicas", amountsText(requests, replicas), qualifier, replicas)
	}
	return text
}

func amountsText(requests corev1.ResourceList, pods int) string {
	var parts []string
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		amount := requests[name].DeepCopy()
		amount.Mul(int64(pods))
		if text := formatAmount(name, amount); text != "" && name == corev1.ResourceCPU {
			parts = append(parts, text+" CPU")
		} else if text != "" {
			parts = append(parts, text)
		}
	}
	return strings.Join(parts, " and ")
}

// decidingInitContainer returns an init container for which the pod requests more than its long-running containers do, or "".
func decidingInitContainer(pod *facts.Pod, requests corev1.ResourceList) string {
	running := pod.Object.DeepCopy()
	isSidecar := func(container corev1.Container) bool {
		return container.RestartPolicy != nil && *container.RestartPolicy == corev1.ContainerRestartPolicyAlways
	}
	ending := slices.DeleteFunc(slices.Clone(running.Spec.InitContainers), isSidecar)
	running.Spec.InitContainers = slices.DeleteFunc(running.Spec.InitContainers, func(container corev1.Container) bool { return !isSidecar(container) })
	without := helper.PodRequests(running, helper.PodResourcesOptions{})
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if len(ending) == 0 || requests[name].Equal(without[name]) {
			continue
		}
		largest := slices.MaxFunc(ending, func(left, right corev1.Container) int {
			request := left.Resources.Requests[name]
			return request.Cmp(right.Resources.Requests[name])
		})
		return check.Clip(largest.Name)
	}
	return ""
}

var manifestHPAs = facts.MemoizePerSnapshot(func(s *snapshot.Snapshot) facts.HPAs {
	hpas, _ := facts.ReadHPAs(s) // most manifests have none
	return hpas
})

// replicasOf returns the number of a workload's pods, or 0 if its manifest does not say. qualifier precedes that number.
func replicasOf(pod *facts.Pod) (replicas int, qualifier string) {
	owner := facts.WorkloadOf(pod)
	if owner == nil {
		return 0, ""
	}
	if hpa := manifestHPAs(pod.Snap).Of(owner.Object); hpa != nil {
		replicas, _, _ = hpa.Bounds()
		return replicas, "the HPA's minimum of "
	}
	replicas, _ = owner.Replicas()
	return replicas, ""
}
