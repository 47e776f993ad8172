package facts

import (
	"fmt"
	"strings"
)

const addonModeLabel = "addonmanager.kubernetes.io/mode" // kubernetes/kubernetes, cluster/addons/addon-manager/README.md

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
	case metadata.has(addonModeLabel + "=Reconcile"):
		return "your provider"
	}
	return ""
}

// isDefaultForUser reports whether a provider's object is only a default that users edit with kubectl, as AKS's NodePools are. Unlike
// workloads, those have no namespace.
func (metadata markers) isDefaultForUser() bool {
	return metadata.pod == nil && metadata.object.Namespace == "" && !metadata.has(addonModeLabel)
}

// AddonAdvice says what to do instead of editing an object of a provider's add-on.
func (m Manager) AddonAdvice(object string) string {
	return fmt.Sprintf("Look for a setting of the add-on at %s, which reconciles %s and reverts any edit of it.", m.Tool, object)
}

// AddonShortFix is [Manager.AddonAdvice] in a few words.
const AddonShortFix = "see the add-on's settings"
