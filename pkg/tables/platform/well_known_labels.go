package platform

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// NodeClass is the nodeClassRef of a NodePool. Its API group identifies Karpenter's cloud provider.
type NodeClass struct{ Group, Kind, Name string }

const (
	autoModeGroup = "eks.amazonaws.com"
	zoneIDLabel   = "topology.k8s.aws/zone-id"
)

// coreLabels are well known with every provider (Karpenter, pkg/apis/v1/labels.go).
var coreLabels = []string{
	corev1.LabelTopologyZone, corev1.LabelTopologyRegion, corev1.LabelInstanceTypeStable, corev1.LabelArchStable, corev1.LabelOSStable,
	corev1.LabelWindowsBuild, "karpenter.sh/capacity-type",
}

// wellKnownPrefixes are what each provider adds, by API group. They come from labels.go of the providers for AWS and Azure, and from the user
// guide of EKS Auto Mode. Managed node groups have other labels in the same domains, such as eks.amazonaws.com/nodegroup.
var wellKnownPrefixes = map[string][]string{
	"karpenter.k8s.aws": {
		"karpenter.k8s.aws/instance-", "karpenter.k8s.aws/capacity-reservation-", "karpenter.k8s.aws/placement-group-",
		"karpenter.k8s.aws/nitro-sandbox", zoneIDLabel,
	},
	autoModeGroup: {
		"eks.amazonaws.com/instance-", "eks.amazonaws.com/capacity-reservation-", "eks.amazonaws.com/placement-group-",
		"eks.amazonaws.com/nitro-sandbox", zoneIDLabel,
	},
	"karpenter.azure.com": {
		"karpenter.azure.com/sku-", "karpenter.azure.com/placement-scope", "kubernetes.azure.com/sku-", "kubernetes.azure.com/cluster",
		"kubernetes.azure.com/mode", "kubernetes.azure.com/scalesetpriority", "kubernetes.azure.com/priority", "kubernetes.azure.com/os-sku",
		"kubernetes.azure.com/fips_enabled",
	},
}

// IsWellKnownLabel reports whether the provider sets a label, so that a pod may require it although the NodePool does not define it.
// An unlisted provider may set any label in its own domain, and any that describes an instance.
func (c NodeClass) IsWellKnownLabel(key string) bool {
	if slices.Contains(coreLabels, key) {
		return true
	}
	prefixes, isListed := wellKnownPrefixes[c.Group]
	if !isListed {
		return strings.HasPrefix(key, c.Group+"/") || IsInstanceTypeLabel(key) || key == zoneIDLabel
	}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// FixedLabels returns the labels that every node of a NodePool gets, besides those of its template.
func (c NodeClass) FixedLabels(nodePool string) map[string]string {
	labels := map[string]string{"karpenter.sh/nodepool": nodePool, "karpenter.sh/registered": "true", "karpenter.sh/initialized": "true"}
	labels[c.Group+"/"+strings.ToLower(c.Kind)] = c.Name
	if c.Group == autoModeGroup {
		labels["eks.amazonaws.com/compute-type"] = "auto"
	}
	return labels
}

// IsInstanceTypeLabel reports whether the instance type decides a label.
func IsInstanceTypeLabel(key string) bool {
	if key == corev1.LabelInstanceTypeStable || key == corev1.LabelArchStable {
		return true
	}
	name := nameInProviderDomain(key)
	return strings.HasPrefix(name, "instance-") || strings.HasPrefix(name, "sku-")
}

// IsOfferingLabel reports whether a provider's label depends on where or how an instance is bought. Its prices do not show that label.
func IsOfferingLabel(key string) bool {
	name := nameInProviderDomain(key)
	isPriority := name == "priority" || name == "scalesetpriority"
	return key == zoneIDLabel || isPriority || strings.HasPrefix(name, "capacity-reservation-") || strings.HasPrefix(name, "placement-")
}

// nameInProviderDomain returns a label's key without its domain, or "" if that is not the domain of a provider.
func nameInProviderDomain(key string) string {
	domain, name, _ := strings.Cut(key, "/")
	isKarpenterProvider := strings.HasPrefix(domain, "karpenter.") && domain != "karpenter.sh"
	if isKarpenterProvider || domain == autoModeGroup || domain == "kubernetes.azure.com" {
		return name
	}
	return ""
}

// machineDomains have the labels in which the kubelet, a provider or a device's agent describes a machine.
var machineDomains = []string{"kubernetes.io", "k8s.io", "k8s.aws", "amazonaws.com", "google.com", "gke.io", "azure.com", "karpenter.sh", "nvidia.com"}

// DescribesMachine reports whether software sets a label from the type or the place of a machine, so that the nodes of one pool may differ
// in it.
func DescribesMachine(key string) bool {
	domain, _, _ := strings.Cut(key, "/")
	if domain == "node-role.kubernetes.io" || strings.HasSuffix(domain, "node-restriction.kubernetes.io") {
		return false
	}
	contains := func(parent string) bool { return strings.HasSuffix("."+domain, "."+parent) }
	isTopology := strings.HasPrefix(domain, "topology.") || strings.HasSuffix(key, "zone")
	return isTopology || strings.HasPrefix(domain, "karpenter.") || slices.ContainsFunc(machineDomains, contains)
}
