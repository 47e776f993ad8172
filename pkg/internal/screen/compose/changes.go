package compose

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	maxFields    = 5
	budgetsField = "disruption.budgets"
)

// changeRows returns the old and new values of a fix: fields, a diff of budgets, or both if the fix changes both.
func changeRows(fix report.Fix, steps shownSteps) []screen.Row {
	changes := fix.Changes
	var budgets screen.Row
	if len(fix.Budgets) > 0 {
		changes = slices.DeleteFunc(slices.Clone(changes), func(c change.FieldChange) bool { return strings.HasPrefix(c.Field, budgetsField) })
		if !steps.hasYAML() { // YAML in the steps already shows the new budgets
			budgets = screen.Row{Text: "spec." + budgetsField + poolOf(fix), Diff: BudgetDiff(fix.OldBudgets, fix.Budgets)}
		}
	}
	showsCommand := steps.omitted == "" || len(steps.rows) > 0
	if showsCommand {
		changes = slices.DeleteFunc(slices.Clone(changes), func(c change.FieldChange) bool {
			isSaidByStep := c.Object.Kind == "" && c.Old == "" && len(fix.Steps) > 0 // a setting whose old value was not read
			return isSaidByStep || createsObject(c, fix.Edits)
		})
	}
	rows := withoutEmpty([]screen.Row{fieldsRow(withoutPodsOfTemplates(changes), !showsCommand), budgets})
	if len(rows) > 0 {
		rows[0].Label = screen.Changes
	}
	return rows
}

func poolOf(fix report.Fix) string {
	for _, edit := range fix.Edits {
		if edit.Kind == "NodePool" {
			return " of NodePool " + edit.Name
		}
	}
	return ""
}

// createsObject reports whether a change is a field of a new object or the name of a copy. It has no old value, and the command says it.
func createsObject(c change.FieldChange, edits []change.Edit) bool {
	return slices.ContainsFunc(edits, func(edit change.Edit) bool {
		return edit.Type == change.TypeCreate && edit.Object == c.Object && (edit.CopyOf == "" || c.Field == "name")
	})
}

// withoutPodsOfTemplates drops the changes of running pods that their template gets too.
func withoutPodsOfTemplates(changes []change.FieldChange) []change.FieldChange {
	return slices.DeleteFunc(slices.Clone(changes), func(ofPod change.FieldChange) bool {
		return ofPod.Object.Kind == "Pod" && slices.ContainsFunc(changes, func(c change.FieldChange) bool {
			return c.Field == "template "+ofPod.Field && c.Old == ofPod.Old && c.New == ofPod.New
		})
	})
}

// fieldsRow lists the first changed fields. One field of several workloads is a table of those workloads.
func fieldsRow(changes []change.FieldChange, nameObjects bool) (row screen.Row) {
	if isOneFieldOfWorkloads(changes) {
		row.Text = changes[0].Field + " of " + countOf(len(changes), changes[0].Object.Kind) + ":"
		for _, c := range changes {
			row.Fields = append(row.Fields, screen.Field{Name: strings.TrimPrefix(c.Object.Namespace+"/"+c.Object.Name, "/"), Values: valuesOf(c)})
		}
	} else {
		row.Fields = SizedFields(changes, nameObjects)
	}
	row.Fields = firstFields(row.Fields, maxFields)
	return row
}

// firstFields returns at most maxLines fields, of which the last counts the others if there are more.
func firstFields(fields []screen.Field, maxLines int) []screen.Field {
	if len(fields) <= maxLines {
		return fields
	}
	named := maxLines - 1
	return append(fields[:named], screen.Field{Name: fmt.Sprintf("and %d more, in -o wide", len(fields)-named)})
}

func isOneFieldOfWorkloads(changes []change.FieldChange) bool {
	differs := func(c change.FieldChange) bool {
		return c.Field != changes[0].Field || c.Object.Kind != changes[0].Object.Kind || c.Object.Kind == "" || c.Object.Kind == "Pod"
	}
	return len(changes) > 1 && changes[0].Object != changes[1].Object && !slices.ContainsFunc(changes, differs)
}

// Fields has an entry for each changed field. Entries name their object and container if these differ, or if nameObjects is set. The same
// change of several objects is one entry.
func Fields(changes []change.FieldChange, nameObjects bool) (fields []screen.Field) {
	for _, field := range placedFields(changes, nameObjects) {
		fields = append(fields, field.whole())
	}
	return fields
}

// SizedFields is [Fields] with one entry for a limit and its request, which are one size.
func SizedFields(changes []change.FieldChange, nameObjects bool) (fields []screen.Field) {
	const maxWidth = 68
	all := placedFields(changes, nameObjects)
	for i := 0; i < len(all); i++ {
		field := all[i].whole()
		if i+1 < len(all) && all[i+1].isRequestOf(all[i]) {
			if both := all[i].withRequest(all[i+1]).whole(); utf8.RuneCountInString(both.Name+"  "+both.Values) <= maxWidth {
				field = both
				i++
			}
		}
		fields = append(fields, field)
	}
	return fields
}

// placedField is a changed field, and the end of its line that says where it is.
type placedField struct {
	screen.Field
	place string
}

func (f placedField) whole() screen.Field {
	return screen.Field{Name: f.Name, Values: f.Values + f.place}
}

func (f placedField) isRequestOf(limit placedField) bool {
	resource, isLimit := strings.CutPrefix(limit.Name, "limits.")
	return isLimit && f.Name == "requests."+resource && f.place == limit.place
}

func (f placedField) withRequest(request placedField) placedField {
	if f.Values == request.Values {
		f.Name += ", " + request.Name
	} else {
		f.Values += ", " + request.Name + "  " + request.Values
	}
	return f
}

func placedFields(changes []change.FieldChange, nameObjects bool) (fields []placedField) {
	groups := groupByObjects(changes)
	var objects []change.Object
	var containers []string
	for _, group := range groups {
		if group.Object.Kind != "" && !slices.Contains(objects, group.Object) {
			objects = append(objects, group.Object)
		}
		if group.Container != "" && !slices.Contains(containers, group.Container) {
			containers = append(containers, group.Container)
		}
	}
	for _, group := range groups {
		field := placedField{Field: screen.Field{Name: group.Field, Values: valuesOf(group.FieldChange)}}
		if group.Container != "" && len(containers) > 1 {
			field.place = " in " + group.Container
		}
		switch {
		case group.Object.Kind != "" && group.count > 1:
			field.place += " (" + countOf(group.count, group.Object.Kind) + ")"
		case group.Object.Kind != "" && (nameObjects || len(objects) > 1):
			field.place += " (" + group.Object.Kind + " " + group.Object.Name + ")"
		}
		fields = append(fields, field)
	}
	return fields
}

// sameChange is a change that count objects of one kind get.
type sameChange struct {
	change.FieldChange
	count int
}

func groupByObjects(changes []change.FieldChange) (groups []sameChange) {
	for _, c := range changes {
		i := slices.IndexFunc(groups, func(group sameChange) bool {
			other := c
			other.Object.Namespace = group.Object.Namespace
			other.Object.Name = group.Object.Name
			return group.FieldChange == other
		})
		if i < 0 {
			i = len(groups)
			groups = append(groups, sameChange{FieldChange: c})
		}
		groups[i].count++
	}
	return groups
}

// valuesOf leaves out an old value that was not read.
func valuesOf(c change.FieldChange) string {
	if c.OldIsDefault {
		c.Old += " (default)"
	}
	return strings.TrimSpace(c.Old + " → " + c.New)
}
