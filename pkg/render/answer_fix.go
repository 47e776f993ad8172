package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// FixLabel is the label of a fix's summary. After a fix that worked, it is only a next step.
func FixLabel(f report.Fix, state string) string {
	switch {
	case f.NoChange:
		return "Note"
	case state == report.StateFixed:
		return "Next"
	}
	return "Fix"
}

// VerifyText introduces the command that verifies a fix.
func VerifyText(f report.Fix) string {
	if f.Guessed {
		return "Afterwards, measure how much the workload needs:"
	}
	return "Afterwards, run:"
}

// fix writes the fix of an answer that has one.
func (p *page) fix(a report.Answer) {
	f := a.Fix
	label := FixLabel(*a.Fix, a.State)
	if a.Record != nil && a.Record.Decides {
		p.runOffer(a.Record, false)
		label = "For now"
	}
	if f.Safer != "" {
		p.labelled(2, label, labelCells, p.palette.plain, f.Safer)
		label = "Instead"
	}
	summary := f.Summary
	if f.Investigates && !strings.HasSuffix(summary, ":") {
		summary += " To investigate:"
	}
	p.labelled(2, label, labelCells, p.palette.plain, summary)
	p.changes(2, labelCells, f.Changes)
	p.budgetResult(2, labelCells, *f)
	p.labelled(2, UncheckedLabel, labelCells, p.palette.doubtful, UncheckedText(f.Check))
	p.steps(StepsOf(*f))
	p.labelled(2, "Warning", labelCells, p.palette.doubtful, strings.TrimSpace(f.Caution+" "+ForbiddenText(f.Check)))
	if f.Check != nil && f.Check.Reason != report.NotSimulated && f.Check.Outcome != report.NotChecked {
		p.labelled(2, "Checked", labelCells, p.palette.plain, CheckText(*f.Check))
	} else if f.Check != nil && f.Check.ByServer() { // the footer has what was not checked
		p.labelled(2, "Checked", labelCells, p.palette.plain, report.PassedText(f.Check.Passed))
	}
	if f.Check != nil && f.Check.OldPodAdmitted && f.Undo != nil && f.Undo.Command != "" {
		p.labelled(2, "Undo", labelCells, p.palette.plain, "Old pods are deleted first. If no new one starts, run:")
		p.command(f.Undo.Command)
	}
	if fitsLine := lipgloss.Width(f.Verify) <= p.style.Width-2-labelCells; f.Verify == "" || (fitsLine && !f.Guessed) {
		p.verbatim(2, "Verify", labelCells, p.palette.command, f.Verify)
	} else {
		p.labelled(2, "Verify", labelCells, p.palette.plain, VerifyText(*f))
		p.command(f.Verify)
	}
	p.list("Instead", f.Instead)
	p.readings(f.Readings)
}

// ShownStep is a step of a fix with its label, such as "Step 2". The label of a fix's only command is empty.
type ShownStep struct{ Label, Text, Command, YAML string }

const runText = "Run:"

// StepsOf numbers the steps of a fix and marks those without a command as manual. Commands that do the whole fix are one step.
func StepsOf(f report.Fix) []ShownStep {
	switch {
	case len(f.Steps) == 0:
		return []ShownStep{{Command: f.Command, YAML: f.YAML}}
	case len(f.Steps) == 1 && f.Steps[0].Command != "":
		return []ShownStep{{"First", f.Steps[0].Manual, f.Steps[0].Command, f.Steps[0].YAML}}
	case len(f.Steps) == 1:
		return []ShownStep{{"By hand", f.Steps[0].Manual, f.Steps[0].Command, f.Steps[0].YAML}}
	}
	var out []ShownStep
	for i, step := range f.Steps {
		text := cmp.Or(step.Manual, runText)
		if step.Command == "" {
			text = "By hand: " + step.Manual
		}
		out = append(out, ShownStep{fmt.Sprint("Step ", i+1), text, step.Command, step.YAML})
	}
	return out
}

func (p *page) steps(steps []ShownStep) {
	for _, step := range steps {
		oneLine := !strings.Contains(step.Command, "\n") && lipgloss.Width(step.Command) <= p.style.Width-2-labelCells
		if step.Text == runText && oneLine {
			p.verbatim(2, step.Label, labelCells, p.palette.command, step.Command)
			continue
		}
		p.labelled(2, step.Label, labelCells, p.palette.plain, step.Text)
		p.command(step.Command)
		p.snippet(step.YAML)
	}
}

