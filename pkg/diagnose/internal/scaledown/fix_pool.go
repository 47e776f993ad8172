package scaledown

import (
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

func setInPool(pool string, value any, path ...string) change.Steps {
	return change.MergePatch(change.NodePool(pool), change.Field(change.Field(value, path...), "spec"))
}

func poolFix(pool, action string, r check.Remedy) FixOption {
	r.Risk = report.PodsMove
	return FixOption{Remedy: r, Target: "NodePool " + pool, Action: action, Planned: true}
}

// consolidateUnderutilized replaces the policy WhenEmpty or Balanced.
func (*Fixer) consolidateUnderutilized(b Block) []FixOption {
	pool := b.Pool
	r := check.Remedy{Summary: "Set consolidationPolicy: WhenEmptyOrUnderutilized, so that nodes with pods can be consolidated.",
		Steps:    setInPool(pool.Name, karpenter.WhenEmptyOrUnderutilized, "disruption", "consolidationPolicy"),
		Effect:   "nodes with pods become consolidation candidates; their removal then depends on free capacity and prices",
		Cautions: report.Warn(report.CautionRestart, "Consolidation then evicts and reschedules running pods.")}
	if pool.Disruption().ConsolidationPolicy == karpenter.Balanced {
		r.Summary, r.Effect = "Set consolidationPolicy: WhenEmptyOrUnderutilized, which ignores disruption cost.", ""
		r.Cautions = report.Warn(report.CautionRestart, "Karpenter then moves pods for any saving, however small.")
	}
	return []FixOption{poolFix(pool.Name, string(karpenter.WhenEmptyOrUnderutilized), r)}
}

// enableConsolidation replaces consolidateAfter: Never.
func (*Fixer) enableConsolidation(b Block) []FixOption {
	return []FixOption{poolFix(b.Pool.Name, "consolidateAfter 5m, not Never", check.Remedy{
		Summary:  "Set consolidateAfter to a duration, such as 5m.",
		Steps:    setInPool(b.Pool.Name, "5m", "disruption", "consolidateAfter"),
		Effect:   "each node's timer then starts at its last pod event; drift, expiration and repair are not affected",
		Cautions: report.Warn(report.CautionRestart, "Every node without a pod event for that long becomes a candidate immediately, subject to disruption budgets and other blockers."),
	})}
}

// raiseLimit makes room for a node of the blocked one's size: a limit counts the capacity of nodes, not the requests of pods. A node
// that is being replaced no longer counts, so a limit that its own NodePool exceeds only has to cover what that has.
func (f *Fixer) raiseLimit(b Block) []FixOption {
	pool, limits := b.Pool, corev1.ResourceList{}
	for name, limit := range pool.Spec.Limits {
		used := f.Used(pool, name)
		exceeded, named := used.Cmp(limit) > 0, string(name) == b.Key
		if (exceeded || named) && (!exceeded || pool != f.poolOf(b.Node)) {
			used.Add(CapacityOf(b.Node, name))
		}
		if exceeded || named {
			limits[name] = used
		}
	}
	var fields, values []string
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		fields, values = append(fields, "limits."+string(name)), append(values, new(limits[name]).String())
	}
	field, value := check.Join(fields), check.Join(values)
	return []FixOption{poolFix(pool.Name, "raise "+field+" to "+value, check.Remedy{Summary: fmt.Sprintf("Raise spec.%s of NodePool %s to %s or more, so that Karpenter can launch a replacement node.", field, pool.Name, value),
		Steps: setInPool(pool.Name, limits, "limits"), Effect: "the limit then allows a replacement node",
		Cautions: report.Warn(report.CautionSideEffect, fmt.Sprintf("NodePool %s can then grow to the new limit.", pool.Name))})}
}

// Used is the capacity that counts for a limit of a NodePool: that of its nodes which are not being deleted.
func (f *Fixer) Used(pool *karpenter.NodePool, name corev1.ResourceName) resource.Quantity {
	key := [2]string{pool.Name, string(name)}
	sum, known := f.used[key]
	if !known {
		for _, n := range f.Cluster.Nodes {
			if of, _ := n.NodePool(); of == pool.Name && !n.MarkedForDeletion() {
				sum.Add(CapacityOf(n, name))
			}
		}
		f.used[key] = sum
	}
	return sum.DeepCopy()
}

// CapacityOf is what a node counts for a limit of its NodePool.
func CapacityOf(n *disruption.Node, name corev1.ResourceName) resource.Quantity {
	switch {
	case name == "nodes":
		return *resource.NewQuantity(1, resource.DecimalSI)
	case n.Node == nil:
		return n.NodeClaim.Status.Capacity[name]
	}
	return n.Node.Status.Capacity[name]
}

// allowCheaperType has a fix if a requirement of the NodePool excludes a cheaper replacement.
func (f *Fixer) allowCheaperType(b Block) []FixOption {
	if len(b.Pool.Spec.Template.Spec.Requirements) == 0 {
		return nil
	}
	if excluded := f.simulator().Excluding(b.Node); excluded != nil {
		return optional(AllowCheaperType(b.Pool, excluded))
	}
	return nil
}

// AllowCheaperType widens the requirement that excludes a cheaper replacement. ok is false for an operator that cannot be widened.
func AllowCheaperType(pool *karpenter.NodePool, x *placement.Exclusion) (fix FixOption, ok bool) {
	r := pool.Spec.Template.Spec.Requirements[x.Index]
	values, ok := allowing(r.NodeSelectorRequirement, x.Value)
	path := fmt.Sprintf("/spec/template/spec/requirements/%d", x.Index)
	ops := []change.Op{{Op: "test", Path: path + "/key", Value: r.Key}, {Op: "replace", Path: path + "/values", Value: values}}
	if len(values) == 0 {
		ops[1] = change.Op{Op: "remove", Path: path}
	}
	return poolFix(pool.Name, "allow "+x.Replacement.InstanceType, check.Remedy{
		Summary: fmt.Sprintf("Unless the requirement is intended, allow %s.", x.Replacement.InstanceType), Steps: change.JSONPatch(change.NodePool(pool.Name), ops...),
		Cautions: report.Warn(report.CautionSideEffect, "Karpenter may then use this size for any pod of the NodePool.")}), ok
}

// allowing are the values with which a requirement also allows one more.
func allowing(r corev1.NodeSelectorRequirement, value string) ([]string, bool) {
	number, err := strconv.Atoi(value)
	switch r.Operator {
	case corev1.NodeSelectorOpIn:
		return append(slices.Clone(r.Values), value), true
	case corev1.NodeSelectorOpNotIn:
		return slices.DeleteFunc(slices.Clone(r.Values), func(v string) bool { return v == value }), true
	case corev1.NodeSelectorOpGt:
		return []string{strconv.Itoa(number - 1)}, err == nil && number > 0
	case "Gte":
		return []string{value}, err == nil
	}
	return nil, false
}
