package scaledown

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// SourceOf describes where an object must be edited if a tool such as Helm or Argo CD manages it. It returns "" if a kubectl edit persists.
func SourceOf(c *Cluster, o change.Object) string { return c.managerOf(o).Source(o.String()) }

// ReasonLargerMachines marks a fix that was simulated with larger nodes in the group.
const ReasonLargerMachines report.Reason = "LargerMachines"

const (
	// smallGroup is the size up to which one node more or less outweighs a slightly larger machine type.
	smallGroup = 4
	// heavyOverhead is the share of a node from which DaemonSet pods make a larger machine type worthwhile.
	heavyOverhead = 0.25
	// maxGrowth bounds the simulations, each of which makes room for one more pod.
	maxGrowth = 6
)

// LargerMachinesFix returns the fix that moves a small node group to a larger machine type, so that it needs one node less. It applies
// if pods that users cannot shrink, such as add-ons or DaemonSet pods, fill the nodes. The fix also removes the node's other blockers.
func LargerMachinesFix(member *Membership) (check.Remedy, bool) {
	c := member.node.cluster
	verdict := member.Verdict()
	if !member.needsLargerMachines(verdict) {
		return check.Remedy{}, false
	}
	resourceName := corev1.ResourceName(verdict.Need.Constraint.Key)
	r, actions, ok := BaseOverlay(c).allowAllEvictions(verdict.Holds)
	overlay, err := OverlayOf(c).With(r.Steps.Edits())
	if !ok || err != nil {
		return r, false
	}
	allocatable := member.node.State.Node.Status.Allocatable[resourceName]
	maxExtra := allocatable.MilliValue() / 2 // consider only machines that are at most 50% larger
	extra, ok := overlay.growUntilRemovable(member, resourceName, maxExtra)
	if !ok {
		return r, false
	}
	minAllocatable := FormatMilliRounded(resourceName, allocatable.MilliValue()+extra)
	r.Summary = "Give the node group a larger machine type."
	if len(actions) > 0 {
		r.Summary += " With it, " + strings.Join(actions, "; ") + "."
	}
	r.Steps = r.Steps.Then(change.ByHand(fmt.Sprintf("Move the node group to a machine type with at least %s of allocatable %s (now %s).", minAllocatable, resourceName, FormatMilliRounded(resourceName, allocatable.MilliValue()))))
	r.Short = "use a larger machine type"
	r.Warn(report.CautionRestart, "A new machine type replaces every node of the group, and has another price.")
	r.Check = &report.Check{Outcome: report.Clears, Reason: ReasonLargerMachines, Effect: "The group then needs one node less.",
		Detail: fmt.Sprintf("Simulated with %s of %s on each node: the group needs one node less.", minAllocatable, resourceName)}
	return r, true
}

// needsLargerMachines reports whether a node of a small group is needed because the other nodes lack CPU or memory, and the cause is an
// add-on's pod or a large share of DaemonSet and static pods.
func (m *Membership) needsLargerMachines(v *placement.GroupVerdict) bool {
	if v.Need == nil || len(v.Bars) > 0 || len(v.Group.Nodes) > smallGroup {
		return false
	}
	name := corev1.ResourceName(v.Need.Constraint.Key)
	if v.Need.Constraint.Kind != placement.ByResources || (name != corev1.ResourceCPU && name != corev1.ResourceMemory) {
		return false
	}
	overhead := slices.ContainsFunc(v.Utilization.Parts, func(p autoscaler.Part) bool {
		return p.Resource == name && float64(p.OfNode) >= heavyOverhead*float64(p.Allocatable)
	})
	return overhead || IsAddonPod(m.node.cluster, v.Need.Pod)
}

// allowAllEvictions combines the routine fixes that let Cluster Autoscaler evict each blocking pod into one remedy, and lists their
// actions. ok is false if a pod has no such fix, or a PodDisruptionBudget blocks it.
func (o *Overlay) allowAllEvictions(blocking []placement.Hold) (all check.Remedy, actions []string, ok bool) {
	targets := map[string][]string{}
	for _, h := range blocking {
		if blockedByPDB(h) {
			return all, nil, false
		}
		fix := o.Release([]placement.Hold{h}, blocking)
		if !fix.Planned || EditsAddon(o.origin, fix.Steps) {
			return all, nil, false
		}
		if !slices.Contains(targets[fix.Action], fix.Target) {
			targets[fix.Action] = append(targets[fix.Action], fix.Target)
			all.Steps = all.Steps.Then(fix.Steps)
			all.Cautions = all.Cautions.And(fix.Cautions)
			all.Risk = HigherRisk(all.Risk, fix.Risk)
		}
	}
	for _, action := range slices.Sorted(maps.Keys(targets)) {
		actions = append(actions, action+" for "+check.Join(targets[action]))
	}
	return all, actions, true
}

// growUntilRemovable simulates larger nodes in the member's group. It returns how much more of a resource, in milli-units, each other node
// needs so that the member's node can be removed. ok is false if no increase up to limit was found to be enough.
func (o Overlay) growUntilRemovable(member *Membership, name corev1.ResourceName, limit int64) (extra int64, ok bool) {
	verdict := member.Verdict()
	inputs := GroupsOf(o.origin).SimulatorInputs()
	group := verdict.Group
	// Each round grows the other nodes by what the next pod lacks, and simulates the removal again.
	for range maxGrowth {
		if verdict.Need == nil || verdict.Need.Constraint.Kind != placement.ByResources || verdict.Need.Constraint.Key != string(name) {
			break
		}
		shortfall := verdict.Need.Constraint.Requested - verdict.Need.Constraint.Free
		extra += shortfall
		if shortfall <= 0 || extra > limit {
			return 0, false
		}
		var memberNode *disruption.Node
		o.MapNodes(func(n *disruption.Node) *disruption.Node {
			switch {
			case n.Name() == member.node.State.Name():
				memberNode = n
			case n.Node != nil && slices.Contains(group.Nodes, n.Node.Name):
				return withMoreAllocatable(n, name, shortfall)
			}
			return n
		})
		verdict = o.origin.Planner().Autoscaler(&o.Cluster, inputs).Verdict(memberNode, group)
	}
	return extra, verdict.Removable()
}

// withMoreAllocatable returns a copy of the node that has extraMilli more milli-units of an allocatable resource.
func withMoreAllocatable(n *disruption.Node, name corev1.ResourceName, extraMilli int64) *disruption.Node {
	grown := *n
	grown.Node = n.Node.DeepCopy()
	allocatable := n.Node.Status.Allocatable[name]
	grown.Node.Status.Allocatable = corev1.ResourceList{}
	maps.Copy(grown.Node.Status.Allocatable, n.Node.Status.Allocatable)
	grown.Node.Status.Allocatable[name] = *resource.NewMilliQuantity(allocatable.MilliValue()+extraMilli, allocatable.Format)
	return &grown
}
