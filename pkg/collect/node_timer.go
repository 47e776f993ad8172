package collect

import (
	"bytes"
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const skippedForTimerMessage = "no debug pod was started, because it would restart consolidateAfter; use --access=node"

// shouldSkipDebugPod reports whether to skip the debug pod on a healthy Karpenter node, where a new pod would reset the consolidateAfter
// timer. It skips only if the SparedTimer callback is set, and then calls it.
func (c *collector) shouldSkipDebugPod(name string) bool {
	pods := c.nodes.options
	node := storedNode(c.store, name)
	if pods.SparedTimer == nil || node == nil || node.Labels[poolLabel] == "" {
		return false
	}
	if slices.ContainsFunc(node.Status.Conditions, isUnhealthyCondition) || hasUnhealthyPod(c.store, name) {
		return false
	}
	pods.SparedTimer(name)
	return true
}

// isUnhealthyCondition reports whether a kubelet condition shows a problem. Other conditions are ignored, because node monitoring agents add
// some that are True for a healthy node.
func isUnhealthyCondition(c corev1.NodeCondition) bool {
	switch c.Type {
	case corev1.NodeReady:
		return c.Status != corev1.ConditionTrue
	case corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure:
		return c.Status == corev1.ConditionTrue
	}
	return false
}

func hasUnhealthyPod(store *objectStore, node string) bool {
	return slices.ContainsFunc(storedPodsOn(store, node), func(pod *corev1.Pod) bool { return !workload.HealthOf(pod).Well() })
}

// storedPodsOn returns the pods of a node that this run has read, in no order.
func storedPodsOn(store *objectStore, node string) []*corev1.Pod {
	var pods []*corev1.Pod
	for _, item := range store.all("pods") {
		if !bytes.Contains(item.object, []byte(node)) {
			continue
		}
		if pod := new(corev1.Pod); json.Unmarshal(item.object, pod) == nil && pod.Spec.NodeName == node {
			pods = append(pods, pod)
		}
	}
	return pods
}
