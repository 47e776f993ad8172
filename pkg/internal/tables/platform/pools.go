package platform

// PoolLabels are those in which providers name the pool of a node.
var PoolLabels = []string{
	"eks.amazonaws.com/nodegroup", "alpha.eksctl.io/nodegroup-name", "cloud.google.com/gke-nodepool", "kubernetes.azure.com/agentpool",
	"agentpool", "kops.k8s.io/instancegroup", "doks.digitalocean.com/node-pool", "lke.linode.com/pool-id", "k8s.scaleway.com/pool-name",
	"hcloud/node-group", "yandex.cloud/node-group-id", "kwok-nodegroup",
}

// PoolOf returns the provider's pool of the node with these labels, or "".
func PoolOf(nodeLabels map[string]string) string {
	for _, label := range PoolLabels {
		if name := nodeLabels[label]; name != "" {
			return name
		}
	}
	return ""
}
