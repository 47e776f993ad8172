package facts

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// OldLimitsAnnotation is on the pod that a fix creates as a copy. It has the limits that the fix replaced, as "app.memory=128Mi,app.cpu=50m".
// A copy has no earlier revision that would show them, and its original is deleted.
const OldLimitsAnnotation = "noderes.dev/old-limits"

// FormatOldLimits returns the value of [OldLimitsAnnotation] for a copy of the pod with another spec, or "" if no limit differs.
func FormatOldLimits(original *corev1.Pod, copied *corev1.PodSpec) string {
	var entries []string
	for _, container := range ContainersOf(original) {
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			if old, limited := container.Resources.Limits[name]; limited && !old.Equal(ResourcesIn(copied, container.Name).Limits[name]) {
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

// MemoryLimitBeforeChange returns the memory limit that a container had before the copy or the rollout that created its pod. It returns
// false if that is not known, or was more than a day ago.
func MemoryLimitBeforeChange(pod *Pod, container string) (resource.Quantity, bool) {
	const recent = 24 * time.Hour
	if limit, copied := LimitsBeforeCopy(pod.Object, container)[corev1.ResourceMemory]; copied {
		return limit, pod.At.Sub(pod.Object.CreationTimestamp.Time) < recent
	}
	owner := WorkloadOf(pod)
	if owner == nil || owner.Spec == nil || pod.Revision(owner) != CurrentRevision {
		return resource.Quantity{}, false
	}
	revisions := owner.Revisions(pod.Snap)
	if len(revisions) < 2 || pod.At.Sub(revisions[0].Created) >= recent {
		return resource.Quantity{}, false
	}
	before := cmp.Or(ResourcesIn(revisions[1].Spec, container), &corev1.ResourceRequirements{}).Limits.Memory()
	return *before, !before.IsZero()
}
