package karpenter

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// addToTally adds a node of Karpenter's to the tally of its pool.
func (n *nodeCase) addToTally(t *scaledown.Tally, found []check.Finding) {
	if !n.State.Managed() {
		return
	}
	v := n.summary()
	cpus := scaledown.CapacityOf(n.State, corev1.ResourceCPU)
	t.AddNode(v, cpus.AsApproximateFloat64())
	if n.isDrifted() && !n.isLeaving() {
		t.Drifted++
	}
	if n.verdict().replacedByDrift { // its blockers will apply to its replacement too
		t.AddBlocked(v.Name, n.verdict().causes, true)
	}
	needIndex := slices.IndexFunc(found, func(f check.Finding) bool { return scaledown.IsNeed(f.Code) })
	switch v.Verdict {
	case report.FateBlocked:
		mayBeRemovedIfUnblocked := v.Unblocked != report.FateNeeded || n.isDrifted()
		t.AddBlocked(v.Name, n.verdict().causes, mayBeRemovedIfUnblocked)
		if needIndex >= 0 && v.Unblocked == report.FateNeeded {
			t.NoteNeed(v.Name, found[needIndex].Code, n.needReason(found[needIndex], v))
		}
	case report.FateNeeded:
		if needIndex >= 0 {
			t.AddNeededFor(v.Name, found[needIndex].Code, n.needReason(found[needIndex], v), constrainedWorkload(found[needIndex]))
		}
	case report.FateDeleted, report.FateReplaced:
		if v.StaysAfter != "" {
			t.AddKept(report.ProbablyRemovable, "needed once the empty nodes are gone")
		}
	case report.FateUnknown:
		t.AddKept(report.ShrinkBlockerUnknown, "not known: prices or objects are missing, or not simulated")
	}
}

// constrainedWorkload returns the workload that the reason of a need names, or "".
func constrainedWorkload(f check.Finding) string {
	if f.Code == report.TopologySpreadFloor || f.Code == report.AntiAffinityFloor {
		return f.Key
	}
	return ""
}

// needReason says in a few words why a node is needed.
func (n *nodeCase) needReason(f check.Finding, v report.NodeVerdict) string {
	switch f.Code {
	case report.TopologySpreadFloor, report.AntiAffinityFloor:
		return v.Constraint + " of " + f.Key
	case report.VolumeZone:
		return "zonal volumes"
	case report.PodsFitNowhere:
		return "no other or new node fits the pods"
	case report.BalancedScoreBelow:
		return "savings too small for the Balanced policy"
	case report.SpotToSpotBarred:
		return "pods fit on no other node, no spot-to-spot replacement"
	}
	switch {
	case f.Reason == excludedByRequirement:
		return "requirement " + check.Truncate(f.Key, 100) + " excludes cheaper types"
	case f.Reason == nodePoolWeight:
		return "NodePool " + f.Key + " is tried first for a replacement"
	case f.Code == report.NeedsSeveralReplacements:
		return "the pods would need several new nodes"
	}
	return "pods fit on no other node, no cheaper replacement"
}

// summarize returns the summary of the pool's nodes and what blocks them, with the forecast size of the pool. It returns nil if the pool
// has no nodes, or if its nodes or pods were not read.
func (p *Pool) summarize(t *scaledown.Tally) (*report.PoolSummary, []scaledown.Blocking) {
	out, blocking := t.Summary()
	if !p.NodesKnown() || p.PodsErr != nil || len(out.Nodes) == 0 {
		return nil, nil
	}
	scaledown.AddTurnover(p.Cluster.Cluster, p.Object.Name, out)
	s := p.Settlement()
	out.Bounded = s.Bounded
	if i, found := slices.BinarySearchFunc(s.Pools, p.Object.Name, func(sizes placement.PoolSizes, name string) int { return cmp.Compare(sizes.Name, name) }); found && s.Complete() {
		out.Settled = new(scaledown.ToPlanSize(s.Pools[i].Settled))
	}
	return out, blocking
}
