package facts

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

const addonModeLabel = "addonmanager.kubernetes.io/mode" // kubernetes/kubernetes, cluster/addons/addon-manager/README.md

// addonManager is the tool behind addonModeLabel. Users copy manifests with that label into clusters that run no such tool.
const addonManager = "the cluster's add-on manager"

// provider names the cluster's provider if the object is one of its add-ons, and is "" otherwise. This comes before the signs of tools,
// because AKS installs add-ons with a Flux and Helm that its customers cannot reach. The marks are those of recorded clusters.
func (metadata markers) provider() string {
	switch {
	case metadata.has(addonModeLabel + "=EnsureExists"): // it is created once, and keeps any edit
		return ""
	case metadata.has("kubernetes.azure.com/managedby=aks"), strings.HasPrefix(metadata.firstValue(releaseNameAnnotation), "aks-managed-"):
		return "AKS"
	case metadata.has("components.gke.io/component-name"):
		return "GKE"
	case metadata.has("doks.digitalocean.com/managed=true"):
		return "DigitalOcean"
	case metadata.isOpenShiftOperand():
		return "OpenShift"
	}
	return ""
}

// isOpenShiftOperand reports whether the object is a workload of OpenShift itself. Its operators set no owner, and not all of them the
// annotation. The prefix of the namespaces is reserved, but users install operators and charts there, which have marks of their own.
func (metadata markers) isOpenShiftOperand() bool {
	object := metadata.object
	if object == nil || !strings.HasPrefix(object.Namespace, "openshift-") {
		return metadata.has("operator.openshift.io/spec-hash")
	}
	hasOtherManager := len(object.OwnerReferences) > 0 || slices.ContainsFunc(toolSignatures, func(s toolSignature) bool { return s.matches(metadata) })
	return metadata.has("operator.openshift.io/spec-hash") || !hasOtherManager
}

// isDefaultForUser reports whether a provider's object is only a default that users edit with kubectl, as AKS's NodePools are. Unlike
// workloads, those have no namespace.
func (metadata markers) isDefaultForUser() bool {
	return metadata.pod == nil && metadata.object.Namespace == "" && !metadata.has(addonModeLabel)
}

// onNode returns the provider in place of the add-on manager, if the node belongs to a service that runs it out of its customers' reach.
func (m Manager) onNode(node *corev1.Node) Manager {
	if m.Tool != addonManager || node == nil {
		return m
	}
	if provider := platform.ProviderOf(node.Labels); provider.HostsAddonManager {
		return Manager{Tool: provider.Name, Provider: true}
	}
	return m
}

// IsAddon reports whether the object is an add-on of the cluster, which none of the user's own tools applies.
func (m Manager) IsAddon() bool { return m.Provider || m.Tool == addonManager }

// AddonAdvice says what to do instead of editing an object of a provider's add-on.
func (m Manager) AddonAdvice(object string) string {
	provider := "your provider"
	if m.Provider {
		provider = m.Tool
	}
	return fmt.Sprintf("Look for a setting of the add-on at %s, which reconciles %s and reverts any edit of it.", provider, object)
}

// AddonShortFix is [Manager.AddonAdvice] in a few words.
const AddonShortFix = "see the add-on's settings"
