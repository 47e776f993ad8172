package scaledown

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// patchPoolSpec returns the merge patch that sets the field at path below a NodePool's spec.
func patchPoolSpec(pool string, value any, path ...string) change.Steps {
	return change.MergePatch(change.NodePool(pool), change.Field(change.Field(value, path...), "spec"))
}

// newPoolFix wraps a remedy that edits a NodePool in a FixOption, and marks it as routine (Planned), so that a plan tries it first.
func newPoolFix(pool, action string, r check.Remedy) FixOption {
	r.Risk = report.PodsMove
	return FixOption{Remedy: r, Target: "NodePool " + pool, Action: action, Planned: true}
}

// consolidateUnderutilized returns the fix that changes consolidationPolicy from WhenEmpty or Balanced to WhenEmptyOrUnderutilized.
func (*Fixer) consolidateUnderutilized(b Block) []FixOption {
	pool := b.Pool
	r := check.Remedy{Summary: "Set consolidationPolicy: WhenEmptyOrUnderutilized, so that nodes with pods can be consolidated.",
		Steps:    patchPoolSpec(pool.Name, karpenter.WhenEmptyOrUnderutilized, "disruption", "consolidationPolicy"),
		Effect:   "nodes with pods become consolidation candidates; their removal then depends on free capacity and prices",
		Cautions: report.Warn(report.CautionRestart, "Consolidation then evicts and reschedules running pods.")}
	if pool.Disruption().ConsolidationPolicy == karpenter.Balanced {
		r.Summary = "Set consolidationPolicy: WhenEmptyOrUnderutilized, which ignores disruption cost."
		r.Effect = ""
		r.Cautions = report.Warn(report.CautionRestart, "Karpenter then moves pods for any saving, however small.")
	}
	return []FixOption{newPoolFix(pool.Name, string(karpenter.WhenEmptyOrUnderutilized), r)}
}

// enableConsolidation returns the fix that changes consolidateAfter from Never to a duration.
func (f *Fixer) enableConsolidation(b Block) []FixOption {
	timer := check.FormatDuration(cmp.Or(f.timerBetweenPods(b.Pool), usualTimer))
	return []FixOption{newPoolFix(b.Pool.Name, "consolidateAfter "+timer+", not Never", check.Remedy{
		Summary:  "Set consolidateAfter to a duration, such as " + timer + ".",
		Steps:    patchPoolSpec(b.Pool.Name, timer, "disruption", "consolidateAfter"),
		Effect:   "each node's timer then starts at its last pod event; drift, expiration and repair are not affected",
		Cautions: report.Warn(report.CautionRestart, "Every node without a pod event for that long becomes a candidate immediately, subject to disruption budgets and other blockers."),
	})}
}

// raiseLimit returns the fix that raises a NodePool's spec.limits, so that Karpenter can launch a replacement for the blocked node.
func (f *Fixer) raiseLimit(b Block) []FixOption {
	pool := b.Pool
	limits := f.limitsForReplacement(b)
	var fields, values []string
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		fields = append(fields, "limits."+string(name))
		values = append(values, new(limits[name]).String())
	}
	field := check.Join(fields)
	value := check.Join(values)
	return []FixOption{newPoolFix(pool.Name, "raise "+field+" to "+value, check.Remedy{Summary: fmt.Sprintf("Raise spec.%s of NodePool %s to %s or more, so that Karpenter can launch a replacement node.", field, pool.Name, value),
		Steps: patchPoolSpec(pool.Name, limits, "limits"), Effect: "the limit then allows a replacement node",
		Cautions: ImpliedWarning(report.CautionSideEffect, fmt.Sprintf("NodePool %s can then grow to the new limit.", pool.Name))})}
}

// limitsForReplacement returns new values for the limit that blocks the node's replacement, and for every limit that is exceeded. Each
// is the capacity in use plus that of the blocked node. A node that is being replaced does not count toward the limits, so a limit that
// its own NodePool exceeds only has to cover the capacity in use.
func (f *Fixer) limitsForReplacement(b Block) corev1.ResourceList {
	limits := corev1.ResourceList{}
	for name, limit := range b.Pool.Spec.Limits {
		used := f.UsedCapacity(b.Pool, name)
		exceeded := used.Cmp(limit) > 0
		isBlockingResource := string(name) == b.Key
		if !exceeded && !isBlockingResource {
			continue
		}
		if exceededByOwnPool := exceeded && b.Pool == f.poolOf(b.Node); !exceededByOwnPool {
			used.Add(CapacityOf(b.Node, name))
		}
		limits[name] = used
	}
	return limits
}

// UsedCapacity returns how much of a resource counts toward a NodePool's spec.limits: the capacity of its nodes that are not being deleted.
func (f *Fixer) UsedCapacity(pool *karpenter.NodePool, name corev1.ResourceName) resource.Quantity {
	key := [2]string{pool.Name, string(name)}
	sum, known := f.usedCapacity[key]
	if !known {
		for _, n := range f.Cluster.Nodes {
			if nodePool, _ := n.NodePool(); nodePool == pool.Name && !n.MarkedForDeletion() {
				sum.Add(CapacityOf(n, name))
			}
		}
		f.usedCapacity[key] = sum
	}
	return sum.DeepCopy()
}

