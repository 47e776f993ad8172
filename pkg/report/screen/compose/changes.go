package compose

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload/imageref"
)

const (
	maxFields    = 5
	budgetsField = "disruption.budgets"
)

// changeRows returns the old and new values of a fix: fields, a diff of budgets, or both if the fix changes both.
func changeRows(fix report.Fix, form fixForm) []screen.Row {
	steps := form.steps
	changes := fix.Changes
	var budgets screen.Row
	if len(fix.Budgets) > 0 {
		changes = slices.DeleteFunc(slices.Clone(changes), func(c change.FieldChange) bool { return strings.HasPrefix(c.Field, budgetsField) })
		if !steps.hasYAML() { // YAML in the steps already shows the new budgets
			budgets = screen.Row{Text: "spec." + budgetsField + nodePoolSuffix(fix), Diff: BudgetDiff(fix.OldBudgets, fix.Budgets)}
		}
	}
	showsCommand := steps.omitted == "" || len(steps.rows) > 0
	if showsCommand {
		changes = withoutChangesShownInSteps(changes, fix)
	}
	nameObjects := !showsCommand // otherwise the command names them
	fields := fieldsRow(withoutDuplicatePodChanges(changes), nameObjects)
	if form.maxFields > 0 {
		fields.Fields = truncateFields(fields.Fields, form.maxFields)
	}
	rows := withoutEmpty([]screen.Row{fields, budgets})
	if len(rows) > 0 {
		rows[0].Label = screen.Changes
	}
	return rows
}

// withoutChangesShownInSteps removes the changes that have no old value, and whose new value a step or command of the fix already shows.
// A new annotation is left out only beside the change that it makes to a container.
func withoutChangesShownInSteps(changes []change.FieldChange, fix report.Fix) []change.FieldChange {
	changesContainer := slices.ContainsFunc(changes, func(c change.FieldChange) bool { return c.Container != "" })
	return slices.DeleteFunc(slices.Clone(changes), func(c change.FieldChange) bool {
		isShownInStep := c.Object.Kind == "" && c.Old == "" && len(fix.Steps) > 0 // a setting whose old value was not read
		key, isAnnotation := strings.CutPrefix(c.Field, "template annotation ")
		isNewAnnotation := isAnnotation && c.Old == change.None && strings.Contains(fix.Command, key)
		return isShownInStep || (isNewAnnotation && changesContainer) || createsObject(c, fix.Edits)
	})
}

// nodePoolSuffix returns " of NodePool NAME" for the first NodePool that a fix edits, or "".
func nodePoolSuffix(fix report.Fix) string {
	for _, edit := range fix.Edits {
		if edit.Kind == "NodePool" {
			return " of NodePool " + edit.Name
		}
	}
	return ""
}

// createsObject reports whether a change sets a field of a new object or the name of a copy. Such a change has no old value, and the
// command already shows the new one.
func createsObject(c change.FieldChange, edits []change.Edit) bool {
	return slices.ContainsFunc(edits, func(edit change.Edit) bool {
		return edit.Type == change.TypeCreate && edit.Object == c.Object && (edit.CopyOf == "" || c.Field == "name")
	})
}

// withoutDuplicatePodChanges removes each change to a running pod that is also made to a pod template.
func withoutDuplicatePodChanges(changes []change.FieldChange) []change.FieldChange {
	return slices.DeleteFunc(slices.Clone(changes), func(ofPod change.FieldChange) bool {
		return ofPod.Object.Kind == "Pod" && slices.ContainsFunc(changes, func(c change.FieldChange) bool {
			return c.Field == "template "+ofPod.Field && c.Old == ofPod.Old && c.New == ofPod.New
		})
	})
}

// fieldsRow returns a row that lists the changed fields. If the same field changes in several workloads, the row lists those
// workloads instead.
func fieldsRow(changes []change.FieldChange, nameObjects bool) (row screen.Row) {
	changes = slices.Clone(changes)
	for i, c := range changes {
		if c.Field == "image" && c.Old != "" {
			changes[i].Old, changes[i].New = imageref.Differing(c.Old, c.New)
		}
	}
	if isOneFieldOfWorkloads(changes) {
		row.Text = "in " + countOf(len(changes), changes[0].Object.Kind) + ", " + changes[0].Field + ":"
		for _, c := range changes {
			row.Fields = append(row.Fields, screen.Field{Name: strings.TrimPrefix(c.Object.Namespace+"/"+c.Object.Name, "/"), Values: formatValues(c)})
		}
	} else {
		row.Fields = CompactFields(changes, nameObjects)
	}
	return row
}

