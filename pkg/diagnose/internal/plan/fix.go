package plan

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// fix is one change that a plan may make.
type fix struct {
	// target names the object, and action says what is done to it.
	target, action string
	risk           report.Risk
	cautions       report.Cautions
	// steps are built for the world that they apply to, since an earlier fix may have changed the same list; none where there is
	// nothing to change.
	steps func(*world) change.Steps
	// setting is the effect of an edit of the autoscaler's own Deployment.
	setting func(*placement.Known)
}

func (f *fix) summary() string { return f.target + ": " + f.action }

// fixer finds the fixes for the nodes of one world, each once.
type fixer struct {
	*search
	world *world
	found map[fixKey]*fix // nil where there is none that a plan may make
	// sizes are the nodes of each NodePool that are left, which percentages are of.
	sizes map[string]int
}

type fixKey struct{ kind, name string }

func (x *fixer) once(kind, name string, find func() *fix) *fix {
	f, known := x.found[fixKey{kind, name}]
	if !known {
		f = find()
		x.found[fixKey{kind, name}] = f
	}
	return f
}

// lifting are the fixes for all that blocks a node. ok is false if a blocker has none, or passes by itself.
func (x *fixer) lifting(v *placement.Verdict, pool *karpenter.NodePool) (fixes []*fix, ok bool) {
	ok = true
	add := func(f *fix) {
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
			add(x.consolidateUnderutilized(pool))
		case disruption.CheckConsolidationNever:
			add(x.enableConsolidation(pool))
		case disruption.CheckNodeDoNotDisrupt:
			add(x.unprotectNode(v.Node))
		case disruption.CheckPDB, disruption.CheckSeveralPDBs:
			add(x.liftPDB(b))
		case disruption.CheckPodDoNotDisrupt:
			add(x.unprotectPods(b))
			// Karpenter asks no PodDisruptionBudget of a pod as long as it has the annotation.
			for _, behind := range x.behind(b) {
				add(x.liftPDB(behind))
			}
		default:
			ok = false
		}
	}
	return fixes, ok
}

// helping are the fixes that may let consolidation remove a node that nothing blocks.
func (x *fixer) helping(v *placement.Verdict, pool *karpenter.NodePool) (fixes []*fix) {
	add := func(applies bool, find func() *fix) {
		if !applies {
			return
		}
		if f := find(); f != nil {
			fixes = append(fixes, f)
		}
	}
	add(v.Reason == karpenter.Underutilized, func() *fix { return x.allowTwo(pool) })
	add(v.Why == placement.BelowThreshold, func() *fix { return x.consolidateUnderutilized(pool) })
	add(v.Why == placement.NoPlace, func() *fix { return x.raiseLimits(pool) })
	add(v.Node.Labels()[karpenter.CapacityTypeLabel] == "spot" && v.Reason == karpenter.Underutilized, x.enableSpotToSpot)
	add(v.Need != nil && v.Need.Constraint.Preferred, x.ignorePreferences)
	return fixes
}

func appendNew(fixes []*fix, f *fix) []*fix {
	for _, have := range fixes {
		if have.target == f.target && have.action == f.action {
			return fixes
		}
	}
	return append(fixes, f)
}
