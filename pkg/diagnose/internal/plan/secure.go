package plan

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file takes the steps that the search has found through the guard. The search itself knows no protection, which few steps need.

// secureSteps gives each step its protection or its harm. A protected pod keeps its node, so the later steps are simulated again, and left
// out if they no longer save anything.
func (s *search) secureSteps(steps []planStep) (secured []planStep) {
	current := s.goal.before
	isOutdated := false
	for _, st := range steps {
		if isOutdated {
			st.forecast = s.forecastWith(current, st.steps)
			if !s.helps(current, st.forecast) {
				continue
			}
		}
		searched := st.forecast
		st.verdict, st.forecast = s.secure(current, searched, check.Remedy{Steps: st.steps, Risk: highestRisk(st.fixes), Cautions: mergedWarnings(st.fixes), Harm: harmOf(st.fixes)})
		isOutdated = isOutdated || st.forecast != searched
		secured = append(secured, st)
		current = st.forecast
	}
	return secured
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
		return s.effect(from, protected).Frees, s.helps(from, protected)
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
