package platform

import (
	"cmp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Provider is a service or tool that creates nodes and upgrades them. The zero value stands for one of which nothing is known.
type Provider struct {
	Name string
	// HostsAutoscaler and HostsAddonManager are set if it runs those components outside the cluster.
	HostsAutoscaler, HostsAddonManager bool

	// DeletesMachine is set if no upgrade keeps a node's disks, and Surges if the new node is known to come first.
	DeletesMachine, Surges bool
	// SurgesInAnyZone is set if the new node need not be in the zone of the old one.
	SurgesInAnyZone bool
	// AwaitsEmptyNode is set if it fails while an evicted pod keeps returning. kubectl waits only for the pods that it has evicted.
	AwaitsEmptyNode bool
	// Deadline is how long it waits for a drain by default, or 0. Then it deletes the pods if ForcesDrain is set, and otherwise fails.
	Deadline    time.Duration
	ForcesDrain bool

	// poolLabel names the pool of a node. A node without it may have the label or annotation mark.
	poolLabel, mark string
}

// MayDeleteMachine reports whether an upgrade that is not known to delete a node's machine may do so: its provider can also upgrade in
// place, or it is a cloud's machine of no known provider.
func MayDeleteMachine(node *corev1.Node) bool {
	if provider := UpgraderOf(node); provider.Name != "" {
		return !provider.DeletesMachine
	}
	// Where no cloud has set the ID, a distribution sets one with its own name. A node in a container is no machine.
	scheme, _, _ := strings.Cut(node.Spec.ProviderID, ":")
	return scheme != "" && !Of(node).SharedKernel && !strings.Contains(node.Status.NodeInfo.KubeletVersion, scheme)
}

const eksNodeGroup = "eks.amazonaws.com/nodegroup"

// providers are tried in order. Each comment names the source of its row.
var providers = []Provider{
	// "Disruption" in its concepts. The deadline is in each NodeClaim.
	{Name: "Karpenter", mark: "karpenter.sh/nodepool", DeletesMachine: true, Surges: true},
	// "Managed node update behavior" in the user guide.
	{Name: "EKS", poolLabel: eksNodeGroup, DeletesMachine: true, Surges: true, AwaitsEmptyNode: true, Deadline: 15 * time.Minute},
	// "Nodegroup immutability": a new group replaces an unmanaged one.
	{Name: "eksctl", poolLabel: "alpha.eksctl.io/nodegroup-name", DeletesMachine: true},
	// "Node upgrade strategies".
	{
		Name: "GKE", poolLabel: "cloud.google.com/gke-nodepool", HostsAutoscaler: true, HostsAddonManager: true,
		DeletesMachine: true, Surges: true, Deadline: time.Hour, ForcesDrain: true,
	},
	// AgentPoolUpgradeSettings in its API, and Azure/AKS#3292 for the zone.
	{
		Name: "AKS", poolLabel: "kubernetes.azure.com/agentpool", mark: aks, HostsAutoscaler: true, HostsAddonManager: true,
		DeletesMachine: true, Surges: true, SurgesInAnyZone: true, Deadline: 30 * time.Minute,
	},
	{poolLabel: "agentpool"},
	// The defaults of kops rolling-update cluster.
	{Name: "kOps", poolLabel: "kops.k8s.io/instancegroup", DeletesMachine: true, Deadline: 15 * time.Minute},
	// Its guide to upgrading a cluster, and digitalocean/DOKS#13.
	{Name: "DigitalOcean", poolLabel: "doks.digitalocean.com/node-pool", HostsAutoscaler: true, DeletesMachine: true},
	// "Cluster Nodes Recycle" in its API.
	{Name: "Linode", poolLabel: "lke.linode.com/pool-id", DeletesMachine: true},
	// UpgradePool in its API.
	{Name: "Scaleway", poolLabel: "k8s.scaleway.com/pool-name", DeletesMachine: true},
	// machineDrainTimeout in "Shoot Updates and Upgrades". A pool with the strategy AutoInPlaceUpdate keeps its machines.
	{Name: "Gardener", mark: "worker.gardener.cloud/pool", Deadline: 2 * time.Hour, ForcesDrain: true},
	// MachineAnnotation in its API. The nodes of Rancher and Harvester have it too, and are upgraded in place.
	{Name: "Cluster API", mark: "cluster.x-k8s.io/machine"},
	{poolLabel: "hcloud/node-group"},
	{poolLabel: "yandex.cloud/node-group-id"},
	{poolLabel: "kwok-nodegroup"},
}

// UpgraderOf returns the provider that upgrades a node.
func UpgraderOf(node *corev1.Node) Provider {
	for _, provider := range providers {
		if cmp.Or(node.Labels[provider.poolLabel], node.Labels[provider.mark], node.Annotations[provider.mark]) != "" {
			return provider
		}
	}
	return Provider{}
}

// ProviderOf returns the provider of the pool that [PoolOf] names. That is never Karpenter.
func ProviderOf(nodeLabels map[string]string) Provider {
	for _, provider := range providers {
		if nodeLabels[provider.poolLabel] != "" {
			return provider
		}
	}
	return Provider{}
}

func poolLabels() (labels []string) {
	for _, provider := range providers {
		if provider.poolLabel != "" {
			labels = append(labels, provider.poolLabel)
		}
	}
	return labels
}
