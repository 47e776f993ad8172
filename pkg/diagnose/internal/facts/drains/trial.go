package drains

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// trial is a drain, or the drains of an upgrade, in one order.
type trial struct {
	*Cluster
	*scheduler
	request Request
	order   order
	random  *rand.Rand
	// at is zero if the time of the snapshot is not known. No state then counts as passing.
	at time.Time
	// latest is at, or else the newest timestamp of the snapshot. At least that much time has passed.
	latest time.Time
	// byKarpenter is set while Karpenter drains.
	byKarpenter bool
	// alwaysSurges is set for an upgrade that adds room before each drain, so that isTight does not matter.
	alwaysSurges bool
	// upgraded has the nodes whose turn in an upgrade is over. It is nil for a single drain.
	upgraded map[string]bool
	// successors has the indexes of the hosts with which Karpenter has replaced nodes in an upgrade.
	successors map[int]bool
	exclusions map[poolAndPod]*supply.Fit

	// followed has the replicas by their pod in the snapshot, and by the one that is on a node now.
	followed map[*corev1.Pod]*replica
	// affected are those that the present drain has met, in that order.
	affected []*replica
	// queued have not been tried since their eviction. failed found no node, and may have one by now.
	queued, failed []*replica

	groups      map[workload.Subject]*group
	budgets     map[*policyv1.PodDisruptionBudget]*budget
	quotasNow   map[string][]corev1.ResourceQuota
	jobFailures map[*batchv1.Job]int32
	// isTight is set if another order could end otherwise, and hasThawed if that holds even with ample room.
	isTight, hasThawed bool
}

func (c *Cluster) newTrial(request Request, order order) *trial {
	newest, _ := c.snap.Now()
	at := c.clock(request.At)
	return &trial{
		Cluster: c, scheduler: c.scheduling().start(request), request: request, order: order,
		random: rand.New(rand.NewPCG(order.seed, 0)), at: at, latest: cmp.Or(at, newest), byKarpenter: request.Karpenter != nil,
		followed: map[*corev1.Pod]*replica{}, groups: map[workload.Subject]*group{}, budgets: map[*policyv1.PodDisruptionBudget]*budget{},
		quotasNow: maps.Clone(c.quotas), jobFailures: map[*batchv1.Job]int32{}, exclusions: map[poolAndPod]*supply.Fit{},
	}
}

// run cordons all nodes, and then drains one after the other. kubectl would stay at a node that hangs, but the pods of the later nodes
// get an outcome too.
func (t *trial) run() Result {
	var all []*corev1.Pod
	for _, name := range t.request.Nodes {
		if index, found := t.cluster.Index(name); found {
			t.cordon(index, t.byKarpenter)
		}
		all = append(all, t.podsByNode[name]...)
	}
	t.podsToMove = len(all)
	t.dropEndingPods()
	t.addEditedReplicas()
	for _, name := range t.request.Nodes {
		t.evict(t.podsToEvict(name))
		if t.order.waitsBetweenNodes {
			t.settle(nil)
		}
	}
	t.settle(t.pending())

	result := Result{Plan: drain.PlanOf(all, t.lookup), NewNodes: t.newNodes, NeedsCluster: t.cluster.Partial || t.pdbsErr != nil}
	result.PodsUnread = slices.ContainsFunc(t.request.Nodes, func(name string) bool { return !facts.HasAllPodsOfReadNode(t.snap, name) })
	for _, r := range t.pending() {
		r.Pod = t.explainWaiting(r)
		if edited := t.request.Edited; edited != nil && r.Room != nil && slices.Contains(edited.Added, r.Pod.Pod) {
			result.Stranded = append(result.Stranded, r.Pod)
		}
	}
	result.Pods = make([]Pod, 0, len(t.affected))
	for _, r := range t.affected {
		if !r.isBystander {
			result.Pods = append(result.Pods, t.withDataLoss(t.conclude(r)))
		}
	}
	return result
}

// dropEndingPods frees the room of the pods on other nodes that are about to be gone, unless their replacements need it.
func (t *trial) dropEndingPods() {
	for _, pod := range t.terminating {
		endsSoon := pod.DeletionTimestamp.Sub(t.latest).Abs() <= passing.PodStop
		if !endsSoon || t.isDrained(pod.Spec.NodeName) || t.isSilent(pod.Spec.NodeName) || t.isRecreatedLater(pod) {
			continue
		}
		peers := t.podsOf[workload.SubjectOf(&pod.ObjectMeta)]
		if !slices.ContainsFunc(peers, func(peer *corev1.Pod) bool { return peer.Spec.NodeName == "" }) {
			t.leave(t.follow(pod))
		}
	}
}

// evict repeats the evictions of some replicas until nothing changes. Those that remain are blocked.
func (t *trial) evict(asked []*replica) {
	for {
		asked = slices.DeleteFunc(asked, t.tryEviction)
		if len(asked) == 0 {
			return
		}
		// What has failed before is tried again only if an eviction waits for it.
		if t.settle(awaitedBy(asked...)) {
			continue
		}
		if !slices.ContainsFunc(asked, t.askOperator) {
			break
		}
	}
	for _, r := range asked {
		t.explainRefusal(r)
	}
}

