package drains

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// upgrade is an upgrade in one order.
type upgrade struct {
	*trial
	asked   UpgradeRequest
	effects Effects
	// turn is the name of the node that is being upgraded.
	turn string
	protections
}

func (c *Cluster) newUpgrade(request UpgradeRequest, order order) *upgrade {
	drains := Request{Nodes: request.Nodes, At: request.At, Edited: request.Edited, Autoscaler: request.Autoscaler}
	u := &upgrade{trial: c.newTrial(drains, order), asked: request, effects: Effects{}}
	u.upgraded = map[string]bool{}
	u.successors = map[int]bool{}
	u.protections = protectionsOf(request.Karpenter)
	return u
}

func (u *upgrade) run() error {
	u.dropEndingPods()
	u.addPendingPods()
	nodes := u.nodesInTurn()
	u.alwaysSurges = !slices.ContainsFunc(nodes, u.isInPlace)
	u.addEditedReplicas()
	u.settle(nil)
	for done, index := range nodes {
		if u.asked.Progress != nil {
			if err := u.asked.Progress(done, len(nodes)); err != nil {
				return err
			}
		}
		u.upgradeNode(index)
	}
	u.turn = ""
	u.recordAffected()
	for _, r := range u.pending() {
		if r.group.ready < r.group.served {
			u.record(report.UpgradeDown, u.explainWaiting(r))
		}
	}
	return nil
}

// addPendingPods queues the pods that wait for room already, because they compete for each node that returns or is added. One that fits
// now waits for something that is not modelled.
func (u *upgrade) addPendingPods() {
	waiting := slices.DeleteFunc(slices.Clone(u.podsByNode[""]), func(pod *corev1.Pod) bool {
		return !facts.IsActivePod(pod) || pod.DeletionTimestamp != nil || supply.BelongsToNode(pod) || len(pod.Spec.SchedulingGates) > 0
	})
	for _, r := range u.inNamelessOrder(waiting) {
		if index, _ := u.bestNode(r, u.filterFor(r)); index < 0 {
			u.addBystander(r.Pod.Pod)
			r.getsNoNewNode = !passing.Within(passing.NewNode, r.now.CreationTimestamp.Time, u.at)
		}
	}
}

// nodesInTurn adds the spare nodes, and returns the indexes of all that are upgraded. An upgrade that has begun goes on with the
// cordoned ones.
func (u *upgrade) nodesInTurn() []int {
	var cordoned, others []int
	for _, name := range u.asked.Nodes {
		if index, _ := u.cluster.Index(name); u.rooms[index].isCordoned {
			cordoned = append(cordoned, index)
		} else {
			others = append(others, index)
		}
	}
	for i, name := range u.asked.Spares {
		others = append(others, u.addHost(supply.NewHostLike(u.snap, u.cluster.Host(name), fmt.Sprint("spare node ", i+1))))
	}
	if u.order.reversesNodes {
		slices.Reverse(others)
	}
	if u.order.shufflesNodes {
		u.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	}
	return append(cordoned, others...)
}

func (u *upgrade) isInPlace(index int) bool {
	return u.asked.StrategyOf(u.cluster.Hosts[index].Node) == report.UpgradeInPlace
}

func (u *upgrade) upgradeNode(index int) {
	host := u.cluster.Hosts[index]
	u.turn = host.Node.Name
	u.byKarpenter = u.asked.IsByKarpenter(host.Node)
	u.podsToMove = len(host.Pods)
	for _, pod := range u.podsByNode[u.turn] {
		u.meet(workload.SubjectOf(&pod.ObjectMeta))
	}
	deletesMachine := u.asked.DeletesMachine(host.Node)
	if deletesMachine == facts.Yes {
		u.replaceNode(index, supply.NewHostLike(u.snap, &host, u.turn+"'s successor"), !u.isInPlace(index))
	} else {
		u.drainNode(index)
		u.bindWaitingDaemons(index)
		u.uncordon(index)
	}
	if deletesMachine == facts.Unknown {
		u.doubtLocalData(u.asked.ProviderOf(host.Node))
	}
	u.upgraded[u.turn] = true
	for _, r := range u.affected {
		r.rejection = "" // it may get another node now
		if operators.ServesOwnNode(r.now) && r.recovers && !r.isServing {
			r.setReady()
		}
	}
	u.settle(u.pending())
	u.recordAffected()
}