// snippet writes YAML to paste. If it is longer than the screen, it is left to -o patch, because a part of it is of no use.
func (p *page) snippet(yaml string) {
	if isBudgets := strings.HasPrefix(yaml, "budgets:"); !isBudgets && strings.Count(yaml, "\n") > p.height() {
		p.line(4, p.palette.plain, "(add -o patch to print the YAML)")
		return
	}
	for line := range strings.Lines(yaml) {
		line = Escape(strings.TrimSuffix(line, "\n"))
		comment, isComment := strings.CutPrefix(line, "# ")
		if !isComment {
			p.line(4, p.palette.command, line)
			continue
		}
		for _, part := range wrap(comment, p.room(4+len("# "))) {
			p.line(4, p.palette.command, "# "+part)
		}
	}
}

// command writes commands below a label, broken so that they can be pasted.
func (p *page) command(script string) {
	for _, line := range commandLines(script, p.style.commandWidth(4)) {
		p.line(4, p.palette.command, Escape(line))
	}
}

// ChangeRow is a changed field, and its old and new value as text.
type ChangeRow struct{ Field, Values string }

// ChangeRows has a row for each changed field. Rows name their object and container if these differ, and the same change of several
// objects is one row. The text is not escaped.
func ChangeRows(changes []change.FieldChange) (rows []ChangeRow) {
	type group struct {
		change.FieldChange
		count int
	}
	var groups []group
	var objects []change.Object
	var containers []string
	for _, c := range changes {
		same := func(g group) bool {
			other := c
			other.Object.Namespace = g.Object.Namespace
			other.Object.Name = g.Object.Name
			return g.FieldChange == other
		}
		if i := slices.IndexFunc(groups, same); i >= 0 {
			groups[i].count++
			continue
		}
		groups = append(groups, group{c, 1})
		if c.Object.Kind != "" && !slices.Contains(objects, c.Object) {
			objects = append(objects, c.Object)
		}
		if c.Container != "" && !slices.Contains(containers, c.Container) {
			containers = append(containers, c.Container)
		}
	}
	for _, g := range groups {
		var of []string
		switch {
		case g.Object.Kind != "" && g.count > 1:
			of = append(of, countOf(g.count, g.Object.Kind))
		case g.Object.Kind != "" && len(objects) > 1:
			of = append(of, g.Object.Kind+" "+g.Object.Name)
		}
		if g.Container != "" && len(containers) > 1 {
			of = append(of, "container "+g.Container)
		}
		if g.OldIsDefault {
			g.Old += " (default)"
		}
		values := g.Old + " → " + g.New // an old value that was not read is left out
		rows = append(rows, ChangeRow{g.Field, strings.TrimSpace(values + " " + bracketed(strings.Join(of, ", ")))})
	}
	return rows
}

// joinEqualAmounts makes one row of a limit and its request, if they are the only changes and change alike.
func joinEqualAmounts(rows []ChangeRow) []ChangeRow {
	if len(rows) != 2 || rows[0].Values != rows[1].Values {
		return rows
	}
	if name, isLimit := strings.CutPrefix(rows[0].Field, "limits."); !isLimit || rows[1].Field != "requests."+name {
		return rows
	}
	return []ChangeRow{{rows[0].Field + ", " + rows[1].Field, rows[0].Values}}
}

// changeLines aligns the rows in two columns, within a width (0 for none).
func changeLines(changes []change.FieldChange, width int) (lines []string) {
	const maxFieldCells = 30
	rows := joinEqualAmounts(ChangeRows(changes))
	column := 0
	for _, row := range rows {
		if cells := lipgloss.Width(Escape(row.Field)); cells <= maxFieldCells {
			column = max(column, cells)
		}
	}
	for _, row := range rows {
		line := pad(Escape(row.Field), column, false) + strings.Repeat(" ", gap) + Escape(row.Values)
		if width == 0 || lipgloss.Width(line) < width { // the arrow takes two cells in ASCII
			lines = append(lines, line)
			continue
		}
		lines = append(lines, wrap(Escape(row.Field), width)...)
		for _, part := range wrap(Escape(row.Values), width-gap-1) {
			lines = append(lines, strings.Repeat(" ", gap)+part)
		}
	}
	return lines
}

func (p *page) changes(indent, labelWidth int, changes []change.FieldChange) {
	p.lines(indent, "Changes", labelWidth, p.palette.plain, changeLines(changes, p.room(indent+labelWidth)))
}

// fixInLines is a fix as plain text, for formats without a layout.
func fixInLines(f report.Fix) string {
	lines := []string{f.Summary}
	if f.Safer != "" {
		lines = []string{f.Safer, "Instead: " + f.Summary}
	}
	for _, row := range ChangeRows(f.Changes) {
		lines = append(lines, "Changes "+row.Field+": "+row.Values)
	}
	lines = append(lines, warning("", f.Caution), UncheckedText(f.Check))
	for _, step := range StepsOf(f) {
		if step.Label != "" {
			lines = append(lines, step.Label+": "+step.Text)
		}
		lines = append(lines, step.Command, strings.TrimSuffix(step.YAML, "\n"))
	}
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), "\n")
}
