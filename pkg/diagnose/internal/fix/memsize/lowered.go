package memsize

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// EarlierLimit is a limit from before a change.
type EarlierLimit struct {
	Bytes uint64
	// Failed is set if a replica exceeded that limit too.
	Failed bool
}

// LoweredFrom returns the memory or storage limit from which that of a container was recently lowered, or the zero value.
func LoweredFrom(pod *facts.Pod, container string, name corev1.ResourceName) EarlierLimit {
	limitOf := func(replica *corev1.Pod) uint64 {
		limit := facts.EffectiveLimits(&replica.Spec, container)[name]
		return uint64(max(limit.Value(), 0))
	}
	if pod.Snap == nil {
		return EarlierLimit{}
	}
	before := min(limitBefore(pod, container, name), maxBytes)
	if before <= limitOf(pod.Object) {
		return EarlierLimit{}
	}
	failed := slices.ContainsFunc(pod.Snap.Replicas(workload.SubjectOf(&pod.Object.ObjectMeta)), func(replica *corev1.Pod) bool {
		return limitOf(replica) >= before && exceededLimit(replica, container, name)
	})
	return EarlierLimit{Bytes: before, Failed: failed}
}

func exceededLimit(pod *corev1.Pod, container string, name corev1.ResourceName) bool {
	if name == corev1.ResourceEphemeralStorage {
		return eviction.ParseMessage(pod.Status.Message).Limit != ""
	}
	return slices.ContainsFunc(facts.ContainersOf(pod), func(other facts.Container) bool {
		return other.Name == container && other.End() != nil && other.End().Reason == facts.ReasonOOMKilled
	})
}
