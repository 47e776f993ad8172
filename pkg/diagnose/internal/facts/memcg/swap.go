package memcg

import (
	"errors"
	"io/fs"
	"math"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// SwapRoom is how many more bytes of the cgroup's anonymous memory could be swapped out. The pod's cgroup has no swap limit, so the room of
// its containers is summed.
func SwapRoom(c *facts.Pod, m Group) (room uint64, known bool) {
	if !m.IsPod(c) {
		return swapRoomOf(c.Node, m.Group)
	}
	for _, k := range c.Groups.Containers {
		own, ok := swapRoomOf(c.Node, k.Group)
		if !ok {
			return 0, false
		}
		room += min(own, math.MaxUint64-room)
	}
	if len(c.Groups.Containers) > 0 {
		return room, true
	}
	if noSwap(c.Node) {
		return 0, true
	}
	return swapRoomOf(c.Node, m.Group)
}

// noSwap reports whether the kubelet gives no container any swap.
func noSwap(n *facts.Node) bool {
	return n.ConfigErr == nil && n.Config.MemorySwapBehavior != string(cgroup.LimitedSwap)
}

// swapRoomOf returns how many more bytes one cgroup can swap out, given its swap limit and the node's free swap. A kernel without swap
// accounting has no such limit, and its files are absent.
func swapRoomOf(n *facts.Node, g cgroup.Group) (room uint64, known bool) {
	info, infoErr := cgroup.ReadMeminfo(n.FS)
	if total, ok := info["SwapTotal"]; infoErr == nil && ok && total == 0 {
		return 0, true
	}
	limit, err := g.MemorySwapMax()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		limit.Max = true
	case err != nil:
		return 0, noSwap(n)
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
