package render

import (
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
)

// writeTable writes a table below a blank line. It cuts no cell: the last column wraps, and a cell that is wider than its column ends the
// line, so that a long name has a line of its own.
func writeTable(p *page, t *screen.Table) {
	if t == nil || len(t.Rows) == 0 {
		return
	}
	widths := columnWidths(t, p.style)
	heads := make([]string, len(t.Columns))
	for i, column := range t.Columns {
		heads[i] = column.Head
	}
	p.blank()
	for _, line := range tableLines(heads, t.Columns, widths, p.style) {
		p.line(rowIndent, p.palette.faint, line)
	}
	for _, cells := range t.Rows {
		for _, line := range tableLines(cells, t.Columns, widths, p.style) {
			p.line(rowIndent, p.palette.plain, line)
		}
	}
	p.line(rowIndent, p.palette.plain, t.Rest())
}

// columnWidths returns widths that fit the screen. If the last column would be too narrow to wrap, the widest other columns shrink to
// their heads.
func columnWidths(t *screen.Table, s Style) []int {
	const minWrappedCells = 24
	widths := make([]int, len(t.Columns))
	for i, column := range t.Columns {
		widths[i] = len(column.Head)
		for _, cells := range t.Rows {
			widths[i] = max(widths[i], lipgloss.Width(s.printable(cell(cells, i))))
		}
	}
	last := len(widths) - 1
	if s.Width <= 0 {
		return widths
	}
	room := func() int {
		cells := s.Width - rowIndent
		for _, width := range widths[:last] {
			cells -= width + gap
		}
		return cells
	}
	for range last {
		if room() >= min(widths[last], minWrappedCells) {
			break
		}
		widest := 0
		for i := range last {
			if widths[i]-len(t.Columns[i].Head) > widths[widest]-len(t.Columns[widest].Head) {
				widest = i
			}
		}
		widths[widest] = len(t.Columns[widest].Head)
	}
	widths[last] = min(widths[last], max(room(), len(t.Columns[last].Head)))
	return widths
}

// tableLines returns the lines of one row.
func tableLines(cells []string, columns []screen.Column, widths []int, s Style) (lines []string) {
	line := ""
	start := 0
	for i, column := range columns {
		parts := wrap(s.printable(cell(cells, i)), max(widths[i], s.Width-rowIndent-start))
		for j, part := range parts {
			if overlaps := line != "" && lipgloss.Width(line)+gap > start; overlaps || j > 0 {
				lines = append(lines, line)
				line = ""
			}
			text := strings.TrimRight(pad(part, widths[i], column.Right), " ")
			if overflow := rowIndent + start + lipgloss.Width(text) - s.Width; s.Width > 0 && overflow > 0 && start > 0 {
				lines = appendLine(lines, line)
				line = strings.Repeat(" ", max(0, start-overflow)) + text
				continue
			}
			line = pad(line, start, false) + text
		}
		start += widths[i] + gap
	}
	return append(lines, line)
}
