package platform

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
)

// PoolLabels are those in which providers name the pool of a node.
var PoolLabels = poolLabels()

// PoolOf returns the provider's pool of the node with these labels, or "".
func PoolOf(nodeLabels map[string]string) string {
	for _, label := range PoolLabels {
		if name := nodeLabels[label]; name != "" {
			return name
		}
	}
	return ""
}

// AllLinuxNodes selects every node on which a debug pod can run.
const AllLinuxNodes = corev1.LabelOSStable + "=linux"

var poolSelectorKeys = slices.Concat([]string{"karpenter.sh/nodepool"}, PoolLabels)

// PoolSelector returns the label selector for the pool of a node, which may be nil. Without a pool, it selects all Linux nodes.
func PoolSelector(node *corev1.Node) string {
	if node == nil {
		return AllLinuxNodes
	}
	for _, key := range poolSelectorKeys {
		if name := node.Labels[key]; name != "" && len(content.IsLabelValue(name)) == 0 {
			return key + "=" + name
		}
	}
	if node.Labels[corev1.LabelOSStable] == "" && node.Labels["beta."+corev1.LabelOSStable] != "" { // before 1.14
		return "beta." + AllLinuxNodes
	}
	return AllLinuxNodes
}

// IsPoolSelector reports whether a selector is one that [PoolSelector] returns.
func IsPoolSelector(selector string) bool {
	key, _, _ := strings.Cut(selector, "=")
	isPool := slices.Contains(poolSelectorKeys, key) && !strings.Contains(selector, ",")
	return isPool || strings.TrimPrefix(selector, "beta.") == AllLinuxNodes
}
