package drains

import (
	"cmp"
	"container/heap"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulinghelpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// schedule gives a replica a node: one with room, one on which it preempts others, or a new one. It reports whether the replica runs. If
// that is not known, the trial goes on as if it did.
func (t *trial) schedule(r *replica) bool {
	pod := r.now
	if index, isBound := t.cluster.Index(pod.Spec.NodeName); isBound { // its template names the node
		return t.start(r, index)
	}
	filter := t.filterFor(pod)
	index, doubt := t.bestNode(pod, filter)
	if index >= 0 && doubt == "" {
		return t.start(r, index)
	}
	t.isTight = true
	if index >= 0 {
		r.worsen(report.DrainUnknown, NotRead, doubt)
		return t.start(r, index)
	}
	if t.cluster.Partial && !filter.HasLocalVolume() {
		r.worsen(report.DrainUnknown, NotRead, "the other nodes and their pods were not read")
		return true
	}
	return t.preempt(r, filter) || t.addNodeFor(r, filter)
}

// candidates is a heap of nodes, the best first.
type candidates []candidate

type candidate struct {
	index int
	score float64
}

func (c candidates) Len() int { return len(c) }

func (c candidates) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(c[j].score, c[i].score), c[i].index-c[j].index) < 0
}

func (c candidates) Swap(i, j int) { c[i], c[j] = c[j], c[i] }

func (c *candidates) Push(item any) { *c = append(*c, item.(candidate)) }

func (c *candidates) Pop() any {
	last := (*c)[len(*c)-1]
	*c = (*c)[:len(*c)-1]
	return last
}

// bestNode returns the index of the best node on which a pod fits, or -1. If it only may fit there, doubt says why.
func (t *trial) bestNode(pod *corev1.Pod, filter *podfit.Filter) (best int, doubt string) {
	// With fewer nodes to choose from, another pod may take the last one.
	const ample = 3
	need := amountsOf(pod)
	queue := t.queue[:0]
	for _, index := range t.eligibleFor(pod) {
		if room := t.rooms[index]; room.holds(need) {
			queue = append(queue, candidate{index, t.order.score(room.shareLeft(need), pod.Name, index)})
		}
	}
	t.queue = queue
	t.isTight = t.isTight || len(queue) < t.podsToMove
	heap.Init(&queue)

	best = -1
	fitting := 0
	for len(queue) > 0 && fitting < ample {
		index := heap.Pop(&queue).(candidate).index
		verdict := filter.Check(&t.cluster.Hosts[index])
		if len(verdict.Misfits) > 0 {
			continue
		}
		fitting++
		if best < 0 || (doubt != "" && verdict.Fits()) {
			best = index
			doubt = verdict.Unknown
		}
	}
	t.isTight = t.isTight || fitting < ample
	return best, doubt
}

// start binds a replica to a node, unless its kubelet rejects it.
func (t *trial) start(r *replica, index int) bool {
	name := t.cluster.Hosts[index].Node.Name
	if !t.isAdmitted(r, name) {
		return false
	}
	t.bind(r.now, index)
	t.followed[r.now] = r
	r.To = name
	if index >= len(t.shared.view.Hosts) {
		r.To = ""
		r.note(OnNewNode, "on a new node")
	} else if t.drained[name] {
		r.note(Returns, "it returns to the cordoned node")
	}
	return true
}

// note says how a replica moves, unless something worse happens to it.
func (r *replica) note(reason report.Reason, why string) {
	if r.Outcome == report.DrainMoves {
		r.end(report.DrainMoves, reason, why)
	}
}

// preempt evicts pods of a lower priority, whatever their PodDisruptionBudgets allow. Like the scheduler, it looks at only some nodes, and
// prefers the one with the fewest violated budgets, and then the least important victims.
func (t *trial) preempt(r *replica, filter *podfit.Filter) bool {
	const maxCandidates = 8
	type option struct {
		index   int
		victims []*corev1.Pod
		cost    []int
	}
	var options []option
	for _, index := range t.eligibleFor(r.now) {
		if t.rooms[index].lowestPriority >= schedulinghelpers.PodPriority(r.now) || len(options) == maxCandidates {
			continue
		}
		if victims := filter.Check(&t.cluster.Hosts[index]).Victims(r.now); len(victims) > 0 {
			violations := len(slices.DeleteFunc(slices.Clone(victims), func(victim *corev1.Pod) bool { return t.refusingPDBs(victim) == nil }))
			options = append(options, option{index, victims, []int{violations, int(schedulinghelpers.PodPriority(victims[0])), len(victims)}})
		}
	}
	if len(options) == 0 {
		return false
	}
	chosen := slices.MinFunc(options, func(left, right option) int { return slices.Compare(left.cost, right.cost) })
	for _, pod := range chosen.victims {
		victim := t.follow(pod)
		if !t.drained[victim.Pod.Pod.Spec.NodeName] {
			victim.PreemptedBy = r.now
		}
		t.terminate(victim)
	}
	return t.start(r, chosen.index)
}

// addNodeFor asks the autoscalers for a node.
func (t *trial) addNodeFor(r *replica, filter *podfit.Filter) bool {
	if filter.HasLocalVolume() {
		return false
	}
	offer := t.offerFor(r)
	if offer.Serverless {
		r.note(OnNewNode, "on a new node")
		return true
	}
	for _, node := range offer.Nodes {
		if verdict := filter.Check(&node.Host); len(verdict.Misfits) == 0 {
			if verdict.Unknown != "" {
				r.worsen(report.DrainUnknown, NotRead, verdict.Unknown)
			}
			return t.start(r, t.addNode(node))
		}
	}
	if doubt := cmp.Or(offer.Unknown, t.externalResource(r)); doubt != "" {
		r.worsen(report.DrainUnknown, NotRead, "it fits on no present node, and "+doubt)
		return true
	}
	return false
}

// offerFor returns the nodes that could be added for a replica.
func (t *trial) offerFor(r *replica) rollout.Offer {
	from := cmp.Or(t.shared.view.Host(r.Pod.Pod.Spec.NodeName), t.shared.view.Host(t.request.Nodes[0]))
	if from == nil {
		return rollout.Offer{Unknown: "its node was not read"}
	}
	return t.supply.Offer(r.now, *from)
}

// externalResource says which resource a replica has although its node advertises none, as from a scheduler extender. It returns "" if
// there is none.
func (t *trial) externalResource(r *replica) string {
	own := t.shared.view.Host(r.Pod.Pod.Spec.NodeName)
	if own == nil {
		return ""
	}
	for _, shortage := range own.Insufficient(r.Pod.Pod) {
		if _, isAdvertised := own.Node.Status.Allocatable[shortage.Resource]; !isAdvertised {
			return "its node does not advertise " + string(shortage.Resource) + " either"
		}
	}
	return ""
}
