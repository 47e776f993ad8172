package facts

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// OldLimitsAnnotation is on the pod that a fix creates as a copy. It has the limits that the fix replaced, as "app.memory=128Mi,app.cpu=50m".
// A copy has no earlier revision that would show them, and its original is deleted. They are [EffectiveLimits].
const OldLimitsAnnotation = "noderes.dev/old-limits"

// FormatOldLimits returns the value of [OldLimitsAnnotation] for a copy of the pod with another spec, or "" if no limit differs.
func FormatOldLimits(original *corev1.Pod, copied *corev1.PodSpec) string {
	var entries []string
	for _, container := range ContainersOf(original) {
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			if old, limited := EffectiveLimits(&original.Spec, container.Name)[name]; limited && !old.Equal(EffectiveLimits(copied, container.Name)[name]) {
				entries = append(entries, fmt.Sprintf("%s.%s=%s", container.Name, name, &old))
			}
		}
	}
	return strings.Join(entries, ",")
}

// oldLimitEntry bounds the quantity, because parsing a long exponent takes minutes.
var oldLimitEntry = lazyregexp.New(`^([^.]+)\.(cpu|memory)=([1-9][0-9]{0,14}(?:[mkMGT]|[KMGT]i)?)$`)

// LimitsBeforeCopy returns the limits of a container that [OldLimitsAnnotation] records.
func LimitsBeforeCopy(pod *corev1.Pod, container string) corev1.ResourceList {
	limits := corev1.ResourceList{}
	for entry := range strings.SplitSeq(pod.Annotations[OldLimitsAnnotation], ",") {
		if m := oldLimitEntry().FindStringSubmatch(entry); m != nil && m[1] == container {
			limits[corev1.ResourceName(m[2])] = resource.MustParse(m[3])
		}
	}
	return limits
}
