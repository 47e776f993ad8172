package compose

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// fixForm is a fix in the one form that a screen shows.
type fixForm struct {
	rows []screen.Row
	// checked says how far it was checked, and omitted names the commands that only -o wide has.
	checked, omitted string
}

// ActionLabel returns the label of an answer's action.
func ActionLabel(action report.Action) screen.Label {
	switch action {
	case report.ActionNext:
		return screen.Next
	case report.ActionWait:
		return screen.Wait
	case report.ActionOK:
		return screen.OK
	}
	return screen.Fix
}

// formOf returns the rows of a fix, in an order that is safe to paste from top to bottom.
func formOf(fix report.Fix, action report.Action) fixForm {
	label := ActionLabel(action)
	switch {
	case fix.Safer != "":
		instead := sentences(strings.TrimRight(fix.Summary, ":.")+".", routineText(fix), fix.Cautions.Harmful().String())
		return fixForm{rows: []screen.Row{label.Row(fix.Safer), screen.Instead.Row(instead)}, omitted: commandOf(fix)}
	case label == screen.OK, label == screen.Wait:
		return fixForm{rows: []screen.Row{label.Row(fix.Summary), screen.Warning.Row(warningOf(fix))}, omitted: commandOf(fix)}
	}
	steps := stepsOf(fix)
	summary := sentences(fix.Summary, effectOf(fix), routineText(fix))
	rows := []screen.Row{{Label: label, Text: summary, Fields: weekFields(fix.Week)}}
	rows = append(rows, changeRows(fix, steps)...)
	rows = withoutEmpty(append(rows, screen.Warning.Row(warningOf(fix))))
	if label == screen.Fix && fix.Investigates && !strings.HasSuffix(summary, ":") {
		rows = withLeadIn(rows, "To investigate:")
	}
	rows = append(rows, steps.rows...)
	if fix.Verify != "" {
		rows = append(rows, screen.Row{Label: screen.Verify, Text: fix.VerifyWhen, Command: fix.Verify})
	}
	return fixForm{rows: rows, checked: checkedText(fix.Check), omitted: steps.omitted}
}

// withLeadIn adds the words that introduce the command below the rows. They continue the action, unless another row is in between.
func withLeadIn(rows []screen.Row, words string) []screen.Row {
	if len(rows) > 1 {
		return append(rows, screen.Step.Row(words))
	}
	rows[0].Text = sentences(rows[0].Text, words)
	return rows
}

func commandOf(fix report.Fix) string {
	if fix.Command == "" {
		return ""
	}
	return "the command"
}

// effectOf returns the simulated effect of a fix that frees nodes.
func effectOf(fix report.Fix) string {
	if fix.Check == nil {
		return ""
	}
	return fix.Check.Effect
}

// routineText returns the clause on a routine restart, which needs no warning.
func routineText(fix report.Fix) string {
	for _, caution := range fix.Cautions {
		if caution.Routine != "" {
			return caution.Routine
		}
	}
	return ""
}

// HasAside reports whether a fix brings a Warning or an Instead row of its own.
func HasAside(fix report.Fix) bool { return fix.Safer != "" || warningOf(fix) != "" }

// warningOf merges all that a fix can do beyond a rolling restart into one text.
func warningOf(fix report.Fix) string {
	harm := fix.Cautions.Harmful().String()
	if len(fix.Cautions) == 0 {
		harm = fix.Caution // a report without typed warnings has only this text
	}
	check := fix.Check
	if check == nil {
		return harm
	}
	undo := ""
	if check.OldPodsGoFirst && fix.Undo != nil && fix.Undo.Command != "" {
		undo = "Save the undo from -o wide first."
		if check.Unchecked == "" {
			undo = "Old pods are deleted before new ones start: save the undo from -o wide first."
		}
	}
	return sentences(harm, check.Unchecked, undo, doubtOf(*check), Forbidden(check))
}

// doubtOf returns the result of a check that spoke against a fix without ruling it out.
func doubtOf(check report.Check) string {
	switch check.Reason {
	case "NeedsAnotherNode", "EditDoesNotApply", "RolloutHeld":
		return check.Detail
	}
	return ""
}

// Forbidden warns that the user cannot run a fix. It is "" if they can, or if that is not known.
func Forbidden(check *report.Check) string {
	if check == nil || len(check.Forbidden) == 0 {
		return ""
	}
	return "Your RBAC permissions do not allow this. It needs: " + strings.Join(check.Forbidden, ", ") + "."
}
