package memcg

import (
	"errors"
	"io/fs"
	"math"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// AvailableSwap returns how many more bytes of the cgroup's anonymous memory could be swapped out. The pod's cgroup has no swap limit, so
// its result is the sum over its containers.
func AvailableSwap(pod *facts.Pod, group Group) (available uint64, known bool) {
	if !group.IsPod(pod) {
		return availableSwapOfCgroup(pod.Node, group.Group)
	}
	for _, containerGroup := range pod.Groups.Containers {
		containerSwap, ok := availableSwapOfCgroup(pod.Node, containerGroup.Group)
		if !ok {
			return 0, false
		}
		available += min(containerSwap, math.MaxUint64-available) // saturates instead of overflowing
	}
	if len(pod.Groups.Containers) > 0 {
		return available, true
	}
	// No container has a cgroup, so the kubelet's configuration or the pod's own cgroup decides.
	if swapDisabled(pod.Node) {
		return 0, true
	}
	return availableSwapOfCgroup(pod.Node, group.Group)
}

// swapDisabled reports whether the kubelet gives no container any swap.
func swapDisabled(n *facts.Node) bool {
	return n.ConfigErr == nil && n.Config.MemorySwapBehavior != string(cgroup.LimitedSwap)
}

// availableSwapOfCgroup returns how many more bytes one cgroup can swap out, given its swap limit and the node's free swap. A kernel
// without swap accounting has no such limit, and its files are absent.
func availableSwapOfCgroup(n *facts.Node, g cgroup.Group) (available uint64, known bool) {
	info, infoErr := cgroup.ReadMeminfo(n.FS)
	if total, ok := info["SwapTotal"]; infoErr == nil && ok && total == 0 {
		return 0, true
	}
	limit, err := g.MemorySwapMax()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		limit.Max = true
	case err != nil:
		return 0, swapDisabled(n) // Without the limit, the result is known only if the kubelet allows no swap.
	case !limit.Max && limit.Bytes == 0:
		return 0, true
	}
	if infoErr != nil {
		return 0, false
	}
	free, ok := info["SwapFree"]
	if !ok || limit.Max {
		return free, ok
	}
	used, err := g.MemorySwapCurrent()
	if err != nil {
		return 0, false
	}
	return min(free, limit.Bytes-min(used, limit.Bytes)), true
}
