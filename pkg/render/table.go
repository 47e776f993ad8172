package render

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"charm.land/lipgloss/v2"
)

const (
	// absent is the cell of a value that is not known.
	absent = "?"
	// none is the cell of a list without elements.
	none = "-"
)

// column is one column of a table of facts; figures stand at the right.
type column struct {
	head   string
	figure bool
	// wide is what the column is sorted by if it stands in wide tables only, or in those that are sorted by it; "" for all others.
	wide string
	// short replaces head outside wide tables.
	short string
	// sparse marks a column for which none is no value. An extra column is the first to go in a narrow terminal.
	sparse, extra bool
}

// table is a borderless table. Its first keys columns name a row.
type table struct {
	title, remark string

	columns []column
	keys    int
	gap     int
	rows    [][]string
	// above has, by row, a line that precedes the row and does not count for the widths.
	above map[int]string
}

// narrow takes out the wide columns but the one that the rows are sorted by.
func (t *table) narrow(sortedBy string) {
	for i := len(t.columns) - 1; i >= 0; i-- {
		if wide := t.columns[i].wide; wide == "" || wide == sortedBy {
			continue
		}
		t.drop(i)
	}
}

func (t *table) drop(i int) {
	t.columns = slices.Delete(t.columns, i, i+1)
	for r := range t.rows {
		t.rows[r] = slices.Delete(t.rows[r], i, i+1)
	}
}

// fit drops columns in the given order until the table fits a terminal. If that is not enough, or the width is 0, it keeps them all.
func (t *table) fit(width int, heads ...string) {
	if width <= 0 {
		return
	}
	widths := t.widths()
	cells := t.width()
	var drop []int
	for _, head := range heads {
		if i := slices.IndexFunc(t.columns, func(c column) bool { return c.head == head }); i >= 0 && cells > width && !slices.Contains(drop, i) {
			cells, drop = cells-widths[i]-t.gap, append(drop, i)
		}
	}
	if cells > width {
		return
	}
	slices.Sort(drop)
	for _, i := range slices.Backward(drop) {
		t.drop(i)
	}
}

func (t table) titled(title, remark string) table {
	t.title, t.remark = title, remark
	return t
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// cell gives an escaped cell, empty beyond the end of a short row.
func cell(row []string, i int) string {
	if i < len(row) {
		return row[i]
	}
	return ""
}

// missing tells a cell that says nothing.
func missing(cell string) bool { return cell == absent || cell == none || cell == "" }

// known tells whether any row has a value in column i.
func (t *table) known(i int) bool {
	return slices.ContainsFunc(t.rows, func(row []string) bool { return !missing(cell(row, i)) })
}

// says tells whether a row has more than its keys.
func (t *table) says(row []string) bool {
	return len(row) > t.keys && slices.ContainsFunc(row[t.keys:], func(cell string) bool { return !missing(cell) })
}

// said leaves out the rows and columns that nothing is known of.
func (t table) said() table {
	t.rows = slices.DeleteFunc(slices.Clone(t.rows), func(row []string) bool { return !t.says(row) })
	var places []int
	for i := range t.columns {
		if i < t.keys || t.known(i) {
			places = append(places, i)
		}
	}
	return t.pick(places)
}

// pick gives the table with the columns at the given places only.
func (t *table) pick(places []int) table {
	sub := table{title: t.title, remark: t.remark, keys: t.keys, gap: t.gap}
	for _, i := range places {
		sub.columns = append(sub.columns, t.columns[i])
	}
	for _, row := range t.rows {
		cells := make([]string, 0, len(places))
		for _, i := range places {
			cells = append(cells, cell(row, i))
		}
		sub.rows = append(sub.rows, cells)
	}
	return sub
}

func (t *table) widths() []int {
	widths := make([]int, len(t.columns))
	for i, c := range t.columns {
		widths[i] = lipgloss.Width(cmp.Or(c.short, c.head))
		for _, row := range t.rows {
			widths[i] = max(widths[i], displayWidth(cell(row, i)))
		}
	}
	return widths
}

// width returns the width of the whole table.
func (t *table) width() int {
	cells := -t.gap
	for _, width := range t.widths() {
		cells += width + t.gap
	}
	return cells
}

// dropEmpty drops the columns without any value, except for the first.
func (t *table) dropEmpty() {
	for i := len(t.columns) - 1; i > 0; i-- {
		hasValue := func(row []string) bool {
			return row[i] != absent && row[i] != "" && (row[i] != none || !t.columns[i].sparse)
		}
		if !slices.ContainsFunc(t.rows, hasValue) {
			t.drop(i)
		}
	}
}

// displayWidth is lipgloss.Width, but much faster for the plain ASCII of which a large table consists.
func displayWidth(text string) int {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return lipgloss.Width(text)
		}
	}
	return len(text)
}

func (p *page) tables(all []table) {
	for _, t := range all {
		p.facts(t)
	}
}

// facts writes a table below its title, without the rows and columns that
// nothing is known of. One that is wider than the display is written as several, each with
// the key columns.
func (p *page) facts(t table) {
	const indent = 2
	t.gap = gap
	if t = t.said(); len(t.rows) == 0 {
		return
	}
	title, remark := t.title, t.remark
	if !p.explained && slices.ContainsFunc(t.rows, func(row []string) bool { return slices.Contains(row, absent) }) {
		p.explained = true
		remark = strings.TrimPrefix(remark+"; "+absent+" = not known", "; ")
	}
	if title == "" {
		p.blank()
	} else {
		p.section(title, remark)
	}
	widths := t.widths()
	keys := make([]int, t.keys)
	start := indent
	for i := range keys {
		keys[i] = i
		start += widths[i] + t.gap
	}
	split := p.style.Width > 0 && start < p.style.Width/2 // else the keys alone would fill the display
	places, cells := keys, start
	for i := t.keys; i < len(t.columns); i++ {
		if split && len(places) > t.keys && cells+widths[i] > p.style.Width {
			p.block(indent, t.pick(places), t.keys)
			places, cells = keys, start
		}
		places = append(places[:len(places):len(places)], i)
		cells += widths[i] + t.gap
	}
	p.block(indent, t.pick(places), t.keys)
}

// block writes a table as it is.
func (p *page) block(indent int, t table, keys int) {
	widths := t.widths()
	var b bytes.Buffer
	line := func(cellAt func(int) string) string {
		b.Reset()
		for i, c := range t.columns {
			if i > 0 {
				b.WriteString(strings.Repeat(" ", t.gap))
			}
			b.WriteString(pad(cellAt(i), widths[i], c.figure && i >= keys))
		}
		return b.String()
	}
	p.line(indent, p.palette.strong, line(func(i int) string { return cmp.Or(t.columns[i].short, t.columns[i].head) }))
	for index, row := range t.rows {
		p.plainLine(indent, t.above[index])
		p.plainLine(indent, line(func(i int) string { return cell(row, i) }))
	}
}

// plainLine is line without a style, whose rendering would take most of the time of a large table.
func (p *page) plainLine(indent int, text string) {
	if trimmed := trimRight(text); trimmed != "" {
		p.out.WriteString(strings.Repeat(" ", indent))
		p.out.WriteString(trimmed)
		p.blank()
	}
}
