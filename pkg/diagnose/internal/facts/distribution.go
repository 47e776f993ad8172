package facts

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

func (n *Node) IsRKE() bool { return platform.IsRKE(n.Described()) }

// RuntimeName returns the name of the container runtime, from the Node's status or else a container ID. It is "" if neither was read.
func (n *Node) RuntimeName() string {
	id := ""
	if node := n.Described(); node != nil {
		id = node.Status.NodeInfo.ContainerRuntimeVersion
	}
	for i := 0; id == "" && i < len(n.Pods); i++ {
		for _, s := range n.Pods[i].Status.ContainerStatuses {
			id = cmp.Or(id, s.ContainerID)
		}
	}
	name, _, _ := strings.Cut(id, ":") // both start with the name, as in "containerd://"
	return name
}

// RuntimeUnit returns the systemd unit that runs the container runtime.
func (n *Node) RuntimeUnit() string {
	switch runtime := n.RuntimeName(); {
	case strings.HasPrefix(n.KubeletUnit(), "snap.microk8s."):
		return "snap.microk8s.daemon-containerd"
	case n.KubeletUnit() != "kubelet": // distributions such as K3s run the kubelet and the runtime in one unit
		return n.KubeletUnit()
	case runtime == "docker":
		return "docker"
	case runtime == "cri-o":
		return "crio"
	}
	return "containerd"
}

// KubeletSettings returns where the kubelet's configuration and its flags are edited on the node's distribution.
func (n *Node) KubeletSettings() (settings, arguments string) {
	k := platform.KubeletOf(n.Described())
	return k.Settings, k.Arguments
}

func (n *Node) IsOpenShift() bool { return n.Platform().Name == platform.OpenShift }

func (n *Node) IsTalos() bool { return n.Platform().Login == platform.TalosAPI }

// KubeletUnit is the systemd unit that runs the kubelet.
func (n *Node) KubeletUnit() string { return platform.KubeletOf(n.Described()).Unit }

// placeholderNodes are placeholder Nodes by systemd unit, for inputs that have only a kubelet log.
var placeholderNodes = map[string]*corev1.Node{
	"k3s": placeholderNode("+k3s1", platform.ControlPlaneRole), "k3s-agent": placeholderNode("+k3s1", ""),
	"rke2-server": placeholderNode("+rke2r1", platform.ControlPlaneRole), "rke2-agent": placeholderNode("+rke2r1", ""),
	"k0scontroller": placeholderNode("+k0s.0", platform.ControlPlaneRole), "k0sworker": placeholderNode("+k0s.0", ""),
	"snap.microk8s.daemon-kubelite": placeholderNode("v1.21.0", "microk8s.io/cluster"), "snap.microk8s.daemon-kubelet": placeholderNode("v1.20.0", "microk8s.io/cluster"),
}

// placeholderNode returns a Node with only the kubelet version and the label that identify a distribution.
func placeholderNode(version, label string) *corev1.Node {
	node := &corev1.Node{Labels: map[string]string{label: "true"}}
	node.Status.NodeInfo.KubeletVersion = version
	return node
}

// Described returns the Node object from which to detect the distribution: the real one, a placeholder derived from the kubelet
// log's systemd unit, or nil.
func (n *Node) Described() *corev1.Node {
	if n.Object != nil {
		return n.Object
	}
	return placeholderNodes[n.Unit]
}
