package drains

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulinghelpers "k8s.io/component-helpers/scheduling/corev1"
)

// order is one way in which the choices of a drain can fall. None depends on the name of a pod.
type order struct {
	// smallFirst schedules small pods before large ones, which wastes the most room.
	smallFirst bool
	// seed shuffles the pods, and stands for the scores that are not modelled, unless it is 0.
	seed uint64
	// waitsBetweenNodes schedules the pods of a node before the next is drained.
	waitsBetweenNodes  bool
	failingPodsRecover bool
	// reversesNodes and shufflesNodes are for an upgrade.
	reversesNodes, shufflesNodes bool
}

// orders are fixed, so that an input always has the same result.
var orders = []order{
	{},
	{smallFirst: true, waitsBetweenNodes: true, failingPodsRecover: true, reversesNodes: true},
	{seed: 1},
	{seed: 2, waitsBetweenNodes: true},
	{seed: 3},
	{seed: 4, waitsBetweenNodes: true},
	{seed: 5},
}

// ManyPods is the size of a drain from which its repetitions are kept few.
const ManyPods = 500

// ordersFor bounds the work for a large cluster or drain.
func ordersFor(nodes, pods int) []order {
	const manyNodes = 100
	if nodes > manyNodes || pods > ManyPods {
		return orders[:2]
	}
	return orders
}

// upgradeOrders returns as many orders as a fixed effort allows. A quarter take the nodes by name, a quarter in reverse, and the others
// shuffle them.
func upgradeOrders(pods int) []order {
	const (
		maxOrders = 24
		maxPods   = 12000
	)
	all := slices.Clone(orders[:2])
	for i := len(all); i < min(maxOrders, maxPods/max(pods, 1)); i++ {
		all = append(all, order{seed: uint64(i), reversesNodes: i%4 == 1, shufflesNodes: i%4 > 1})
	}
	return all
}

// inNamelessOrder sorts pods by what can change their outcome, because the API server lists them by name.
func (t *trial) inNamelessOrder(pods []*corev1.Pod) []*replica {
	replicas := make([]*replica, len(pods))
	traits := make(map[*replica][]int64, len(pods))
	for i, pod := range pods {
		r := t.follow(pod)
		replicas[i] = r
		traits[r] = []int64{
			r.need.cpu, r.need.memory, -int64(len(r.selection.eligible)), int64(len(claimsOf(pod))), int64(creationTurn(pod)),
			int64(schedulinghelpers.PodPriority(pod)), int64(len(r.repels)), int64(len(pod.Spec.TopologySpreadConstraints)),
			int64(len(r.budgets)), int64(r.group.served), r.group.placement, pod.CreationTimestamp.Unix(),
		}
	}
	slices.SortStableFunc(replicas, func(left, right *replica) int { return slices.Compare(traits[left], traits[right]) })
	return replicas
}

// creationTurn is 0 for a pod that is replaced at its eviction. A StatefulSet or an operator reuses the name, and so waits until the old
// pod has gone. By then, the other replacements have their nodes.
func creationTurn(pod *corev1.Pod) int {
	switch controllerKind(pod) {
	case "ReplicaSet", "ReplicationController":
		return 0
	default: // a Job waits too, for its backoff
		return 1
	}
}

// sortQueue puts replicas into the order in which the scheduler takes them.
func (t *trial) sortQueue(queue []*replica) {
	for _, r := range queue {
		r.place = t.placeOf(r)
	}
	slices.SortStableFunc(queue, func(left, right *replica) int {
		byPriority := cmp.Compare(schedulinghelpers.PodPriority(right.now), schedulinghelpers.PodPriority(left.now))
		return cmp.Or(creationTurn(left.now)-creationTurn(right.now), byPriority, cmp.Compare(left.place, right.place))
	})
}

func (t *trial) placeOf(r *replica) float64 {
	const bytesPerMillicore = 4 << 20 // 4 GiB for each CPU
	if t.order.seed != 0 {
		return t.random.Float64()
	}
	size := float64(r.need.cpu) + float64(r.need.memory)/bytesPerMillicore
	if t.order.smallFirst {
		return size
	}
	return -size
}
