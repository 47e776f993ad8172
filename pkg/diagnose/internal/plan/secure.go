package plan

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file takes the steps that the search has found through the guard. The search itself knows no protection, which few steps need.

// searchedStep is a step with the forecast from which the search took it.
type searchedStep struct {
	planStep
	from *forecast
}

// secureSteps gives each step its protection or its harm. A harmful step has no edits, so it goes last, with the steps that save nothing
// without it. The steps before it then save what they promise.
func (s *search) secureSteps(steps []planStep) (secured []planStep) {
	var postponed []searchedStep
	current := s.goal.before
	searchedFrom := s.goal.before
	for _, st := range steps {
		searched := searchedStep{st, searchedFrom}
		searchedFrom = st.forecast
		next, helps := s.secureStep(current, searched)
		switch {
		case helps && next.verdict.AnyHarm() == "":
			secured = append(secured, next)
			current = next.forecast
		case helps || len(postponed) > 0:
			postponed = append(postponed, searched)
		}
	}
	for _, searched := range postponed {
		if next, helps := s.secureStep(current, searched); helps {
			secured = append(secured, next)
			current = next.forecast
		}
	}
	return secured
}

// secureStep takes a step from the current forecast. If a protection or another order has changed that forecast since the search, the step
// is simulated again, and may no longer help.
func (s *search) secureStep(current *forecast, searched searchedStep) (st planStep, helps bool) {
	st = searched.planStep
	if current != searched.from {
		st.forecast = s.simulateFixes(current, st.fixes)
		if !s.helps(current, st.forecast) {
			return planStep{}, false
		}
	}
	unguarded := check.Remedy{Steps: st.steps, Risk: highestRisk(st.fixes), Cautions: mergedWarnings(st.fixes), Harm: harmOf(st.fixes)}
	st.verdict, st.forecast = s.secure(current, st.forecast, unguarded)
	return st, true
}

// secure returns a fix as the guard leaves it, and the forecast with it. after is the one without a protection.
func (s *search) secure(from, after *forecast, r check.Remedy) (check.Remedy, *forecast) {
	var subject report.Subject
	if s.node != "" {
		subject = report.Subject{Kind: "Node", Name: s.node}
	}
	var protected *forecast
	r = from.cluster.Guard().Secure(subject, r, s.effect(from, after).Frees, func(steps change.Steps) ([]string, bool) {
		protected = s.forecastWith(from, steps)
		// A review also lowers requests that free no node, and then a protection costs no saving.
		return s.effect(from, protected).Frees, s.helps(from, protected) || !s.helps(from, after)
	})
	if len(r.Steps.Protection()) > 0 {
		return r, protected
	}
	return r, after
}

// forecastWith returns nil if the steps cannot be applied.
func (s *search) forecastWith(from *forecast, steps change.Steps) *forecast {
	cluster, err := from.cluster.withEdits(steps.Edits())
	if err != nil {
		return nil
	}
	f := s.forecastAfter(from, cluster)
	f.steps = steps
	return f
}

// helps reports whether a forecast, which may be nil, frees the node of the question, or else saves anything.
func (s *search) helps(from, to *forecast) bool {
	if s.node != "" {
		return to.complete() && to.Removed(s.node)
	}
	return s.effect(from, to).Worthwhile
}
