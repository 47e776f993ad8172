package render

import (
	"encoding/csv"
	"io"
	"net/netip"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// csvRow is the cells of a row with the names of their columns.
type csvRow struct{ names, cells []string }

func (r *csvRow) add(name, cell string) {
	r.names = append(r.names, name)
	r.cells = append(r.cells, cell)
}

// looksLikeValue matches the texts that a spreadsheet turns into a number, a date or a boolean, such as 007, 1e5, 2-3 and mar-1.
var looksLikeValue = lazyregexp.New(`(?i)^(?:[0-9][0-9.,:/-]*(?:e[+-]?[0-9]+)?|true|false|` +
	`(?:jan|feb|mar|march|apr|april|may|june?|july?|aug|sept?|oct|nov|dec)-?[0-9]+)$`)

// addText adds a cell that stays text in a spreadsheet.
func (r *csvRow) addText(name, text string) {
	text = escapeFormula(strings.TrimSpace(Escape(text)))
	if looksLikeValue().MatchString(text) {
		if _, err := netip.ParseAddr(text); err != nil { // some providers name a node after its address
			text = "'" + text
		}
	}
	r.add(name, text)
}

// csvNumber formats a number. An unknown one is empty.
func csvNumber[N int | int64 | uint64 | float64](number *N) string {
	if number == nil {
		return ""
	}
	return decimal(float64(*number), 6)
}

// csvPercent formats a share as a number from 0 to 100.
func csvPercent(share *float64) string {
	if share == nil {
		return ""
	}
	return decimal(*share*100, 2)
}

func (r *csvRow) addBool(name string, value bool) { r.add(name, strconv.FormatBool(value)) }

// writeCSV writes a line for each of the rows. fill must add the same columns for every row, and for the zero value.
func writeCSV[R any](w io.Writer, rows []R, headers bool, fill func(*csvRow, *R)) error {
	out := csv.NewWriter(w)
	var line csvRow
	if headers {
		fill(&line, new(R))
		_ = out.Write(line.names) // Error reports it
	}
	for i := range rows {
		line = csvRow{names: line.names[:0], cells: line.cells[:0]}
		fill(&line, &rows[i])
		_ = out.Write(line.cells)
	}
	out.Flush()
	return out.Error()
}
