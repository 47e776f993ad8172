package drains

import (
	"cmp"
	"hash/crc32"
	"slices"
	"strconv"

	schedulinghelpers "k8s.io/component-helpers/scheduling/corev1"
)

// order is one way in which the choices of a drain can fall.
type order struct {
	// smallFirst schedules small pods before large ones, which wastes the most room.
	smallFirst bool
	// packs prefers the fullest node, instead of the emptiest.
	packs bool
	// seed shuffles the pods, and stands for the scheduler's other scores, unless it is 0.
	seed uint32
	// waitsBetweenNodes schedules the pods of a node before the next is drained.
	waitsBetweenNodes  bool
	failingPodsRecover bool
}

// orders are fixed, so that an input always has the same result.
var orders = []order{
	{},
	{smallFirst: true, waitsBetweenNodes: true, failingPodsRecover: true},
	{packs: true},
	{seed: 1},
	{seed: 2, waitsBetweenNodes: true},
	{seed: 3},
	{seed: 4, waitsBetweenNodes: true},
	{seed: 5},
}

// ordersFor bounds the work for a large cluster or drain.
func ordersFor(nodes, pods int) []order {
	const (
		manyNodes = 100
		manyPods  = 500
	)
	if nodes > manyNodes || pods > manyPods {
		return orders[:2]
	}
	return orders
}

// sorted returns the scheduler's queue, in which priority comes first.
func (o order) sorted(waiting []*replica) []*replica {
	place := make(map[*replica]float64, len(waiting))
	for _, r := range waiting {
		place[r] = o.placeOf(r)
	}
	return slices.SortedStableFunc(slices.Values(waiting), func(left, right *replica) int {
		byPriority := cmp.Compare(schedulinghelpers.PodPriority(right.now), schedulinghelpers.PodPriority(left.now))
		return cmp.Or(byPriority, cmp.Compare(place[left], place[right]))
	})
}

func (o order) placeOf(r *replica) float64 {
	const bytesPerMillicore = 4 << 20 // 4 GiB for each CPU
	if o.seed != 0 {
		return o.noise(r.now.Name)
	}
	need := amountsOf(r.now)
	size := float64(need.cpu) + float64(need.memory)/bytesPerMillicore
	if o.smallFirst {
		return size
	}
	return -size
}

// score ranks a node for a pod by the share of it that stays free. The highest wins.
func (o order) score(shareLeft float64, pod string, node int) float64 {
	const otherScores = 0.5
	switch {
	case o.packs:
		return -shareLeft
	case o.seed != 0:
		return shareLeft + otherScores*o.noise(strconv.Itoa(node)+pod)
	}
	return shareLeft
}

// noise is a number from 0 to 1 that depends only on the seed and a name.
func (o order) noise(name string) float64 {
	const scatter = 2654435761 // a checksum alone is linear in its seed
	return float64(crc32.Update(o.seed, crc32.IEEETable, []byte(name))*scatter) / (1 << 32)
}
