package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// lifting are the fixes for all that blocks a node. ok is false if a blocker has none, or passes by itself.
func (x *fixer) lifting(v *placement.Verdict, pool *karpenter.NodePool) (fixes []*proposal, ok bool) {
	ok = true
	add := func(f *proposal) {
		if ok = ok && f != nil; f != nil {
			fixes = appendNew(fixes, f)
		}
	}
	if v.NoBudget {
		add(x.openBudget(pool, v.Reason))
	}
	for _, b := range v.Blockers {
		switch b.Check {
		case disruption.CheckPolicyWhenEmpty:
			add(x.only(scaledown.ConsolidateUnderutilized(pool)))
		case disruption.CheckConsolidationNever:
			add(x.only(scaledown.EnableConsolidation(pool)))
		case disruption.CheckNodeDoNotDisrupt:
			add(x.from("node", v.Node.Name(), func() []scaledown.FixOption { return x.world.UnprotectNode(v.Node) }))
		case disruption.CheckPDB, disruption.CheckSeveralPDBs:
			add(x.liftPDBs(b.PDBs...))
		case disruption.CheckPodDoNotDisrupt:
			add(x.unprotectPods(b))
			if pod := x.protected[b.Pod]; pod != nil {
				for _, behind := range x.world.BehindAnnotation(pod) {
					add(x.liftPDBs(behind.PDBs...))
				}
			}
		default:
			ok = false
		}
	}
	return fixes, ok
}

// helping are the fixes that may let consolidation remove a node that nothing blocks.
func (x *fixer) helping(v *placement.Verdict, pool *karpenter.NodePool) (fixes []*proposal) {
	if v.Reason == karpenter.Underutilized {
		fixes = append(fixes, x.budgetFix("two", pool, func(w *world) (scaledown.FixOption, bool) {
			return w.AllowTwo(w.Cluster.Pools[pool.Name], x.sizes[pool.Name], w.Known.BudgetTime(pool.Name))
		}))
		if v.Node.Labels()[karpenter.CapacityTypeLabel] == "spot" && !x.world.Known.SpotToSpot {
			fixes = append(fixes, x.from("setting", "spot", func() []scaledown.FixOption { return []scaledown.FixOption{x.world.EnableSpotToSpot()} }))
		}
	}
	switch v.Why {
	case placement.BelowThreshold:
		fixes = append(fixes, x.only(scaledown.ConsolidateUnderutilized(pool)))
	case placement.NoCheaper:
		fixes = append(fixes, x.allowCheaperType(v.Node, pool))
	case placement.NoPlace:
		fixes = append(fixes, x.raiseLimits(pool))
	}
	if v.Need != nil && v.Need.Constraint.Preferred {
		fixes = append(fixes, x.from("setting", "preferences", func() []scaledown.FixOption { return []scaledown.FixOption{x.world.IgnorePreferences()} }))
	}
	return slices.DeleteFunc(fixes, func(f *proposal) bool { return f == nil })
}

// allowCheaperType asks for one node of each instance type whether a requirement of its NodePool excludes a cheaper one.
func (x *fixer) allowCheaperType(n *disruption.Node, pool *karpenter.NodePool) *proposal {
	if len(pool.Spec.Template.Spec.Requirements) == 0 || x.facts.NodeNamed(n.Name()) == nil {
		return nil
	}
	return x.once("requirement", pool.Name+"/"+n.Labels()[corev1.LabelInstanceTypeStable], func() *proposal {
		if x.planner == nil {
			x.planner = x.facts.Planner().With(&x.world.Cluster, x.world.Known)
		}
		if excluded := x.planner.Excluding(n); excluded != nil {
			if fix, ok := scaledown.AllowCheaperType(pool, excluded); ok {
				return x.only(fix)
			}
		}
		return nil
	})
}

// unprotectPods leaves an annotation alone that expires.
func (x *fixer) unprotectPods(b disruption.Blocker) *proposal {
	pod := x.protected[b.Pod]
	if pod == nil || !b.Until.IsZero() {
		return nil
	}
	return x.from("protection", scaledown.WorkloadName(pod), func() []scaledown.FixOption {
		return x.world.UnprotectPods(slices.DeleteFunc(slices.Clone(x.replicas(pod)), func(p *corev1.Pod) bool { return p.Annotations[karpenter.DoNotDisruptAnnotation] == "" }))
	})
}

// raiseLimits lifts the limits that the pool already exceeds to what it has. A replacement is no larger than that.
func (x *fixer) raiseLimits(pool *karpenter.NodePool) *proposal {
	raised := corev1.ResourceList{}
	for name, limit := range pool.Spec.Limits {
		if used := pool.Status.Resources[name]; used.Cmp(limit) > 0 {
			raised[name] = used
		}
	}
	if len(raised) == 0 {
		return nil
	}
	return x.only(scaledown.RaiseLimits(pool, raised))
}

// budgetFix builds its steps again for each world, because an earlier fix may have changed the list that they index.
func (x *fixer) budgetFix(kind string, pool *karpenter.NodePool, build func(*world) (scaledown.FixOption, bool)) *proposal {
	return x.once(kind, pool.Name, func() *proposal {
		listed, ok := build(x.world)
		if !ok {
			return nil
		}
		f := x.only(listed)
		f.steps = func(w *world) change.Steps {
			if listed, ok := build(w); ok {
				return scaledown.ToWriter(x.facts, listed.Remedy).Steps
			}
			return nil
		}
		return f
	})
}
