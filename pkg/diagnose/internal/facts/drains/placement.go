package drains

import (
	"cmp"
	"container/heap"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulinghelpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// schedule gives a replica a node: one with room, one on which it preempts others, or a new one. It reports whether the replica runs. If
// that is not known, the trial goes on as if it did.
func (t *trial) schedule(r *replica) bool {
	pod := r.now
	r.awaitedDisk = ""
	if index, isBound := t.cluster.Index(pod.Spec.NodeName); isBound { // its template names the node
		return !t.rooms[index].isDeleted && t.start(r, index)
	}
	filter := t.filterFor(r)
	index, verdict := t.bestNode(r, filter)
	if verdict.Fits() {
		return t.start(r, index)
	}
	t.isTight = true
	if index >= 0 {
		r.doubtFit(verdict)
		return t.start(r, index)
	}
	if name := servedByDRA(r.Pod.Pod); name != "" {
		r.doubt(ServedByDRA, "DRA serves its "+name+", and ResourceClaims are not simulated")
		return true
	}
	if t.cluster.Partial && !filter.HasLocalVolume() {
		r.lack("Pods", "the other nodes and their pods were not read")
		return true
	}
	return t.preempt(r, filter) || t.addNodeFor(r, filter)
}

// doubtFit notes that a replica only may fit on a node. More data would not help if its ResourceClaims are the reason.
func (r *replica) doubtFit(verdict podfit.Verdict) {
	if verdict.Missing == "" && len(r.now.Spec.ResourceClaims) > 0 {
		r.doubt(ServedByDRA, verdict.Unknown)
	} else {
		r.lack(verdict.Missing, verdict.Unknown)
	}
}

// servedByDRA returns an extended resource that a pod gets through a DeviceClass, so that no node has to advertise it, or "".
func servedByDRA(pod *corev1.Pod) string {
	if status := pod.Status.ExtendedResourceClaimStatus; status != nil && len(status.RequestMappings) > 0 {
		return status.RequestMappings[0].ResourceName
	}
	return ""
}

// bestNode returns the index of the best node on which a pod fits, or -1. If it only may fit there, the verdict says why.
func (t *trial) bestNode(r *replica, filter *podfit.Filter) (best int, ofBest podfit.Verdict) {
	// With fewer nodes to choose from, another pod may take the last one.
	const ample = 3
	queue := t.queue[:0]
	for _, index := range t.eligibleFor(r) {
		if room := &t.rooms[index]; room.isOpenTo(r.selection) && room.holds(r.need) {
			queue = append(queue, candidate{index: index})
		}
	}
	t.queue = queue
	t.isTight = t.isTight || len(queue) < t.podsToMove
	t.score(r, queue)
	heap.Init(&queue)

	best = -1
	fitting := 0
	for len(queue) > 0 && fitting < ample {
		index := heap.Pop(&queue).(candidate).index
		verdict := filter.Check(&t.cluster.Hosts[index])
		if len(verdict.Misfits) > 0 || t.isExcludedFrom(index, r) {
			continue
		}
		fitting++
		if best < 0 || (!ofBest.Fits() && verdict.Fits()) {
			best = index
			ofBest = verdict
		}
		if ofBest.Fits() && (t.isTight || t.alwaysSurges) { // further nodes would change nothing
			return best, ofBest
		}
	}
	t.isTight = t.isTight || fitting < ample
	return best, ofBest
}

// start binds a replica to a node, unless it cannot run there.
func (t *trial) start(r *replica, index int) bool {
	name := t.cluster.Hosts[index].Node.Name
	r.awaitedDisk = t.attachedElsewhere(r, name)
	if r.awaitedDisk != "" || !t.isAdmitted(r, name) {
		return false
	}
	r.now.Spec.NodeName = name
	t.bind(r.now, r.shape, index)
	r.host = index
	r.group.countOn(index, 1)
	t.followed[r.now] = r
	r.To = name
	if t.rooms[index].isDrained {
		r.Returns = true
		r.note(Returns, whyReturns)
	} else if index >= len(t.shared.view.Hosts) {
		r.To = ""
		r.note(OnNewNode, "on a new node")
	}
	if t.successors[index] {
		r.doubtIfIgnored()
	}
	return true
}

const whyReturns = "it returns to the cordoned node"

// isTied reports whether a local volume keeps a replica off any new node.
func (t *trial) isTied(r *replica, filter *podfit.Filter) bool {
	if filter.HasLocalVolume() {
		return true
	}
	own, found := t.shared.view.Index(r.Pod.Pod.Spec.NodeName)
	return found && t.hasLocalVolume(r.now) && filter.Check(t.shared.spareLike(own)).Reason().Predicate == podfit.VolumeAffinity
}

// selectsHostName reports whether a pod without a node can run only on the nodes that it names.
func selectsHostName(pod *corev1.Pod) bool {
	return pod.Spec.NodeName != "" || slices.ContainsFunc(podfit.RequiredLabels(pod), func(required podfit.RequiredLabel) bool {
		return required.Requirement.Key == corev1.LabelHostname && required.Requirement.Operator == corev1.NodeSelectorOpIn
	})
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
	priority := schedulinghelpers.PodPriority(r.now)
	for _, index := range t.eligibleFor(r) {
		if room := &t.rooms[index]; room.lowestPriority >= priority || !room.isOpenTo(r.selection) || len(options) == maxCandidates {
			continue
		}
		if victims := filter.Check(&t.cluster.Hosts[index]).Victims(r.now); len(victims) > 0 && !t.isExcludedFrom(index, r) {
			violations := len(slices.DeleteFunc(slices.Clone(victims), func(victim *corev1.Pod) bool { return !t.isRefused(t.follow(victim)) }))
			options = append(options, option{index, victims, []int{violations, int(schedulinghelpers.PodPriority(victims[0])), len(victims)}})
		}
	}
	if len(options) == 0 {
		return false
	}
	chosen := slices.MinFunc(options, func(left, right option) int { return slices.Compare(left.cost, right.cost) })
	for _, pod := range chosen.victims {
		victim := t.follow(pod)
		if !victim.isAffected && !t.isDrained(pod.Spec.NodeName) {
			victim.PreemptedBy = r.now
		}
		t.affect(victim)
		t.terminate(victim)
	}
	return t.start(r, chosen.index)
}

// addNodeFor asks the autoscalers for a node.
func (t *trial) addNodeFor(r *replica, filter *podfit.Filter) bool {
	if t.isTied(r, filter) || selectsHostName(r.now) || r.getsNoNewNode {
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
				r.doubtFit(verdict)
			}
			return t.start(r, t.addNode(node))
		}
	}
	if doubt := cmp.Or(offer.Unknown, t.externalResource(r)); doubt != "" {
		r.doubt(NotRead, "it fits on no present node, and "+doubt)
		return true
	}
	return false
}

// offerFor returns the nodes that could be added for a replica.
func (t *trial) offerFor(r *replica) supply.Offer {
	from := cmp.Or(t.shared.view.Host(r.Pod.Pod.Spec.NodeName), t.shared.view.Host(t.request.Nodes[0]))
	if from == nil {
		return supply.Offer{Unknown: "its node was not read"}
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
