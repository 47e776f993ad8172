package render

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// addPlan adds the edits of all steps. They are not merged, so that the user can stop after any step.
func (s *patchSet) addPlan(plan *report.Plan) {
	for i, step := range compose.HeldSteps(plan) {
		comments := stepComments(i+1, step)
		for _, edit := range podsLast(step.Edits) {
			s.addPatch(comments, edit).inPlan = true
			comments = nil
		}
	}
}

// stepComments returns a plan step's summary, its warnings and its manual actions that have no YAML.
func stepComments(number int, step report.PlanStep) []string {
	comments := []string{fmt.Sprintf("Step %d: %s", number, step.Summary)}
	for _, caution := range step.Cautions {
		comments = append(comments, "Warning: "+caution)
	}
	for _, manual := range step.Manual {
		if manual.YAML == "" {
			comments = append(comments, "By hand: "+manual.Manual)
		}
	}
	return comments
}
