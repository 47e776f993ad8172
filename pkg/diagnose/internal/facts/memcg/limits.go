package memcg

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// PodLimitMirrorsContainer reports whether the memory limit of the pod's cgroup comes only from this container's limit: it has the same
// value, and no other container runs at the same time.
func PodLimitMirrorsContainer(pod *facts.Pod, container facts.Container) bool {
	limit, _ := pod.MemoryLimit()
	return LimitMirrorsContainer(pod, container, limit)
}

// LimitMirrorsContainer reports whether limit, a current or earlier memory limit of the pod's cgroup, comes only from this container's
// limit. limit is 0 if there is none or it is unknown. A pod with one container always has that container's limit, also before a resize.
func LimitMirrorsContainer(pod *facts.Pod, container facts.Container, limit uint64) bool {
	containerLimits := ContainerLimits(container)
	if len(containerLimits) == 0 {
		return false
	}
	for _, other := range pod.Containers() {
		if other.Name != container.Name && runsConcurrently(other, container) {
			return false
		}
	}
	onlySourceOfLimit := len(pod.Containers()) == 1 && pod.Object.Spec.Resources == nil && len(pod.Object.Spec.Overhead) == 0
	return limit > 0 && (onlySourceOfLimit || slices.Contains(containerLimits, limit))
}

// runsConcurrently reports whether other can run while container does. An init container overlaps only with sidecars that start before it.
func runsConcurrently(other, container facts.Container) bool {
	switch {
	case container.Init && !container.Sidecar:
		return other.Sidecar && other.Index <= container.Index
	case !container.Init:
		return !other.Init || other.Sidecar
	}
	return true // container is a sidecar.
}

// ContainerLimits returns the memory limits that a container's cgroup may have, rounded down to pages: the limit in the spec, and then that
// in the status, which differs during a resize. It returns nil if the spec has no limit.
func ContainerLimits(container facts.Container) []uint64 {
	spec, ok := container.Resources.Limits[corev1.ResourceMemory]
	if !ok || spec.IsZero() {
		return nil
	}
	out := []uint64{PageFloor(uint64(spec.Value()))}
	if container.Status != nil && container.Status.Resources != nil {
		if actuated, ok := container.Status.Resources.Limits[corev1.ResourceMemory]; ok && !actuated.IsZero() {
			out = append(out, PageFloor(uint64(actuated.Value())))
		}
	}
	return out
}

// PageSize is the page size that limits are rounded to.
const PageSize = 4096

// PageFloor rounds a limit down to whole pages, as the kernel does.
func PageFloor(b uint64) uint64 { return b &^ (PageSize - 1) }

// RejectedHugePages returns the huge page sizes for which the pod's limit rejected an allocation.
func RejectedHugePages(pod *facts.Pod) []cgroup.HugePages {
	if pod.GroupsErr != nil {
		return nil
	}
	sizes, err := pod.Groups.Pod.HugePages()
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(sizes, func(h cgroup.HugePages) bool { return h.Refused == 0 })
}
