package nodes

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

func TestRefusedSettings(t *testing.T) {
	for _, m := range [][3]string{
		{`misconfiguration: kubelet cgroup driver: \"systemd\" is different from docker cgroup driver: \"cgroupfs\"`, "is systemd, but docker's is cgroupfs", "native.cgroupdriver=systemd"},
		{"Running with swap on is not supported, please disable swap! or set --fail-swap-on flag to false", "swap is enabled", "failSwapOn: false"},
		{"invalid eviction threshold syntax 500, expected <signal><operator><value>", "eviction thresholds", "evictionHard"},
		{`bad --node-ip "10.0.0.300": invalid IP address`, "--node-ip 10.0.0.300", "--node-ip"},
		{"unrecognized key: KubeletConfigFile", "no feature gate KubeletConfigFile", "Remove KubeletConfigFile"},
		{"failed to load kubelet config file, path: /var/lib/kubelet/config.yaml, error: couldn't get version/kind; json parse error", "apiVersion and kind", "kind: KubeletConfiguration"},
		{"failed to validate kubelet configuration, error: [invalid configuration: imageGCLowThresholdPercent (--image-gc-low-threshold) 90 must be less than", "the value of imageGCLowThresholdPercent", "Correct imageGCLowThresholdPercent"},
		{"running with swap on is not supported, please disable swap", "swap is enabled", "failSwapOn: false"},
		{"swap feature is enabled and LimitedSwap but it is only supported with cgroupv2", "cgroup v2", "NoSwap"},
		{"unknown flag: --network-plugin", "no flag --network-plugin", "kubeadm-flags.env"},
		{"unrecognized feature gate: CSIMigration", "no feature gate CSIMigration", "Remove CSIMigration"},
		{"kubelet is configured to not run on a host using cgroup v1", "cgroup v1", "failCgroupV1"},
		{"[cpumanager] unable to determine reserved CPU resources for static policy", "needs reserved CPU", "reservedSystemCPUs"},
		{"failed to load kubelet config file: yaml: line 12: mapping values are not allowed in this context", "YAML at line 12", "line 12"},
		{`failed to load kubelet config file: strict decoding error: unknown field "evictionhard"`, "unknown field, evictionhard", "field evictionhard"},
		{`failed to validate kubelet configuration: systemReservedCgroup (--system-reserved-cgroup) must be specified when "system-reserved" included`, "no cgroup", "system-reserved from enforceNodeAllocatable"},
		{"failed to validate kubelet configuration: can't use reservedSystemCPUs (--reserved-cpus) with systemReservedCgroup", "reservedSystemCPUs is incompatible", "systemReservedCgroup and kubeReservedCgroup"},
		{`failed to validate kubelet configuration: cgroupsPerQOS (--cgroups-per-qos) must be set to true when "pods" contained`, "requires cgroupsPerQOS", "cgroupsPerQOS: true"},
		{`invalid Node Allocatable configuration. Resource "memory" has a reservation of {4Gi} but capacity of {2Gi}. Expected capacity >= reservation.`, "more than the node's capacity", "Lower kubeReserved"},
		{"unknown 'kubernetes.io' or 'k8s.io' labels specified with --node-labels: [node-role.kubernetes.io/worker]", "label node-role.kubernetes.io/worker", "kubectl label node"},
		{`failed to load kubelet config file: no kind "KubeletConfiguration" is registered for version "kubelet.config.k8s.io/v1"`, "apiVersion kubelet.config.k8s.io/v1", "v1beta1"},
	} {
		n := newNode(facts.NewNode(bundletest.OOMPod(t).Open(), "n1", time.Time{}))
		_, cause, remedies := n.explainStartError(m[0])
		headline := cause.Headline
		if !strings.Contains(headline, m[1]) || len(remedies) != 1 || !strings.Contains(remedies[0].Summary, m[2]) {
			t.Errorf("%s\n%q: %+v", m[0], headline, remedies)
		}
	}
}

// Where a setting is written, and how a node gets new credentials, depends on who made it.
func TestRemediesOfDistributions(t *testing.T) {
	const (
		expired = "the certificate is expired"
		swap    = "running with swap on is not supported"
	)
	for _, c := range []struct{ version, os, label, message, want string }{
		{"v1.34.1", "Ubuntu 24.04", "", swap, "/var/lib/kubelet/config.yaml"},
		{"v1.34.1", "Talos (v1.11.0)", "", swap, "machine.kubelet.extraConfig"},
		{"v1.34.1", "Talos (v1.11.0)", "", expired, "talosctl apply-config"},
		{"v1.34.1+k3s1", "Ubuntu 24.04", "", swap, "/etc/rancher/k3s/config.yaml"},
		{"v1.16.3-k3s.2", "Raspbian 10", "", swap, "/etc/rancher/k3s/config.yaml"},
		{"v1.34.1+k3s1", "Ubuntu 24.04", "", expired, "k3s certificate rotate"},
		{"v1.34.1+rke2r1", "SLES 15", "", swap, "/etc/rancher/rke2/config.yaml"},
		{"v1.34.1+k0s.0", "Debian 13", "", swap, "worker profile"},
		{"v1.34.1", "Ubuntu 24.04", "microk8s.io/cluster", swap, "/var/snap/microk8s/current/args/kubelet"},
		{"v1.34.1-eks-1a2b3c", "Amazon Linux 2023.9", "", swap, "NodeConfig"},
		{"v1.29.1-eks-1a2b3c", "Amazon Linux 2", "", swap, "bootstrap.sh"},
		{"v1.34.1-eks-1a2b3c", "Bottlerocket OS 1.50.0", "", swap, "settings.kubernetes"},
		{"v1.34.1-gke.1000", "Container-Optimized OS from Google", "", swap, "--system-config-from-file"},
		{"v1.34.1-gke.1000", "Container-Optimized OS from Google", "", expired, "Replace the node"},
		{"v1.34.1", "Ubuntu 22.04", "kubernetes.azure.com/cluster", swap, "--kubelet-config"},
		{"v1.33.4", "Red Hat Enterprise Linux CoreOS 9.6", "", swap, "MachineConfigPool"},
	} {
		node := &corev1.Node{Name: "n1", Labels: map[string]string{c.label: "true"}}
		node.Status.NodeInfo.KubeletVersion = c.version
		node.Status.NodeInfo.OSImage = c.os
		n := newNode(facts.NewNode(bundletest.OOMPod(t).Open(), "n1", time.Time{}))
		n.Object = node
		if _, _, r := n.explainStartError(c.message); !strings.Contains(r[0].Summary, c.want) {
			t.Errorf("%s on %s: %s", c.version, c.os, r[0].Summary)
		}
	}
}
