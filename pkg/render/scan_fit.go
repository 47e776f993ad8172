package render

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// optionalScanColumns are the columns that a narrow terminal may drop, the most important first.
var optionalScanColumns = []string{"OWNER", "LAST", "RESTARTS", "PODS", "AGE"}

// fitProblems fits the table of a scan's problems into a width. It moves the names that would displace the fix to the lines above their
// rows, and drops the columns for which there is still no room. The cells must be printable.
func fitProblems(t *screen.Table, width int, keepsOwner bool) (above map[int]string, dropped bool) {
	const minNameWidth = 8
	optional := slices.DeleteFunc(slices.Clone(optionalScanColumns), func(head string) bool { return keepsOwner && head == "OWNER" })
	names := t.Index("NAME") + 1 // the namespace, if it is shown, and the name
	roomForNames := func() int {
		room := width
		for i := names; i < len(t.Columns); i++ {
			if !slices.Contains(optional, t.Columns[i].Head) {
				room -= gap + columnWidth(t, i)
			}
		}
		return room
	}
	if t.Index("FIX") >= 0 && roomForNames() < (names-1)*(len("NAMESPACE")+gap)+minNameWidth { // the terminal is too narrow for any name
		t.Drop("FIX")
		dropped = true
	}
	room := roomForNames()
	above = moveLongNames(t, names, room)
	for i := range names {
		room -= columnWidth(t, i) + min(i, 1)*gap
	}
	for _, head := range optional {
		i := t.Index(head)
		if i < 0 {
			continue
		}
		if needed := gap + columnWidth(t, i); needed <= room {
			room -= needed
		} else {
			t.Drop(head)
			dropped = true
		}
	}
	return above, dropped
}

func columnWidth(t *screen.Table, column int) int {
	width := len(t.Columns[column].Head)
	for _, cells := range t.Rows {
		width = max(width, displayWidth(cells[column]))
	}
	return width
}

// moveLongNames empties the first columns of the rows for which they are wider than room, and returns those cells as one line for each
// such row. The shortest names stay.
func moveLongNames(t *screen.Table, columns, room int) map[int]string {
	lengths := make([]int, len(t.Rows))
	order := make([]int, len(t.Rows))
	for i, cells := range t.Rows {
		lengths[i] = displayWidth(strings.Join(cells[:columns], ""))
		order[i] = i
	}
	slices.SortStableFunc(order, func(left, right int) int { return lengths[left] - lengths[right] })
	widths := make([]int, columns)
	for j := range widths {
		widths[j] = len(t.Columns[j].Head)
	}
	var long []int
	for _, i := range order {
		with := slices.Clone(widths)
		total := (columns - 1) * gap
		for j := range with {
			with[j] = max(with[j], displayWidth(t.Rows[i][j]))
			total += with[j]
		}
		if total > room {
			long = append(long, i)
		} else {
			widths = with
		}
	}
	above := map[int]string{}
	for _, i := range long {
		for j, width := range widths {
			above[i] += pad(t.Rows[i][j], width, false) + strings.Repeat(" ", gap)
			t.Rows[i][j] = ""
		}
	}
	return above
}

// keepEachCause cuts a table to a number of lines, so that it has every cause before it repeats one. rows are those of the table, and it
// returns the remaining ones.
func keepEachCause(t *screen.Table, rows []report.ScanRow, lines int) []report.ScanRow {
	room := len(t.First(lines).Rows)
	var firsts, repeats []int
	seen := map[report.Code]bool{}
	for i, row := range rows {
		if seen[row.Code] {
			repeats = append(repeats, i)
		} else {
			seen[row.Code] = true
			firsts = append(firsts, i)
		}
	}
	var kept []report.ScanRow
	var cells [][]string
	for _, i := range slices.Sorted(slices.Values(append(firsts, repeats...)[:room])) {
		kept = append(kept, rows[i])
		cells = append(cells, t.Rows[i])
	}
	t.Omitted += len(t.Rows) - room
	t.Rows = cells
	return kept
}
