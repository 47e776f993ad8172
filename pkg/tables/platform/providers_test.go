package platform

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestProviders(t *testing.T) {
	const eksctl = "alpha.eksctl.io/nodegroup-name"
	for _, want := range []struct {
		labels                           []string
		name                             string
		deletes, surges, hostsAutoscaler bool
	}{
		{},
		{labels: []string{"agentpool"}},
		{labels: []string{eksctl}, name: "eksctl", deletes: true},
		{labels: []string{eksctl, eksNodeGroup}, name: "EKS", deletes: true, surges: true},
		{labels: []string{"kops.k8s.io/instancegroup", "karpenter.sh/nodepool"}, name: "Karpenter", deletes: true, surges: true},
		{labels: []string{"agentpool", aks}, name: "AKS", deletes: true, surges: true},
		{labels: []string{"doks.digitalocean.com/node-pool"}, name: "DigitalOcean", deletes: true, hostsAutoscaler: true},
		{labels: []string{"worker.gardener.cloud/pool"}, name: "Gardener"},
	} {
		node := &corev1.Node{}
		node.Labels = map[string]string{}
		for _, label := range want.labels {
			node.Labels[label] = "main"
		}
		if got := UpgraderOf(node); got.Name != want.name || got.DeletesMachine != want.deletes || got.Surges != want.surges {
			t.Errorf("%v: got %+v", want.labels, got)
		}
		if got := ProviderOf(node.Labels).HostsAutoscaler; got != want.hostsAutoscaler {
			t.Errorf("%v: HostsAutoscaler is %t", want.labels, got)
		}
	}
}

func TestMayDeleteMachine(t *testing.T) {
	for _, test := range []struct {
		providerID, kubelet, label string
		want                       bool
	}{
		{"", "v1.35.4", "", false},
		{"exoscale://1f2e", "v1.35.4", "", true},
		{"aws:///zone-a/i-0a1", "v1.35.4+k3s1", "", true},
		{"k3s://pi", "v1.35.4+k3s1", "", false},
		{"kind://docker/kind/worker", "v1.35.4", "", false},
		{"", "v1.35.4", "worker.gardener.cloud/pool", true},
	} {
		node := &corev1.Node{}
		node.Spec.ProviderID = test.providerID
		node.Status.NodeInfo.KubeletVersion = test.kubelet
		if test.label != "" {
			node.Labels = map[string]string{test.label: "main"}
		}
		if got := MayDeleteMachine(node); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}
