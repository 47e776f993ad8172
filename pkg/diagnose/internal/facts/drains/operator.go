package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// askOperator lets the operator of a refused replica react to the drain, and reports whether it has. If that is not known, the trial goes
// on as if it had. A drain that Karpenter has begun is judged by what the operator has done so far.
func (t *trial) askOperator(r *replica) bool {
	if len(r.budgets) != 1 || t.request.Karpenter != nil || r.Lift.Promoted != nil {
		return false
	}
	operator := operators.Of(r.budgets[0].stored)
	if operator == nil {
		return false
	}
	r.Lift = operator.Lift(t.guardOf(r))
	if r.Lift.Happens == facts.No {
		return false
	}
	r.noteLift(OperatorActs)
	if r.Lift.Promoted == nil {
		r.isReleased = true
		return true
	}
	r.swapBudgets(t.follow(r.Lift.Promoted))
	return true
}

func (r *replica) noteLift(reason report.Reason) {
	if r.Lift.Happens == facts.Yes {
		r.worsen(report.DrainInterrupted, reason, r.Lift.Why)
	} else {
		r.doubt(reason, r.Lift.Why)
	}
}

// swapBudgets gives each of two replicas the role of the other. The promoted one is healthy.
func (r *replica) swapBudgets(promoted *replica) {
	own := r.budgets
	r.join(promoted.budgets)
	promoted.join(own)
	if !r.isHealthy {
		r.countHealthy(-1)
		promoted.countHealthy(1)
	}
}

func (t *trial) guardOf(r *replica) operators.Guard {
	guard := operators.Guard{Snap: t.snap, PDB: &r.budgets[0].PodDisruptionBudget, Blocked: []*corev1.Pod{r.now}, IsPartial: t.cluster.Partial}
	for _, pod := range t.podsByNamespace[r.now.Namespace] {
		if other := t.followed[pod]; other != nil {
			pod = other.now
		}
		if facts.IsActivePod(pod) {
			guard.Neighbors = append(guard.Neighbors, pod)
		}
	}
	guard.IsCordoned = func(node string) bool {
		index, found := t.cluster.Index(node)
		return !found || t.rooms[index].isCordoned || t.rooms[index].isDrained
	}
	hasMoved := func(other *replica) bool { return other.group == r.group && other.now != other.Pod.Pod }
	if host := t.shared.view.Host(r.now.Spec.NodeName); host != nil && !slices.ContainsFunc(t.affected, hasMoved) {
		since := CordonedAt(host.Node)
		guard.IsOverdue = !since.IsZero() && t.latest.After(since.Add(passing.Drain))
	}
	return guard
}

// isKeptByKubeVirt asks the webhook that sees the eviction of a VM before any budget. It marks the replica as blocked if that refuses.
func (t *trial) isKeptByKubeVirt(r *replica) bool {
	machine, found := operators.VirtualMachineOf(t.snap, r.now, len(r.budgets) > 0)
	if !found || t.request.Karpenter != nil || r.now.DeletionTimestamp != nil {
		return false
	}
	r.Lift = machine.Lift()
	if r.Lift.Happens == facts.No {
		r.PDBs = r.storedPDBs()
		r.end(report.DrainBlocked, VirtualMachine, r.Lift.Why)
		return true
	}
	r.isReleased = machine.MustMigrate != facts.No
	r.mustMigrate = machine.MustMigrate == facts.Yes
	// The status of plan --drain does not depend on the permission to read VMs.
	if showsNothing := machine == (operators.VirtualMachine{}); showsNothing && t.upgraded == nil {
		r.worsen(report.DrainInterrupted, VirtualMachine, r.Lift.Why)
	} else {
		r.noteLift(VirtualMachine)
	}
	return false
}
