package rollout

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// Rollout is the replacement of some pods by others.
type Rollout struct {
	// Cluster is not changed.
	Cluster  *podfit.Cluster
	Strategy Strategy
	// Old are the pods to replace. New is the pod that replaces each, as admission leaves it.
	Old []*corev1.Pod
	New *corev1.Pod
	// NewRevision is set if the new pods come from a changed template.
	NewRevision bool
	// KeepsOld is set if the old pods keep running.
	KeepsOld bool
	// A Bound pod bypasses the scheduler. A Pinned pod can run only on the node of its predecessor.
	Bound, Pinned bool
	Growth        supply.Growth
}

// Obstacle is a reason for which a rollout does not finish.
type Obstacle struct {
	policy.Violation
	// Known is false if a node that was not read, a new node or a preemption may remove it.
	Known bool
	// OfSurge is set if the rollout finishes once old pods go first.
	OfSurge bool
	// OfAdded is set if each pod that holds a place gets a successor, but a further wanted replica finds no node.
	OfAdded bool
	// WhileRejected is set if a replica is down because its pods are rejected, and no autoscaler adds room.
	WhileRejected bool
	// OnOneNode is set if no other node can run the pod. TooLarge is set if the pod would not fit even beside DaemonSet pods alone.
	OnOneNode, TooLarge bool
	// Elsewhere is set if the rejecting kubelet runs no pod of the workload.
	Elsewhere bool
	// NeedsNewZone is set if a new node helps only in a zone that is not known to exist.
	NeedsNewZone bool
	// UnknownCapacity has the node groups that may remove it with a new node, if no other is known to.
	UnknownCapacity []string
}

// NeedsOldPodsFirst reports whether a fix has to change the strategy. While a replica is rejected, that takes no further pod down, so it
// need not wait for the nodes that were not read. o may be nil.
func (o *Obstacle) NeedsOldPodsFirst() bool {
	return o != nil && o.OfSurge && (o.Known || o.WhileRejected)
}

// StopsReplacement reports whether a pod that runs now is known to get no successor. o may be nil.
func (o *Obstacle) StopsReplacement() bool { return o != nil && o.Known && !o.OfAdded }

// UnknownCapacityText names the capacity on which the end of the obstacle depends, in a sentence. It is "" if there is none.
func (o *Obstacle) UnknownCapacityText() string {
	if o == nil || len(o.UnknownCapacity) == 0 {
		return ""
	}
	groups := check.Noun(len(o.UnknownCapacity), "node group") + " " + screen.FirstNames(o.UnknownCapacity)
	return "It is not known whether " + groups + " can add a node for it."
}

// FirstKnown returns a known obstacle, or nil. One that outlasts a change of the strategy comes first, because deleting old pods is safe only
// if nothing else stops their successors.
func FirstKnown(obstacles ...*Obstacle) (first *Obstacle) {
	for _, obstacle := range obstacles {
		if obstacle != nil && obstacle.Known && (first == nil || (first.OfSurge && !obstacle.OfSurge)) {
			first = obstacle
		}
	}
	return first
}

// Outcome says whether the new pods can start. The zero value means that they can.
type Outcome struct {
	// Room is set if a new pod finds no node, and Disk if it may get a node that cannot attach its volume.
	Room, Disk *Obstacle
	// Unknown says why the data do not decide it.
	Unknown string
	// NodesUnread is set if no node that the pod may use was read.
	NodesUnread bool
	// NeedsAllNodes is set if the nodes and pods that were not read could change the outcome.
	NeedsAllNodes bool
}

// Check places the new pods. See [Strategy.QuotaObstacle] for whether they are created, and [Rollout.AskKubelets] for
// whether they are admitted.
func (r Rollout) Check() Outcome {
	outcome := r.checkRoom()
	outcome.Disk = r.diskObstacle()
	outcome.NeedsAllNodes = outcome.NeedsAllNodes || (outcome.Disk != nil && r.Cluster.Partial)
	return outcome
}

// After returns a copy of the cluster with the new pods in place of the old ones. If one finds no node, it returns the cluster as it is.
func (r Rollout) After() *podfit.Cluster {
	end := r.newTrial()
	end.removeOld()
	if end.placeAll() != nil {
		return r.Cluster
	}
	return end.Cluster
}

// Obstacle returns the obstacle to deal with first, or nil. A change of the strategy is pointless while a known obstacle outlasts it.
func (o Outcome) Obstacle() *Obstacle {
	roomLeads := o.Room != nil && o.Room.Known && !o.Room.OfSurge
	if o.Disk == nil || roomLeads || (o.Room != nil && !o.Disk.Known) {
		return o.Room
	}
	return o.Disk
}
