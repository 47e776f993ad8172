package compose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// WithAllSteps returns the screen of an answer with the commands that the default screen leaves to -o wide. It adds no commands if the
// answer advises against running them.
func WithAllSteps(s screen.Screen, answer report.Answer) screen.Screen {
	s.More = ""
	if answer.Fix == nil || !shouldShowSteps(*answer.Fix, answer.Action) {
		return s
	}
	s.Action = replaceSteps(s.Action, *answer.Fix)
	return s
}

// WholeFix returns the rows of a fix with all of its commands. It is for fixes other than the answer's own.
func WholeFix(fix report.Fix, action report.Action) []screen.Row {
	rows := withoutEmpty(layOutFix(fix, action).rows)
	if !shouldShowSteps(fix, action) {
		return rows
	}
	return replaceSteps(rows, fix)
}

// shouldShowSteps reports whether the user is advised to run the commands of a fix, rather than to wait, do nothing or take a safer action.
func shouldShowSteps(fix report.Fix, action report.Action) bool {
	return fix.Safer == "" && action != report.ActionOK && action != report.ActionWait
}

// replaceSteps replaces the step rows of an action with all steps of the fix. They are placed before a Verify or Instead row.
func replaceSteps(action []screen.Row, fix report.Fix) []screen.Row {
	var steps []screen.Row
	for _, step := range fix.Steps {
		steps = append(steps, screen.Row{Text: step.Manual, Command: step.Command, YAML: step.YAML})
	}
	if len(steps) == 0 {
		steps = withoutEmpty([]screen.Row{{Command: fix.Command, YAML: fix.YAML}})
	} else {
		steps = numberSteps(steps)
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

// AdvisesFix reports whether an answer advises its reader to apply its fix now.
func AdvisesFix(answer report.Answer) bool {
	return answer.Fix != nil && shouldShowSteps(*answer.Fix, answer.Action)
}
