package drains

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file turns the outcomes of pods in one drain into the effects of an upgrade on their workloads.

// meet lists a workload, even if nothing happens to it.
func (u *upgrade) meet(owner workload.Subject) {
	if _, known := u.effects[owner]; !known {
		u.effects[owner] = nil
	}
}

func (u *upgrade) record(outcome report.UpgradeOutcome, cause Pod) {
	effect := Effect{Outcome: outcome, Cause: cause}
	effects := u.effects[cause.Workload]
	i := slices.IndexFunc(effects, effect.isSame)
	if i < 0 {
		i = len(effects)
		effects = append(effects, effect)
		u.effects[cause.Workload] = effects
	}
	if nodes := effects[i].Nodes; u.turn != "" && (len(nodes) == 0 || nodes[len(nodes)-1] != u.turn) {
		effects[i].Nodes = append(nodes, u.turn)
	}
}

// recordWaiting notes a replica that has no node while the present one is drained.
func (u *upgrade) recordWaiting(r *replica) {
	pod := u.explainWaiting(r)
	// Karpenter replaces a node only if its pods fit elsewhere, but ignores the host name of a local volume.
	keepsNode := u.byKarpenter && pod.Room != nil && !pod.Room.IsTied && r.PreemptedBy == nil
	switch {
	case keepsNode, pod.Outcome == report.DrainBlocked:
		u.record(report.UpgradeBlocked, pod)
	case pod.IsDown:
		u.record(report.UpgradeDown, pod)
	default:
		u.record(report.UpgradeWaits, pod)
	}
}

// recordAffected notes what else the drain of a node has cost, and prepares the replicas for the next one.
func (u *upgrade) recordAffected() {
	for _, r := range u.affected {
		u.meet(r.Workload)
		if r.Outcome != report.DrainStays {
			u.recordCosts(r)
		}
	}
	for _, r := range u.affected {
		r.resetOutcome()
		r.isAffected = false
		r.group.hadOutage = false
	}
	u.affected = nil
}

func (u *upgrade) recordCosts(r *replica) {
	interrupt := func(reason report.Reason, why string) {
		u.record(report.UpgradeInterrupted, r.with(report.DrainInterrupted, reason, why))
	}
	if leavesWith(isHostDirectory)(r.Pod) { // first, so that its row shows this and not a brief outage
		interrupt(HostPathLeft, "any hostPath data does not move with it")
	}
	switch pod := u.conclude(r); pod.Outcome {
	case report.DrainLost:
		u.record(report.UpgradeLost, pod)
	case report.DrainPending:
		u.record(report.UpgradeDown, pod)
	case report.DrainInterrupted:
		u.record(report.UpgradeInterrupted, pod)
	}
	if r.unknown != nil {
		u.record(report.UpgradeUnknown, *r.unknown)
	}
	if r.NoReadyPod {
		interrupt(NoReadyPod, r.group.describeOutage())
	}
	if u.loseEmptyDir(r) {
		return
	}
	if len(drain.EmptyDirs(r.Pod.Pod)) > 0 {
		interrupt(EmptyDirLost, whyEmptied)
	}
	if hasEphemeralVolume(r.Pod.Pod) {
		interrupt(EphemeralVolumeLost, "its ephemeral volume is lost")
	}
	if r.GetsNewRevision {
		interrupt(NewRevision, "it gets a new revision, which no Ready pod has yet")
	}
}

func (r *replica) resetOutcome() {
	r.Pod = Pod{Pod: r.Pod.Pod, Workload: r.Workload, Outcome: report.DrainMoves}
	r.unknown = nil
	r.isReleased = false
}
