package trace

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
)

// karpenterSources are the components of Karpenter's events, as a word list. The second is the Karpenter of EKS Auto Mode.
const karpenterSources = "karpenter eks-auto-mode/compute"

// IsKarpenter reports whether the component that reported an event is Karpenter.
func IsKarpenter(component string) bool { return matchesWordList(component, karpenterSources) }

// IsFromKarpenter reports whether Karpenter reported an event.
func IsFromKarpenter(event *corev1.Event) bool {
	return IsKarpenter(cmp.Or(event.Source.Component, event.ReportingController))
}
