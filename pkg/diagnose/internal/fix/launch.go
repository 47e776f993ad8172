package fix

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// autopilotMemory is the most memory that a pod of Autopilot's general-purpose class can request.
const autopilotMemory = 110 << 30

// MaxNodeMemoryFor returns the most memory that a node can offer a replacement of the pod, and the name of that node or its provisioner.
// It returns 0 if no bound is known. If nodes are provisioned to fit the requests, the pod's current node is not the bound.
func MaxNodeMemoryFor(pod *facts.Pod) (bytes int64, limitedBy string) {
	switch {
	case pod.Node.Object == nil || pod.OnFargate():
		return 0, ""
	case onAutopilot(pod):
		return autopilotMemory, "an Autopilot pod"
	}
	currentNode := pod.Node.Object.Status.Allocatable.Memory().Value()
	growth := supply.GrowthFor(pod)
	pool, grows := growth.OwnPool()
	if !grows {
		return currentNode, pod.Node.Name
	}
	if largest := growth.MaxNodeMemory(pool); largest > 0 {
		return max(largest, currentNode), "the largest node of NodePool " + pool.Name
	}
	return 0, ""
}

func onAutopilot(pod *facts.Pod) bool { return platform.Of(pod.Node.Object).Name == platform.Autopilot }

// SizedByRequests reports whether the platform gives a pod no more than it requests. Autopilot does so in clusters without bursting.
func SizedByRequests(pod *facts.Pod) bool { return pod.OnFargate() || onAutopilot(pod) }

func canProvisionNode(pod *facts.Pod, newPod *corev1.Pod) bool {
	return supply.GrowthFor(pod).Launches(newPod)
}
