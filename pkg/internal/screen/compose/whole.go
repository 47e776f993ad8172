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
	if answer.Fix == nil || !hasSteps(*answer.Fix, answer.Action) {
		return s
	}
	s.Action = withAllSteps(s.Action, *answer.Fix)
	return s
}

// WholeFix returns the rows of a fix that is not the one of an answer, with all of its commands.
func WholeFix(fix report.Fix, action report.Action) []screen.Row {
	rows := withoutEmpty(formOf(fix, action).rows)
	if !hasSteps(fix, action) {
		return rows
	}
	return withAllSteps(rows, fix)
}

// hasSteps is false for a fix whose commands are not what the reader should do.
func hasSteps(fix report.Fix, action report.Action) bool {
	return fix.Safer == "" && action != report.ActionOK && action != report.ActionWait
}

// withAllSteps replaces the steps among the rows of an action with all that the fix has.
func withAllSteps(action []screen.Row, fix report.Fix) []screen.Row {
	var steps []screen.Row
	for _, step := range fix.Steps {
		steps = append(steps, screen.Row{Text: step.Manual, Command: step.Command, YAML: step.YAML})
	}
	if len(steps) == 0 {
		steps = withoutEmpty([]screen.Row{{Command: fix.Command, YAML: fix.YAML}})
	} else {
		steps = numbered(steps)
	}
	isStep := func(row screen.Row) bool {
		return row.Label == screen.Step || (row.Label == screen.NoLabel && row.Command+row.YAML != "")
	}
	rows := slices.DeleteFunc(slices.Clone(action), isStep)
	at := slices.IndexFunc(rows, func(row screen.Row) bool { return row.Label == screen.Verify || row.Label == screen.Instead })
	if at < 0 {
		at = len(rows)
	}
	return slices.Insert(rows, at, steps...)
}
