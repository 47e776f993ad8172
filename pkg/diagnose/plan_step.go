package diagnose

import (
	"reflect"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withFirstStep makes the first step of the pool's plan the fix of the finding that it lifts, or else of the pool's need.
func (r *Removal) withFirstStep(pool string, findings []check.Finding) []check.Finding {
	step := r.advisor.FirstStep(r.planned(pool)...)
	if r.advisor.Skipped(r.planned(pool)...) {
		r.Gaps.AddText("plans of further pools", "not searched", "one command searches the plans of only a few pools, so a fix may be missing: run plan for the pool", "")
	}
	if step == nil {
		return findings
	}
	i, closeness := closestTo(step, findings)
	for _, node := range step.Frees[:min(len(step.Frees), maxCandidates)] {
		if closeness > 0 {
			break
		}
		// The findings of a pool's nodes are folded, so that of the step's blocker may be missing.
		own := r.ofNode(node)
		if k, c := closestTo(step, own); c > 0 {
			findings, i, closeness = append(findings, own[k]), len(findings), c
		}
	}
	if closeness == 0 {
		i = keeperOf(step.Frees, findings)
	}
	if i >= 0 {
		putFirst(&findings[i], r.checked(step))
	}
	return findings
}

// keeperOf is the finding for a step that edits other objects than any finding's fix, such as a setting of the autoscaler: a need
// before a blocker, and that of a node which the step frees before any other. It is -1 without any.
func keeperOf(freed []string, findings []check.Finding) int {
	keeps := func(f check.Finding) bool { return scaledown.Blocks(f) && slices.Contains(freed, f.Subject.Name) }
	needed := func(f check.Finding) bool { return isNeed(f) && keeps(f) }
	for _, is := range []func(check.Finding) bool{needed, isNeed, keeps, scaledown.Blocks} {
		if i := slices.IndexFunc(findings, is); i >= 0 {
			return i
		}
	}
	return -1
}

// closestTo is the finding whose own fixes are most like the step. The closeness is 0 if none edits the same object in the same way.
func closestTo(step *plan.Step, findings []check.Finding) (closest, closeness int) {
	for i, f := range findings {
		if !scaledown.AboutSize(f) || f.Plays() != report.RoleCause {
			continue
		}
		for _, remedy := range f.Remedies {
			for _, own := range remedy.Steps.Edits() {
				for _, e := range step.Steps.Edits() {
					switch {
					case e.Object != own.Object || e.Type != own.Type:
					case closeness < 2 && slices.Equal(e.Patch, own.Patch):
						closest, closeness = i, 2
					case closeness < 1 && e.Type == change.TypeJSON && f.Code.Has(report.Budgeted): // it may open fewer reasons
						closest, closeness = i, 1
					}
				}
			}
		}
	}
	return closest, closeness
}

// checked is a step of a plan with the result of its simulation.
func (r *Removal) checked(step *plan.Step) check.Remedy {
	c := &report.Check{Outcome: report.Clears, Reason: scaledown.ReasonPlanStep}
	describeSaving(c, step.Frees, step.Saves)
	c.Detail = r.simulated(step.Steps.Edits(), step.Starts) + c.Detail
	remedy := step.Remedy
	remedy.Check = c
	return remedy
}

// putFirst makes some remedies the finding's first, and drops those that they repeat.
func putFirst(f *check.Finding, first ...check.Remedy) {
	repeated := func(own check.Remedy) bool {
		return slices.ContainsFunc(first, func(r check.Remedy) bool {
			return own.Steps.Equal(r.Steps) && (len(r.Steps) > 0 || reflect.DeepEqual(own, r))
		})
	}
	f.Remedies = slices.Concat(first, slices.DeleteFunc(slices.Clone(f.Remedies), repeated))
}

// hasPlanStep reports whether the fix of a finding is a step of a plan.
func hasPlanStep(f check.Finding) bool {
	c := check.ShownCheck(f)
	return c != nil && c.Reason == scaledown.ReasonPlanStep
}
