package facts

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/platform"
)

func (n *Node) IsRKE() bool {
	return n.Described() != nil && n.Described().Annotations["rke.cattle.io/internal-ip"] != ""
}

// RuntimeName is from the Node, or else from the ID of a container on it; "" if neither was read.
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
	name, _, _ := strings.Cut(id, ":")
	return name
}

func (n *Node) RuntimeUnit() string {
	switch runtime := n.RuntimeName(); {
	case strings.HasPrefix(n.KubeletUnit(), "snap.microk8s."):
		return "snap.microk8s.daemon-containerd"
	case n.KubeletUnit() != "kubelet":
		return n.KubeletUnit()
	case runtime == "docker":
		return "docker"
	case runtime == "cri-o":
		return "crio"
	}
	return "containerd"
}

// KubeletSettings returns where to edit the kubelet's configuration and its flags. Some distributions regenerate the file at each start.
func (n *Node) KubeletSettings() (settings, arguments string) {
	settings, arguments = "/var/lib/kubelet/config.yaml", "/var/lib/kubelet/kubeadm-flags.env"
	if n.Described() == nil {
		return settings, arguments
	}
	info := n.Described().Status.NodeInfo
	_, aks := n.Described().Labels["kubernetes.azure.com/cluster"]
	_, microk8s := n.Described().Labels["microk8s.io/cluster"]
	both := func(place string) (string, string) { return place, place }
	switch {
	case n.Platform().FixedKubelet:
		return both("the kubelet configuration of another kind of node, because " + n.Platform().Name + " manages this one")
	case n.IsTalos():
		return "machine.kubelet.extraConfig of its Talos machine config", "machine.kubelet.extraArgs of its Talos machine config"
	case n.Platform().Login == platform.Sheltie:
		return both("settings.kubernetes of Bottlerocket (apiclient set, or the user data)")
	case n.IsRKE():
		return both("services.kubelet.extra_args of RKE's cluster.yml")
	case IsK3s(info.KubeletVersion):
		return both("kubelet-arg in /etc/rancher/k3s/config.yaml")
	case strings.Contains(info.KubeletVersion, "+rke2"):
		return both("kubelet-arg in /etc/rancher/rke2/config.yaml")
	case strings.Contains(info.KubeletVersion, "+k0s"):
		return "a worker profile in the k0s configuration", "--kubelet-extra-args of k0s worker"
	case microk8s:
		return both("/var/snap/microk8s/current/args/kubelet")
	case n.IsOpenShift():
		return both("a KubeletConfig object for its MachineConfigPool")
	case aks:
		return both("the node pool's custom kubelet configuration (az aks nodepool add --kubelet-config)")
	case strings.Contains(info.KubeletVersion, "-gke."):
		return both("the node pool's system configuration (gcloud container node-pools update --system-config-from-file)")
	case strings.Contains(info.KubeletVersion, "-eks-") && strings.Contains(info.OSImage, "2023"):
		return "spec.kubelet.config of the NodeConfig in its user data", "spec.kubelet.flags of the NodeConfig in its user data"
	case strings.Contains(info.KubeletVersion, "-eks-"):
		return both("--kubelet-extra-args of bootstrap.sh in its user data")
	}
	return settings, arguments
}

func (n *Node) IsOpenShift() bool { return n.Platform().Name == platform.OpenShift }

func (n *Node) IsTalos() bool { return n.Platform().Login == platform.TalosAPI }

// KubeletUnit is the systemd unit that runs the kubelet. Single-binary distributions have other names, which differ for servers and agents.
func (n *Node) KubeletUnit() string {
	if n.Described() == nil {
		return "kubelet"
	}
	_, server := n.Described().Labels["node-role.kubernetes.io/control-plane"]
	_, master := n.Described().Labels["node-role.kubernetes.io/master"] // up to Kubernetes 1.19
	pick := func(one, other string) string {
		if server || master {
			return one
		}
		return other
	}
	version := n.Described().Status.NodeInfo.KubeletVersion
	switch _, microk8s := n.Described().Labels["microk8s.io/cluster"]; {
	case IsK3s(version):
		return pick("k3s", "k3s-agent")
	case strings.Contains(version, "+rke2"):
		return pick("rke2-server", "rke2-agent")
	case strings.Contains(version, "+k0s"):
		return pick("k0scontroller", "k0sworker")
	case microk8s && strings.HasPrefix(version, "v1.1"), microk8s && strings.HasPrefix(version, "v1.20."):
		return "snap.microk8s.daemon-kubelet"
	case microk8s:
		return "snap.microk8s.daemon-kubelite"
	}
	return "kubelet"
}

// placeholderNodes are placeholder Nodes by systemd unit, for inputs that have only a kubelet log.
var placeholderNodes = map[string]*corev1.Node{
	"k3s": placeholderNode("+k3s1", "node-role.kubernetes.io/control-plane"), "k3s-agent": placeholderNode("+k3s1", ""),
	"rke2-server": placeholderNode("+rke2r1", "node-role.kubernetes.io/control-plane"), "rke2-agent": placeholderNode("+rke2r1", ""),
	"k0scontroller": placeholderNode("+k0s.0", "node-role.kubernetes.io/control-plane"), "k0sworker": placeholderNode("+k0s.0", ""),
	"snap.microk8s.daemon-kubelite": placeholderNode("v1.21.0", "microk8s.io/cluster"), "snap.microk8s.daemon-kubelet": placeholderNode("v1.20.0", "microk8s.io/cluster"),
}

func placeholderNode(version, label string) *corev1.Node {
	o := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{label: "true"}}}
	o.Status.NodeInfo.KubeletVersion = version
	return o
}

// Described returns the Node that identifies the distribution: the real one, a placeholder derived from the kubelet log, or nil.
func (n *Node) Described() *corev1.Node {
	if n.Object != nil {
		return n.Object
	}
	return placeholderNodes[n.Unit]
}

// IsK3s recognizes a k3s version, including the form v1.16.3-k3s.2 used before 1.17.
func IsK3s(version string) bool {
	return strings.Contains(version, "+k3s") || strings.Contains(version, "-k3s.")
}