// truncateFields returns at most maxLines fields. If there are more, the last line says how many are omitted.
func truncateFields(fields []screen.Field, maxLines int) []screen.Field {
	if len(fields) <= maxLines {
		return fields
	}
	named := maxLines - 1
	return append(fields[:named], screen.Field{Name: fmt.Sprintf("and %d more, in -o wide", len(fields)-named)})
}

// isOneFieldOfWorkloads reports whether all changes set the same field in several workloads of one kind.
func isOneFieldOfWorkloads(changes []change.FieldChange) bool {
	differs := func(c change.FieldChange) bool {
		return c.Field != changes[0].Field || c.Object.Kind != changes[0].Object.Kind || c.Object.Kind == "" || c.Object.Kind == "Pod"
	}
	objects := map[change.Object]bool{}
	for _, c := range changes {
		objects[c.Object] = true
	}
	return len(changes) > 1 && len(objects) == len(changes) && !slices.ContainsFunc(changes, differs)
}

// Fields returns an entry for each changed field. Entries name their object and container if these differ, or if nameObjects is set. The
// same change to several objects is one entry.
func Fields(changes []change.FieldChange, nameObjects bool) (fields []screen.Field) {
	for _, field := range locatedFields(changes, nameObjects) {
		fields = append(fields, field.withLocation())
	}
	return fields
}

// CompactFields is like [Fields], but merges a limit and the matching request into one entry if they fit on a line.
func CompactFields(changes []change.FieldChange, nameObjects bool) (fields []screen.Field) {
	const maxWidth = 68
	all := locatedFields(changes, nameObjects)
	for i := 0; i < len(all); i++ {
		field := all[i].withLocation()
		if i+1 < len(all) && all[i+1].isRequestOf(all[i]) {
			if merged := all[i].withRequest(all[i+1]).withLocation(); utf8.RuneCountInString(merged.Name+"  "+merged.Values) <= maxWidth {
				field = merged
				i++
			}
		}
		fields = append(fields, field)
	}
	return fields
}

// locatedField is a changed field with a suffix that names its container and object.
type locatedField struct {
	screen.Field
	location string
}

func (f locatedField) withLocation() screen.Field {
	return screen.Field{Name: f.Name, Values: f.Values + f.location}
}

func (f locatedField) isRequestOf(limit locatedField) bool {
	resource, isLimit := strings.CutPrefix(limit.Name, "limits.")
	return isLimit && f.Name == "requests."+resource && f.location == limit.location
}

// withRequest returns the limit f merged with its request. Equal values are shown once.
func (f locatedField) withRequest(request locatedField) locatedField {
	if f.Values == request.Values {
		f.Name += ", " + request.Name
	} else {
		f.Values += ", " + request.Name + "  " + request.Values
	}
	return f
}

// locatedFields returns a field for each distinct change. Its location names the container and the object if the changes affect several.
// nameObjects forces the object's name.
func locatedFields(changes []change.FieldChange, nameObjects bool) (fields []locatedField) {
	groups := groupEqualChanges(changes)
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
		field := locatedField{Name: group.Field, Values: formatValues(group.FieldChange)}
		if group.Container != "" && len(containers) > 1 {
			field.location = " in " + group.Container
		}
		switch {
		case group.Object.Kind != "" && group.count > 1:
			field.location += " (" + countOf(group.count, group.Object.Kind) + ")"
		case group.Object.Kind != "" && (nameObjects || len(objects) > 1):
			field.location += " (" + group.Object.Kind + " " + group.Object.Name + ")"
		}
		fields = append(fields, field)
	}
	return fields
}

// changeGroup is a change that is made to count objects of one kind.
type changeGroup struct {
	change.FieldChange
	count int
}

// groupEqualChanges groups the changes that differ only in the namespace and name of their object.
func groupEqualChanges(changes []change.FieldChange) (groups []changeGroup) {
	for _, c := range changes {
		i := slices.IndexFunc(groups, func(group changeGroup) bool {
			other := c
			other.Object.Namespace = group.Object.Namespace
			other.Object.Name = group.Object.Name
			return group.FieldChange == other
		})
		if i < 0 {
			i = len(groups)
			groups = append(groups, changeGroup{FieldChange: c})
		}
		groups[i].count++
	}
	return groups
}

// formatValues returns "old → new" for a change. The old value is empty if it was not read.
func formatValues(c change.FieldChange) string {
	if c.OldIsDefault {
		c.Old += " (default)"
	}
	return strings.TrimSpace(c.Old + " → " + c.New)
}