// podsToEvict returns the replicas whose eviction the drain asks for. They include those that have moved here from an earlier node.
func (t *trial) podsToEvict(name string) (asked []*replica) {
	if karpenter := t.request.Karpenter; karpenter != nil {
		return t.podsOfKarpenter(karpenter)
	}
	pods := t.podsByNode[name]
	if host := t.cluster.Host(name); host != nil {
		pods = slices.Concat(host.Pods, slices.DeleteFunc(slices.Clone(pods), facts.IsActivePod))
	}
	plan := drain.PlanOf(pods, t.lookup)
	for _, pod := range slices.Concat(plan.KeptDaemonSet, plan.KeptStatic) {
		r := t.follow(pod)
		r.Outcome = report.DrainStays
		t.affect(r)
	}
	var evicted []*corev1.Pod
	for _, pod := range plan.Evicted {
		if pod.Spec.NodeName != name { // a daemon of the node that this one is a copy of
			continue
		}
		if facts.IsActivePod(pod) || t.isStuck(pod) {
			t.affect(t.follow(pod))
			evicted = append(evicted, pod)
		} else {
			t.deleteFinished(pod)
		}
	}
	return t.inNamelessOrder(evicted)
}

const whyProtected = "it has karpenter.sh/do-not-disrupt"

// podsOfKarpenter leaves out the pods that do-not-disrupt protects, which it marks as blocked.
func (t *trial) podsOfKarpenter(karpenter *disruption.Drain) (asked []*replica) {
	for _, waiting := range karpenter.Waiting {
		r := t.follow(waiting.Pod)
		t.affect(r)
		r.Until = karpenter.Ends
		i := slices.IndexFunc(waiting.Holds, func(hold disruption.Blocker) bool { return hold.Check == disruption.CheckPodDoNotDisrupt })
		if i < 0 {
			asked = append(asked, r)
			continue
		}
		r.end(report.DrainBlocked, DoNotDisrupt, whyProtected)
		if ends := waiting.Holds[i].Until; !ends.IsZero() && (r.Until.IsZero() || ends.Before(r.Until)) {
			r.Until = ends
		}
	}
	return asked
}

// terminate takes a replica off its node, and lets its controller react.
func (t *trial) terminate(r *replica) {
	old := r.now
	if operators.ServesOwnNode(old) { // it keeps its room, because it is back before any other pod
		r.recovers = r.isServing
		t.setUnready(r)
		return
	}
	t.leave(r)
	if next := t.successorOf(r); next != nil {
		r.now = next
		r.isCreated = false
		t.enqueue(r)
	}
}

// leave takes a replica off its node.
func (t *trial) leave(r *replica) {
	t.setUnready(r)
	if r.host < 0 {
		return
	}
	t.unbind(r.now, r.shape, r.host)
	t.release(r.now)
	r.group.countOn(r.host, -1)
	r.host = -1
	if r.now != r.Pod.Pod {
		delete(t.followed, r.now)
	}
}

// conclude adds what holds for the whole drain to the outcome of a replica.
func (t *trial) conclude(r *replica) Pod {
	pod := r.Pod.Pod
	if r.Outcome != report.DrainBlocked && r.Reason != Ending {
		r.Until = time.Time{}
	}
	if r.Outcome == report.DrainStays || pod.DeletionTimestamp != nil {
		return r.Pod
	}
	if t.pdbsErr != nil && r.PreemptedBy == nil {
		r.lack("PodDisruptionBudgets", "the PodDisruptionBudgets were not read")
	}
	if host := t.shared.view.Host(pod.Spec.NodeName); host != nil && r.PreemptedBy == nil && t.hasLocalVolume(pod) {
		if upgrader := platform.UpgraderOf(host.Node); upgrader.DeletesMachine {
			r.VolumeDeletedBy = upgrader.Name
		}
	}
	r.NoReadyPod = r.group.hadOutage && !t.cluster.Partial && r.serves() && !r.IsHarmed()
	if r.NoReadyPod {
		r.worsen(report.DrainInterrupted, NoReadyPod, r.group.describeOutage())
	}
	if len(drain.EmptyDirs(pod)) > 0 {
		r.worsen(report.DrainInterrupted, EmptyDirLost, whyEmptied)
	}
	return r.Pod
}

// withDataLoss marks a pod as lost if its eviction deletes a data directory, unless something worse happens to it.
func (t *trial) withDataLoss(pod Pod) Pod {
	keepsDoubt := t.request.AcceptsLoss && pod.Outcome == report.DrainUnknown
	if why, isLost := whyEvictionLosesData(pod.Pod); isLost && pod.Outcome != report.DrainStays && !keepsDoubt {
		pod.worsen(report.DrainLost, DataDirLost, why)
	}
	return pod
}

const whyEmptied = "its emptyDir is lost"

func (g *group) describeOutage() string {
	if g.served == 1 {
		return "its only replica is down meanwhile"
	}
	return "no replica is Ready meanwhile"
}