// bindWaitingDaemons gives the room of a drained node to the DaemonSet pods that found none. They tolerate its cordon, and so come first.
func (u *upgrade) bindWaitingDaemons(index int) {
	for _, pod := range supply.DaemonsWaitingFor(u.snap, u.turn) {
		if len(u.cluster.Hosts[index].Insufficient(pod)) == 0 {
			u.bind(pod, u.shared.demandOf(pod).shape, index)
		}
	}
}

// replaceNode adds the successor first if the upgrade surges, and a NodePool's limits allow that.
func (u *upgrade) replaceNode(index int, successor podfit.Host, surges bool) {
	canSurge := surges && (!u.byKarpenter || u.supply.CanReplace(successor.Node))
	if canSurge {
		u.successors[u.addHost(successor)] = u.byKarpenter
		u.settle(u.pending())
	}
	u.drainNode(index)
	for _, pod := range u.cluster.Hosts[index].Pods {
		if !supply.BelongsToNode(pod) { // it has returned, or was never evicted
			r := u.follow(pod)
			u.affect(r)
			u.terminate(r)
		}
	}
	u.deleteNode(index)
	u.loseVolumes()
	u.loseHostPaths()
	if !canSurge {
		u.successors[u.addHost(successor)] = u.byKarpenter
	}
}

// drainNode notes each blocked pod and then takes it as deleted, so that one run finds every obstacle.
func (u *upgrade) drainNode(index int) {
	u.cordon(index, u.byKarpenter)
	asked := u.podsToEvict(u.turn)
	if u.byKarpenter {
		asked = u.checkAsKarpenter(asked)
	}
	u.evict(asked)
	for _, r := range u.affected {
		if r.Outcome == report.DrainBlocked {
			u.deleteBlocked(r)
		}
	}
	upgrader := u.asked.ProviderOf(u.cluster.Hosts[index].Node)
	u.settle(u.pending())
	for _, r := range u.affected {
		if r.isWaiting {
			u.recordWaiting(r)
		} else if upgrader.AwaitsEmptyNode && u.mayReturn(r, index) {
			u.record(report.UpgradeBlocked, r.with(report.DrainBlocked, Returns, "it can return to the cordoned node, and "+upgrader.Name+" waits for an empty one"))
		}
	}
}

// mayReturn reports whether the cordon fails to keep the replacement of an evicted pod off its node. The emptied node then scores at
// least as well as its successor.
func (u *upgrade) mayReturn(r *replica, index int) bool {
	isReplaced := r.now != r.Pod.Pod && r.host >= 0 && r.PreemptedBy == nil
	return isReplaced && (r.Returns || podfit.IsNodeEligible(r.now, u.cluster.Hosts[index].Node))
}

func (u *upgrade) deleteBlocked(r *replica) {
	isForced := u.byKarpenter && u.deadlines[u.turn] != nil
	if isForced {
		forced := r.with(report.DrainInterrupted, Forced, r.Why+", so Karpenter deletes it after terminationGracePeriod")
		forced.Blocker = new(r.Pod)
		forced.Deadline = u.deadlines[u.turn].Duration
		u.record(report.UpgradeInterrupted, forced)
	} else {
		u.record(report.UpgradeBlocked, r.Pod)
	}
	finishesFirst := r.Reason == DoNotDisrupt && runsOnce(r.now) && !isForced
	r.resetOutcome()
	switch {
	case podfit.IsDaemon(r.now):
		r.Outcome = report.DrainStays
	case finishesFirst, !facts.IsActivePod(r.now):
		u.leave(r)
	case !r.isWaiting:
		u.terminate(r)
	}
}
