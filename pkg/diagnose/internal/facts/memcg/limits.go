package memcg

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// PodLimitMirrorsContainer reports whether the pod cgroup's memory limit is just this container's: it has the same value, and no other container
// runs at the same time.
func PodLimitMirrorsContainer(c *facts.Pod, k facts.Container) bool {
	limit, _ := c.MemoryLimit()
	return LimitMirrorsContainer(c, k, limit)
}

// LimitMirrorsContainer reports whether limit, a current or earlier memory limit of the pod's cgroup, is just this container's. limit is 0
// if none or unknown. A pod with one container always has that container's limit, also before a resize.
func LimitMirrorsContainer(c *facts.Pod, k facts.Container, limit uint64) bool {
	own := OwnLimits(k)
	if len(own) == 0 {
		return false
	}
	for _, other := range c.Containers() {
		if other.Name != k.Name && runsBeside(other, k) {
			return false
		}
	}
	alone := len(c.Containers()) == 1 && c.Object.Spec.Resources == nil && len(c.Object.Spec.Overhead) == 0
	return limit > 0 && (alone || slices.Contains(own, limit))
}

// runsBeside reports whether other can run while k does. An init container runs only beside the sidecars that start before it.
func runsBeside(other, k facts.Container) bool {
	switch {
	case k.Init && !k.Sidecar:
		return other.Sidecar && other.Index <= k.Index
	case !k.Init:
		return !other.Init || other.Sidecar
	}
	return true
}

// OwnLimits are the container's memory limits as its cgroup would have them: the spec's, and the status's during a resize.
func OwnLimits(k facts.Container) []uint64 {
	spec, ok := k.Resources.Limits[corev1.ResourceMemory]
	if !ok || spec.IsZero() {
		return nil
	}
	out := []uint64{PageFloor(uint64(spec.Value()))}
	if k.Status != nil && k.Status.Resources != nil {
		if actuated, ok := k.Status.Resources.Limits[corev1.ResourceMemory]; ok && !actuated.IsZero() {
			out = append(out, PageFloor(uint64(actuated.Value())))
		}
	}
	return out
}

// PageSize is the page size that limits are rounded to.
const PageSize = 4096

// PageFloor rounds a limit down to whole pages, as the kernel does.
func PageFloor(b uint64) uint64 { return b &^ (PageSize - 1) }

// RefusedHugePages returns the huge page sizes for which the pod's limit rejected an allocation.
func RefusedHugePages(c *facts.Pod) []cgroup.HugePages {
	if c.GroupsErr != nil {
		return nil
	}
	sizes, err := c.Groups.Pod.HugePages()
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(sizes, func(h cgroup.HugePages) bool { return h.Refused == 0 })
}
