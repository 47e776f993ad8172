package render

import (
	"math"
	"slices"
	"strings"

	"charm.land/lipgloss/v2"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

const (
	rowIndent    = 2
	blockIndent  = 4  // of commands, YAML and diffs below a row
	barCells     = 20 // of a bar on a screen of answerWidth, less on a narrow one
	labelCells   = 10
	minTextCells = 16 // cells that a text beside a picture needs
)

// writeRows writes rows with aligned labels, bars and marks. Rows with marks are omitted if these are wider than the screen, because a
// truncated map or timeline would mislead.
func writeRows(p *page, rows ...screen.Row) {
	columns := rowColumns{label: labelCells}
	for _, row := range rows {
		columns.label = max(columns.label, lipgloss.Width(Escape(row.Name()))+1)
		columns.picture = max(columns.picture, lipgloss.Width(pictureOf(row, p.style)))
	}
	marksFit := p.fits(rowIndent + columns.label + columns.picture)
	inMap := false
	for _, row := range rows {
		inMap = row.Label == screen.NUMA || (inMap && row.Label == screen.NoLabel)
		if inMap { // its legend has marks too
			row.Text = drawBlocks(row.Text, p.style)
		}
		if !row.IsEmpty() && (row.Marks == "" || marksFit) {
			writeRow(p, row, columns)
		}
	}
}

// rowColumns are the widths that the rows of one block share.
type rowColumns struct{ label, picture int }

// writeRow writes a row's text beside its label, and its change, command and YAML below. A command stands beside the label if there is
// no text.
func writeRow(p *page, row screen.Row, columns rowColumns) {
	room := p.room(rowIndent + columns.label)
	labelStyle, textStyle := p.palette.row(row.Label)
	lines := textLines(row, p.style, columns.picture, room)
	lines = append(lines, fieldLines(row.Fields, p.style, room)...)
	command := row.Command
	if len(lines) == 0 && row.Label != screen.NoLabel {
		lines = escapeAll(commandLines(command, p.style.commandWidth(rowIndent+columns.label)))
		textStyle = p.palette.command
		command = ""
	}
	for i, line := range lines {
		lead := strings.Repeat(" ", columns.label)
		if name := Escape(row.Name()); i == 0 && name != "" {
			lead = labelStyle.Render(name) + strings.Repeat(" ", columns.label-lipgloss.Width(name))
		}
		p.out.WriteString(strings.Repeat(" ", rowIndent) + lead + textStyle.Render(trimRight(line)) + "\n")
	}
	writeDiff(p, row.Diff)
	writeCommand(p, command)
	writeYAML(p, row.YAML)
}

// textLines returns the lines of a row's text, wrapped to room cells, beside its bar or marks. The text moves below them if there is too
// little space.
func textLines(row screen.Row, s Style, pictureCells, room int) []string {
	text := s.printable(row.Text)
	picture := pictureOf(row, s)
	if picture == "" {
		return wrap(text, room)
	}
	if row.Marks != "" { // its legend has marks too
		text = drawBlocks(text, s)
	}
	textWidth := room - pictureCells - gap
	if room == 0 { // the width is unlimited
		textWidth = 0
	} else if textWidth < max(1, min(minTextCells, lipgloss.Width(text))) {
		return append([]string{picture}, wrap(text, room)...)
	}
	lines := wrap(text, textWidth)
	if len(lines) == 0 {
		return []string{picture}
	}
	for i, line := range lines {
		lines[i] = pad(picture, pictureCells+gap, false) + line
		picture = "" // the other lines are only indented
	}
	return lines
}

// fieldLines aligns changed fields and their values in two columns, within width cells (0 for no limit). A field that does not fit the
// columns gets one unaligned line or, if that is too wide as well, has its values wrapped below its name.
func fieldLines(fields []screen.Field, s Style, width int) (lines []string) {
	const maxNameCells = 30
	column := 0
	for _, field := range fields {
		if cells := lipgloss.Width(s.printable(field.Name)); cells <= maxNameCells {
			column = max(column, cells)
		}
	}
	for _, field := range fields {
		name := s.printable(field.Name)
		values := s.printable(field.Values)
		if line := pad(name, column+gap, false) + values; lipgloss.Width(name) <= column && (width == 0 || lipgloss.Width(line) <= width) {
			lines = append(lines, line)
			continue
		}
		if line := name + strings.Repeat(" ", gap) + values; width == 0 || lipgloss.Width(line) <= width {
			lines = append(lines, line)
			continue
		}
		lines = append(lines, wrap(name, width)...)
		for _, part := range wrap(values, width-gap) {
			lines = append(lines, strings.Repeat(" ", gap)+part)
		}
	}
	return lines
}

// writeDiff writes a YAML diff.
func writeDiff(p *page, diff []screen.DiffLine) {
	for _, line := range diff {
		p.line(blockIndent, p.palette.diff(line.Sign), string(line.Sign)+" "+Escape(line.Text))
	}
}

// writeCommand writes commands below a row, broken so that they can be pasted.
func writeCommand(p *page, script string) {
	for _, line := range commandLines(script, p.style.commandWidth(blockIndent)) {
		p.line(blockIndent, p.palette.command, Escape(line))
	}
}

// writeYAML writes YAML to paste. Only its comments are wrapped.
func writeYAML(p *page, yaml string) {
	for line := range strings.Lines(yaml) {
		line = Escape(strings.TrimSuffix(line, "\n"))
		comment, isComment := strings.CutPrefix(line, "# ")
		if !isComment {
			p.line(blockIndent, p.palette.command, line)
			continue
		}
		for _, part := range wrap(comment, p.room(blockIndent+len("# "))) {
			p.line(blockIndent, p.palette.command, "# "+part)
		}
	}
}

func escapeAll(lines []string) []string {
	for i, line := range lines {
		lines[i] = Escape(line)
	}
	return lines
}

// printable escapes a text and, without Unicode, replaces symbols with ASCII. Call it before wrapping, because the replacements are wider.
func (s Style) printable(text string) string {
	if s.Unicode {
		return Escape(text)
	}
	return asciiSigns.Replace(Escape(text))
}

// pictureOf returns a row's bar or marks, escaped.
func pictureOf(row screen.Row, s Style) string {
	if row.Share != nil {
		return bar(*row.Share, min(barCells, max(barCells/4, s.Width*barCells/answerWidth)), s.Unicode)
	}
	return drawBlocks(Escape(row.Marks), s)
}

// drawBlocks replaces "#" with a solid block on a Unicode terminal, and block characters with ASCII on any other.
func drawBlocks(text string, s Style) string {
	if !s.Unicode {
		return asciiLevels.Replace(text)
	}
	return strings.ReplaceAll(text, "#", "█")
}

var asciiLevels = strings.NewReplacer("▁", "_", "▂", ".", "▃", ":", "▄", "-", "▅", "=", "▆", "+", "▇", "*", "█", "#", report.RunFailed, "X")

// bar fills cells in proportion to share, and at least one if share is above zero.
func bar(share float64, cells int, unicode bool) string {
	if math.IsNaN(share) {
		share = 0
	}
	share = min(max(share, 0), 1)
	full := int(share * float64(cells))
	if share > 0 {
		full = max(full, 1)
	}
	marks := [2]string{"#", "."}
	if unicode {
		marks = [2]string{"█", "·"}
	}
	return strings.Repeat(marks[0], full) + strings.Repeat(marks[1], cells-full)
}

// writeRowsAroundAction writes the rows below a table. As on any screen, a blank line sets the action apart from the rows above it.
func writeRowsAroundAction(p *page, rows []screen.Row) {
	if action := slices.IndexFunc(rows, func(row screen.Row) bool { return row.Label.IsAction() }); action > 0 {
		writeRows(p, rows[:action]...)
		p.blank()
		rows = rows[action:]
	}
	writeRows(p, rows...)
}
