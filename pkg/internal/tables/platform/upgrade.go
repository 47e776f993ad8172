package platform

import (
	corev1 "k8s.io/api/core/v1"
)

// Upgrader is a service that upgrades a node by adding a new one, and then draining and deleting the old one.
type Upgrader struct {
	Name string
	// AwaitsEmptyNode is set if it fails while an evicted pod keeps returning. kubectl waits only for the pods that it has evicted.
	AwaitsEmptyNode bool
	// label marks its nodes.
	label string
}

const eksNodeGroup = "eks.amazonaws.com/nodegroup"

var upgraders = []Upgrader{
	{Name: "Karpenter", label: "karpenter.sh/nodepool"},
	{Name: "EKS", label: eksNodeGroup, AwaitsEmptyNode: true},
	{Name: "GKE", label: "cloud.google.com/gke-nodepool"},
	{Name: "AKS", label: "kubernetes.azure.com/agentpool"},
	{Name: "AKS", label: aks},
}

// UpgraderOf returns the service that replaces a node at an upgrade. Its name is empty if none is known to.
func UpgraderOf(node *corev1.Node) Upgrader {
	for _, upgrader := range upgraders {
		if node.Labels[upgrader.label] != "" {
			return upgrader
		}
	}
	return Upgrader{}
}

// Packs reports whether a pod's scheduler is known to prefer the fullest node. GKE assigns this one on Autopilot, and under the
// autoscaling profile optimize-utilization.
func Packs(pod *corev1.Pod) bool {
	return pod.Spec.SchedulerName == "gke.io/optimize-utilization-scheduler"
}

// VirtualMachines is KubeVirt's resource that says whether a drain migrates a VM.
const VirtualMachines = "virtualmachineinstances.kubevirt.io"
