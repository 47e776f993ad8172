package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// This file says why a fix has no diff of the checkout.

// maxDiffObjects is how many objects of a declined diff the default screen lists.
const maxDiffObjects = 4

// noDiffRow returns the note on a declined diff.
func noDiffRow(diff report.Diff, withCommand bool) screen.Row {
	row := screen.Note.Row("No diff: " + WhyNoDiff(diff))
	row.Fields = DiffObjects(diff)
	if hidden := len(row.Fields) - maxDiffObjects; hidden > 0 {
		row.Fields = append(row.Fields[:maxDiffObjects], screen.Field{Name: fmt.Sprintf("%d more", hidden), Values: "in -o wide"})
	}
	if withCommand && diff.Command != "" {
		row.Text = sentences(row.Text, confirmText(diff))
		row.Command = diff.Command
	}
	return row
}

// withAllDiffObjects returns rows in which the note on a declined diff lists every object.
func withAllDiffObjects(rows []screen.Row, diff *report.Diff) []screen.Row {
	rows = slices.Clone(rows)
	for i, row := range rows {
		if diff != nil && row.Label == screen.Note && len(row.Fields) > 0 {
			rows[i].Fields = DiffObjects(*diff)
		}
	}
	return rows
}

// WhyNoDiff returns the reason why a diff was declined, and the places that may take the change. For several objects, [DiffObjects] has those.
func WhyNoDiff(diff report.Diff) string {
	if len(diff.Objects) > 0 {
		return sentences("not every edit has a proven place.", diff.Advice)
	}
	return sentences(reasonWithPlaces(diff.Declined, diff.Places), diff.Advice)
}

// DiffObjects returns the reason or the place of each object of a declined diff, starting with the reasons.
func DiffObjects(diff report.Diff) []screen.Field {
	fields := LeftOut(diff)
	for _, o := range diff.Objects {
		if o.Declined == "" {
			fields = append(fields, screen.Field{Name: o.Object.String(), Values: strings.Join(o.Places, ", ")})
		}
	}
	return fields
}

// LeftOut returns the reason of each object whose edit has no place.
func LeftOut(diff report.Diff) (fields []screen.Field) {
	for _, o := range diff.Objects {
		if o.Declined != "" {
			fields = append(fields, screen.Field{Name: o.Object.String(), Values: reasonWithPlaces(o.Declined, o.Places)})
		}
	}
	return fields
}

func reasonWithPlaces(reason string, places []string) string {
	switch len(places) {
	case 0:
		return reason + "."
	case 1:
		return reason + ". The likeliest place is " + places[0] + "."
	}
	return reason + ". The likeliest places are " + strings.Join(places, ", ") + "."
}
