package render

import (
	"math"
	"slices"
	"strings"

	"charm.land/lipgloss/v2"

	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// writeTable writes a table of an answer below a blank line.
func writeTable(p *page, t *screen.Table) {
	if t == nil || len(t.Rows) == 0 {
		return
	}
	p.blank()
	writeTableAt(p, t, rowIndent)
}

// writeTableAt writes an indented table without truncating any cell. One column wraps, and any other cell that is too wide gets its own
// line.
func writeTableAt(p *page, t *screen.Table, indent int) {
	layout := layOutTable(t, p.style, indent)
	heads := make([]string, len(t.Columns))
	for i, column := range t.Columns {
		heads[i] = column.Head
	}
	for _, line := range layout.lines(heads) {
		p.line(indent, p.palette.faint, line)
	}
	for _, cells := range t.Rows {
		for _, line := range layout.lines(cells) {
			p.line(indent, p.palette.plain, line)
		}
	}
	p.line(indent, p.palette.plain, t.Rest())
}

// tableLayout is a table's columns on a screen.
type tableLayout struct {
	table  *screen.Table
	style  Style
	widths []int
	// wrapping is the index of the column that wraps. width is that of the whole table, or 0 for any.
	wrapping, width int
}

// layOutTable returns widths that fit the screen. If the wrapping column would be too narrow, the longest cells of other columns get
// lines of their own.
func layOutTable(t *screen.Table, s Style, indent int) tableLayout {
	const (
		minWrappedCells   = 24
		roomyWrappedCells = 36
	)
	l := tableLayout{table: t, style: s, wrapping: len(t.Columns) - 1}
	for i, column := range t.Columns {
		l.widths = append(l.widths, l.widestCell(i, math.MaxInt))
		if column.Wraps {
			l.wrapping = i
		}
	}
	if s.Width <= 0 {
		return l
	}
	l.width = s.Width - indent
	whole := l.widths[l.wrapping]
	if l.roomToWrap() < min(whole, minWrappedCells) {
		l.makeRoom(min(whole, roomyWrappedCells))
	}
	l.widths[l.wrapping] = min(whole, max(l.roomToWrap(), len(t.Columns[l.wrapping].Head)))
	return l
}

// widestCell returns the width of a column without the cells that are wider than limit.
func (l tableLayout) widestCell(column, limit int) int {
	widest := len(l.table.Columns[column].Head)
	for _, cells := range l.table.Rows {
		if width := lipgloss.Width(l.style.printable(cell(cells, column))); width <= limit {
			widest = max(widest, width)
		}
	}
	return widest
}

// roomToWrap returns the width that the other columns leave for the wrapping column.
func (l tableLayout) roomToWrap() int {
	room := l.width
	for i, width := range l.widths {
		if i != l.wrapping {
			room -= width + gap
		}
	}
	return room
}

// makeRoom narrows the other columns until the wrapping column has the given number of cells. It starts with those that can shrink the
// most.
func (l tableLayout) makeRoom(cells int) {
	var others []int
	for i := range l.widths {
		if i != l.wrapping {
			others = append(others, i)
		}
	}
	gain := func(i int) int { return l.widths[i] - len(l.table.Columns[i].Head) }
	slices.SortStableFunc(others, func(left, right int) int { return gain(right) - gain(left) })
	for _, i := range others {
		if lacking := cells - l.roomToWrap(); lacking > 0 {
			l.widths[i] = l.widestCell(i, l.widths[i]-lacking)
		}
	}
}

// lines lays out the cells of one row. It returns several lines if the wrapping column wraps or another cell overflows its column.
func (l tableLayout) lines(cells []string) (lines []string) {
	var wrapped []string // the further lines of the wrapping column, which come last
	line := ""
	start := 0 // the position of the current column
	for i, column := range l.table.Columns {
		room := max(l.widths[i], l.width-start) // a cell that is too wide can use the rest of the line
		if i == l.wrapping {
			room = l.widths[i]
		}
		for j, part := range wrap(l.style.printable(cell(cells, i)), room) {
			if i == l.wrapping && j > 0 {
				wrapped = append(wrapped, pad("", max(0, min(start, l.width-lipgloss.Width(part))), false)+part)
				continue
			}
			// Start a new line if an earlier cell reaches into this column, or if this cell continues.
			if overlaps := line != "" && lipgloss.Width(line)+gap > start; overlaps || j > 0 {
				lines = append(lines, line)
				line = ""
			}
			text := strings.TrimRight(pad(part, l.widths[i], column.Right), " ")
			// A text that would cross the right edge gets a new line, and is moved to the left.
			if overflow := start + lipgloss.Width(text) - l.width; l.width > 0 && overflow > 0 && start > 0 {
				lines = appendLine(lines, line)
				line = pad("", max(0, start-overflow), false) + text
				continue
			}
			line = pad(line, start, false) + text
		}
		start += l.widths[i] + gap
	}
	return slices.Concat(lines, []string{line}, wrapped)
}
