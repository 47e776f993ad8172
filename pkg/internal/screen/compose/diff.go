package compose

import (
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// hasDiff reports whether the form of a fix is a diff of the user's checkout.
func hasDiff(fix report.Fix) bool { return fix.Diff != nil && fix.Diff.Patch != "" }

// diffRows returns the changed lines of the checkout. If these are too many, it only names their places, above the changed fields.
func diffRows(fix report.Fix, form fixForm) []screen.Row {
	lines := 0
	places := ""
	for _, row := range fix.Diff.Rows {
		lines += len(row.Diff)
		places = joinParts(", ", places, row.Text)
	}
	if isWhole := form.maxFields == 0; isWhole || lines <= maxYAMLLines {
		return fix.Diff.Rows
	}
	fields := truncateFields(fieldsRow(withoutDuplicatePodChanges(fix.Changes), false).Fields, form.maxFields)
	return []screen.Row{{Label: screen.Changes, Text: places + " (-o wide has the lines)", Fields: fields}}
}

// withDeclinedDiff says why a fix has no diff, if one was asked for. That takes the place of another aside, which -o wide still has.
func withDeclinedDiff(brief screen.Brief, fix *report.Fix) screen.Brief {
	if fix == nil || fix.Diff == nil || fix.Diff.Declined == "" {
		return brief
	}
	if HasAside(*fix) && brief.Instead != "" {
		brief.Instead = ""
		brief.HasMore = true
	}
	brief.HasMore = brief.HasMore || !brief.Note.IsEmpty()
	brief.Note = screen.Note.Row("No diff: " + fix.Diff.Declined + ".")
	return brief
}

// diffCheckedText says how far a diff was checked, or "" without one.
func diffCheckedText(fix report.Fix) string {
	switch {
	case !hasDiff(fix):
		return ""
	case fix.Diff.InChart:
		return "chart not rendered"
	}
	return "files rebuilt"
}
