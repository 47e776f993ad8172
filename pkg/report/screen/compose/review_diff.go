package compose

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// ShowReviewDiff makes the diff of a review its action, or says why there is none. The workloads that it lacks are listed with the fixes.
func ShowReviewDiff(review *report.Review, apply report.Step, hasFurtherSteps bool) {
	const maxNamedFiles = 2
	s := review.Screen
	diff := review.Diff
	if diff.Patch == "" {
		note := noDiffRow(*diff, true)
		note.Fields = nil
		s.Action = append(s.Action, note)
		return
	}
	action := commitText + " It has all changes of the table."
	if lacking := len(LeftOut(*diff)); lacking > 0 {
		action = commitText + fmt.Sprintf(" It has %d of the %d workloads, and -o diff lists the others.", len(diff.Objects)-lacking, len(diff.Objects))
	}
	action = sentences(action, review.Consequences)
	if hasFurtherSteps {
		action += " The fixes have further steps."
	}
	warning := screen.Warning.Row(sentences(diff.Warnings...))
	for _, row := range rowsLabelled(s.Action, screen.Warning) {
		warning.Text = sentences(row.Text, warning.Text)
	}
	rows := []screen.Row{screen.Fix.Row(action), warning, screen.Changes.Row(screen.JoinFirst(diff.Files, maxNamedFiles)), {Text: apply.Manual, Command: apply.Command}}
	s.Action = withoutEmpty(slices.Concat(rows, rowsLabelled(s.Action, screen.Instead)))
	s.Evidence = joinParts("; ", s.Evidence, diffCheckedText(diff))
	s.EvidenceInFull = joinParts("; ", s.EvidenceInFull, diffCheckedText(diff))
}

// LeftOutOfReview returns a row with the workloads whose edits have no place in the checkout. It is empty if there are none.
func LeftOutOfReview(review *report.Review) screen.Row {
	if review.Diff == nil || len(LeftOut(*review.Diff)) == 0 {
		return screen.Row{}
	}
	return screen.Row{Label: screen.Note, Text: "These edits have no place in the checkout:", Fields: LeftOut(*review.Diff)}
}

// ValuesSteps returns the step that prints the values of each Helm release that the diff of a review lacks.
func ValuesSteps(review *report.Review) (steps []report.Step) {
	isPlaced := func(edit change.Edit) bool {
		i := slices.IndexFunc(review.Diff.Objects, func(o report.DiffObject) bool { return o.Object == edit.Object })
		return review.Diff.Patch != "" && (i < 0 || review.Diff.Objects[i].Declined == "")
	}
	for _, fix := range review.Fixes {
		asks := slices.IndexFunc(fix.Remedy.Steps, func(step change.Step) bool { return len(step.Aid) > 0 && len(step.Edits) > 0 })
		if asks < 0 || !slices.ContainsFunc(fix.Remedy.Steps[asks].Edits, func(edit change.Edit) bool { return !isPlaced(edit) }) {
			continue
		}
		// Only the steps as they are shown have the connection flags.
		if i := slices.IndexFunc(fix.Remedy.Procedure, func(step report.Step) bool { return step.Manual != "" && step.Command != "" }); i >= 0 {
			steps = append(steps, fix.Remedy.Procedure[i])
		}
	}
	return steps
}
