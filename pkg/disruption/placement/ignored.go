package placement

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// IgnoredRequirement returns the requirement for which Karpenter ignores a Pending pod. It validates every term, even if another one
// would do (Karpenter 1.16, Validate in pkg/controllers/provisioning/provisioner.go). It does not validate the pods that it disrupts.
func IgnoredRequirement(pod *corev1.Pod) (_ corev1.NodeSelectorRequirement, found bool) {
	for _, key := range slices.Sorted(maps.Keys(pod.Spec.NodeSelector)) {
		if isRestrictedLabel(key) {
			return corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{pod.Spec.NodeSelector[key]}}, true
		}
	}
	affinity := pod.Spec.Affinity
	if affinity == nil || affinity.NodeAffinity == nil || affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return corev1.NodeSelectorRequirement{}, false
	}
	for _, term := range affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
		if len(term.MatchFields) > 0 {
			return term.MatchFields[0], true
		}
		for _, expression := range term.MatchExpressions {
			if isRestrictedLabel(expression.Key) {
				return expression, true
			}
		}
	}
	return corev1.NodeSelectorRequirement{}, false
}

// isRestrictedLabel reports whether Karpenter reserves a label for itself (IsRestrictedLabel in pkg/apis/v1/labels.go).
func isRestrictedLabel(key string) bool {
	domain, _, hasDomain := strings.Cut(key, "/")
	isOwn := hasDomain && strings.HasSuffix("."+domain, ".karpenter.sh")
	isWellKnown := key == karpenter.NodePoolLabel || key == karpenter.CapacityTypeLabel
	return key == corev1.LabelHostname || (isOwn && !isWellKnown)
}
