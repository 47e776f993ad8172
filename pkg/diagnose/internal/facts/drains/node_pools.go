package drains

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// poolAndPod has a replica's pod in the snapshot, because its replacements have the same constraints.
type poolAndPod struct {
	pool string
	pod  *corev1.Pod
}

// exclusionBy returns what keeps a NodePool from replacing a node for a replica, or nil. A static pool replaces its nodes too, and
// [supply.Supply] judges the limits.
func (t *trial) exclusionBy(name string, r *replica) *supply.Fit {
	pool := supply.PoolsOf(t.snap)[name]
	if pool == nil {
		return nil
	}
	key := poolAndPod{name, r.Pod.Pod}
	exclusion, isKnown := t.exclusions[key]
	if isKnown {
		return exclusion
	}
	if fit := supply.FitOf(t.snap, pool, r.now).Without(supply.PoolStatic, supply.PoolLimit); !fit.OK() {
		exclusion = &fit
	}
	t.exclusions[key] = exclusion
	return exclusion
}

// isExcludedFrom reports whether a host is a copy of an old node that Karpenter would no longer launch for a replica.
func (t *trial) isExcludedFrom(index int, r *replica) bool {
	if !t.successors[index] {
		return false
	}
	exclusion := t.exclusionBy(t.cluster.Hosts[index].Node.Labels[karpenter.NodePoolLabel], r)
	return exclusion != nil && !exclusion.Without(supply.PodIgnored).OK()
}

// doubtIfIgnored notes a replica that needs a node of Karpenter's, although Karpenter ignores it once it is Pending. It has only the room
// that other pods leave on that node.
func (r *replica) doubtIfIgnored() {
	if required, isIgnored := supply.IgnoredRequirement(r.now); isIgnored {
		r.doubt(IgnoredByKarpenter, "Karpenter adds no node if it is Pending, because it selects by "+required.Requirement.Key)
	}
}

// exclusionByOwnPool is [trial.exclusionBy] for the NodePool of the node that a replica had.
func (t *trial) exclusionByOwnPool(r *replica) *supply.Fit {
	own := t.shared.view.Host(r.Pod.Pod.Spec.NodeName)
	if own == nil {
		return nil
	}
	return t.exclusionBy(own.Node.Labels[karpenter.NodePoolLabel], r)
}