// CapacityOf returns how much of a resource the node counts toward its NodePool's spec.limits.
func CapacityOf(n *disruption.Node, name corev1.ResourceName) resource.Quantity {
	switch {
	case name == "nodes":
		return *resource.NewQuantity(1, resource.DecimalSI)
	case n.Node == nil:
		return n.NodeClaim.Status.Capacity[name]
	}
	return n.Node.Status.Capacity[name]
}

// MissedReplacement is what keeps Karpenter from a cheaper replacement for a node, with a fix for each setting.
type MissedReplacement struct {
	// Exclusion is a requirement of the chosen NodePool, and Outranked the replacement from a NodePool that is tried later.
	Exclusion *placement.Exclusion
	Outranked *placement.Replacement
	Fixes     []FixOption
}

// MissedReplacement simulates the replacement of a node with other settings of the NodePool that Karpenter has chosen for it.
func (f *Fixer) MissedReplacement(node *disruption.Node, chosen *karpenter.NodePool) (missed MissedReplacement) {
	if len(chosen.Spec.Template.Spec.Requirements) == 0 { // it allows every instance type
		return missed
	}
	if exclusion := f.simulator().ExcludingIn(chosen.Name, node); exclusion != nil {
		if fix, ok := widenRequirement(chosen, exclusion); ok {
			missed.Exclusion = exclusion
			missed.Fixes = append(missed.Fixes, fix)
		}
	}
	missed.Outranked = f.simulator().OutrankedBy(chosen.Name, node)
	if missed.Outranked != nil {
		fix := raiseWeight(missed.Outranked.NodePool, chosen)
		fix.Alternative = len(missed.Fixes) > 0
		missed.Fixes = append(missed.Fixes, fix)
	}
	return missed
}

func (f *Fixer) allowCheaperType(b Block) []FixOption {
	return f.MissedReplacement(b.Node, b.Pool).Fixes
}

// WeightOf returns spec.weight of a NodePool, which is 0 by default.
func WeightOf(pool *karpenter.NodePool) int32 { return *cmp.Or(pool.Spec.Weight, new(int32)) }

// raiseWeight returns the fix that makes Karpenter try a NodePool before the one that it has chosen.
func raiseWeight(pool string, chosen *karpenter.NodePool) FixOption {
	const maxWeight = 100
	weight := min(WeightOf(chosen), maxWeight-1) + 1
	steps := patchPoolSpec(pool, weight, "weight")
	if WeightOf(chosen) >= weight {
		steps = steps.Then(patchPoolSpec(chosen.Name, weight-1, "weight"))
	}
	fix := newPoolFix(pool, "higher weight than "+chosen.Name, check.Remedy{
		Summary: fmt.Sprintf("If all new nodes may prefer NodePool %s, give it a higher weight than %s.", pool, chosen.Name), Steps: steps,
		Cautions: report.Warn(report.CautionSideEffect, fmt.Sprintf("Every pod that fits both NodePools then gets its new nodes from %s.", pool))})
	fix.Planned = false
	return fix
}

// widenRequirement returns the fix that widens the NodePool requirement that excludes a cheaper replacement. ok is false if the
// requirement's operator cannot be widened.
func widenRequirement(pool *karpenter.NodePool, exclusion *placement.Exclusion) (fix FixOption, ok bool) {
	r := pool.Spec.Template.Spec.Requirements[exclusion.Index]
	values, ok := valuesAllowing(r.NodeSelectorRequirement, exclusion.Value)
	path := fmt.Sprintf("/spec/template/spec/requirements/%d", exclusion.Index)
	ops := []change.Op{{Op: "test", Path: path + "/key", Value: r.Key}, {Op: "replace", Path: path + "/values", Value: values}}
	if len(values) == 0 { // a NotIn requirement has lost its only value
		ops[1] = change.Op{Op: "remove", Path: path}
	}
	return newPoolFix(pool.Name, "allow "+exclusion.Replacement.InstanceType, check.Remedy{
		Summary: fmt.Sprintf("Unless the requirement is intended, allow %s in NodePool %s.", exclusion.Replacement.InstanceType, pool.Name), Steps: change.JSONPatch(change.NodePool(pool.Name), ops...),
		Cautions: report.Warn(report.CautionSideEffect, "Karpenter may then use this size for any pod of the NodePool.")}), ok
}

// valuesAllowing returns the requirement's values, changed so that it also allows value, and false if its operator does not permit that.
func valuesAllowing(r corev1.NodeSelectorRequirement, value string) ([]string, bool) {
	number, err := strconv.Atoi(value)
	switch r.Operator {
	case corev1.NodeSelectorOpIn:
		return append(slices.Clone(r.Values), value), true
	case corev1.NodeSelectorOpNotIn:
		return slices.DeleteFunc(slices.Clone(r.Values), func(v string) bool { return v == value }), true
	case corev1.NodeSelectorOpGt:
		return []string{strconv.Itoa(number - 1)}, err == nil && number > 0
	case corev1.NodeSelectorOpLt:
		return []string{strconv.Itoa(number + 1)}, err == nil
	case "Gte", "Lte":
		return []string{value}, err == nil
	}
	return nil, false
}
