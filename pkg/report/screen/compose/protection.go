package compose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file keeps a fix out of the formats for edits until its first step, which protects running pods, has been run. No file can order
// that step before the others.

// HeldSteps returns the steps of a plan before the first that needs a protection. The later ones rely on it too.
func HeldSteps(plan *report.Plan) []report.PlanStep {
	i := slices.IndexFunc(plan.Steps, func(step report.PlanStep) bool { return len(step.Steps.Protection()) > 0 })
	if i < 0 {
		return plan.Steps
	}
	return plan.Steps[:i]
}

// ProtectingSteps returns the commands after which the formats for edits hold all recommended fixes.
func ProtectingSteps(reports []report.Report) (all change.Steps) {
	add := func(steps change.Steps) {
		for _, step := range steps.Protection() {
			if !slices.ContainsFunc(all, func(known change.Step) bool { return change.Steps{known}.Equal(change.Steps{step}) }) {
				all = append(all, step)
			}
		}
	}
	for _, r := range reports {
		if r.Plan != nil {
			for _, step := range r.Plan.Steps {
				add(step.Steps)
			}
		}
	}
	for _, fix := range recommendationsOf(reports) {
		add(fix.Steps)
	}
	return all
}
