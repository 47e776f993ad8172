package compose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// WithAllSteps returns the screen of an answer with the commands that the default screen leaves to -o wide, for a format that has room
// for them. The fix of an answer that advises something else still has none.
func WithAllSteps(s screen.Screen, answer report.Answer) screen.Screen {
	s.More = ""
	isAdvised := answer.Action != report.ActionOK && answer.Action != report.ActionWait
	if answer.Fix == nil || answer.Fix.Safer != "" || !isAdvised {
		return s
	}
	var steps []screen.Row
	for _, step := range answer.Fix.Steps {
		steps = append(steps, screen.Row{Text: step.Manual, Command: step.Command, YAML: step.YAML})
	}
	if len(steps) == 0 {
		steps = withoutEmpty([]screen.Row{{Command: answer.Fix.Command, YAML: answer.Fix.YAML}})
	} else {
		steps = numbered(steps)
	}
	isStep := func(row screen.Row) bool {
		return row.Label == screen.Step || (row.Label == screen.NoLabel && row.Command+row.YAML != "")
	}
	rows := slices.DeleteFunc(slices.Clone(s.Action), isStep)
	at := slices.IndexFunc(rows, func(row screen.Row) bool { return row.Label == screen.Verify || row.Label == screen.Instead })
	if at < 0 {
		at = len(rows)
	}
	s.Action = slices.Insert(rows, at, steps...)
	return s
}
