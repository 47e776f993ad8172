package platform

import corev1 "k8s.io/api/core/v1"

// IsVirtual reports whether a Node stands for a service that runs pods, so that its capacity is not that of a machine.
func IsVirtual(node *corev1.Node) bool {
	return node.Labels["type"] == "virtual-kubelet" || node.Labels[computeType] == "fargate"
}

// RunsCAdvisor reports whether a node has a kubelet with cAdvisor. Windows has no cgroups, and Virtual Kubelet and kwok only stand in for a
// kubelet.
func RunsCAdvisor(node *corev1.Node) bool {
	isWindows := node.Status.NodeInfo.OperatingSystem == string(corev1.Windows) || node.Labels[corev1.LabelOSStable] == string(corev1.Windows)
	isSimulated := node.Annotations["kwok.x-k8s.io/node"] != "" || hasProviderIDPrefix("kwok://")(node)
	return !isWindows && !isSimulated && node.Labels["type"] != "virtual-kubelet"
}
