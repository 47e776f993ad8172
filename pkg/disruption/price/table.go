package price

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// columns of a price file, in the order that they have where no header names them.
var columns = []string{"instance_type", "zone", "capacity_type", "usd_per_hour"}

const (
	instanceType = iota
	zone
	capacityType
	usdPerHour
)

// table is a price file taken apart. Spreadsheets write other separators, quotes, a title, and columns of their own.
type table struct {
	rows        []row
	columnIndex []int // where each of columns is
	// hasHeader is true if a header names the columns. Only then are other columns allowed.
	hasHeader bool
	// sizeColumnIndex is where each of sizeColumns is; nil unless the header has both.
	sizeColumnIndex []int
}

type row struct {
	line  int
	cells []string
}

// readTable parses a price file into rows, and detects its separator and its optional header.
func readTable(text string) (table, error) {
	text = stripPriceComments(text)
	var best table
	var firstErr error
	for _, separator := range []rune{',', ';', '\t', '|'} {
		rows, err := readRows(text, separator)
		if err != nil && firstErr == nil {
			firstErr = err
		}
		if err != nil || len(rows) == 0 {
			continue
		}
		t := tableOfRows(rows)
		if t.hasHeader {
			return t, nil
		}
		// Without a header, prefer the first separator that splits the first row into enough columns.
		if best.rows == nil || (len(best.rows[0].cells) < len(columns) && len(rows[0].cells) >= len(columns)) {
			best = t
		}
	}
	if best.rows == nil {
		return best, firstErr
	}
	return best, nil
}

// tableOfRows returns the table below the first row that names all columns. Without such a header, it returns all rows, with the columns in
// their default order.
func tableOfRows(rows []row) table {
	for i, r := range rows {
		if at := columnIndexes(r.cells, columns); at != nil {
			return table{rows: rows[i+1:], columnIndex: at, hasHeader: true, sizeColumnIndex: columnIndexes(r.cells, sizeColumns)}
		}
	}
	return table{rows: rows, columnIndex: []int{instanceType, zone, capacityType, usdPerHour}}
}

// stripPriceComments removes everything from "#" to the end of each line. It skips lines with quotes, where "#" may be part of a cell.
func stripPriceComments(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !strings.Contains(line, `"`) {
			lines[i], _, _ = strings.Cut(line, "#")
		}
	}
	return strings.Join(lines, "\n")
}

// readRows parses CSV text with the separator. It trims the cells, and drops trailing empty cells and empty rows.
func readRows(text string, separator rune) ([]row, error) {
	in := csv.NewReader(strings.NewReader(text))
	in.Comma = separator
	in.FieldsPerRecord = -1
	in.TrimLeadingSpace = true
	var rows []row
	for {
		cells, err := in.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		line, _ := in.FieldPos(0)
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		for len(cells) > 0 && cells[len(cells)-1] == "" {
			cells = cells[:len(cells)-1]
		}
		if len(cells) > 0 {
			rows = append(rows, row{line, cells})
		}
	}
}

// columnIndexes returns the index in cells of each column name, or nil if one is missing.
func columnIndexes(cells, columns []string) []int {
	at := make([]int, len(columns))
	for i, want := range columns {
		at[i] = slices.IndexFunc(cells, func(cell string) bool { return normalizeWord(cell) == normalizeWord(want) })
		if at[i] < 0 {
			return nil
		}
	}
	return at
}

// normalizeWord lowercases a word and removes its separators.
func normalizeWord(word string) string {
	return wordSeparators.Replace(strings.ToLower(word))
}

var wordSeparators = strings.NewReplacer(" ", "", "_", "", "-", "")

// capacityTypes are those of Karpenter by their plain words; any other word is a mistake, or means that the columns are in another order.
var capacityTypes = map[string]string{"ondemand": "on-demand", "spot": "spot", "reserved": "reserved"}

// addRow validates a row of a price file, and adds its price to types.
func addRow(types disruption.InstanceTypes, t table, r row) error {
	cell := func(column int) string {
		if at := t.columnIndex[column]; at < len(r.cells) {
			return r.cells[at]
		}
		return ""
	}
	if wanted := slices.Max(t.columnIndex) + 1; len(r.cells) < wanted || (len(r.cells) > wanted && !t.hasHeader) {
		return fmt.Errorf("%.80q has %d columns, want %d: %s", strings.Join(r.cells, ","), len(r.cells), wanted, strings.Join(columns, ","))
	}
	for i, name := range columns {
		if cell(i) == "" {
			return fmt.Errorf("%.80q: %s is empty", strings.Join(r.cells, ","), name)
		}
	}
	capacity := capacityTypes[normalizeWord(cell(capacityType))]
	if capacity == "" {
		return fmt.Errorf("capacity type %.40q: want on-demand, spot or reserved", cell(capacityType))
	}
	value, err := parsePrice(cell(usdPerHour))
	if err != nil {
		return err
	}
	offering := disruption.Offering{Zone: cell(zone), CapacityType: capacity}
	if _, duplicate := types[cell(instanceType)][offering]; duplicate {
		return fmt.Errorf("duplicate price for %s in zone %s, %s", cell(instanceType), cell(zone), capacity)
	}
	add(types, cell(instanceType), offering, value)
	return nil
}

// thousands matches a number whose comma may separate thousands or decimals.
var thousands = lazyregexp.New(`^[1-9][0-9]{0,2},[0-9]{3}$`)

// parsePrice parses an hourly price, with an optional "$" or "USD" and a decimal point or comma. It rejects a comma that could separate
// thousands.
func parsePrice(text string) (float64, error) {
	number := strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), "$"), "USD"))
	if thousands().MatchString(number) {
		return 0, fmt.Errorf("%.40q may be %s or %s dollars an hour: write it with a decimal point", text, strings.Replace(number, ",", ".", 1), strings.Replace(number, ",", "", 1))
	}
	if strings.Count(number, ",") == 1 && !strings.Contains(number, ".") {
		number = strings.Replace(number, ",", ".", 1)
	}
	value, err := strconv.ParseFloat(number, 64)
	if err != nil || !isPrice(value) {
		return 0, fmt.Errorf("%.40q is not a price in dollars an hour", text)
	}
	return value, nil
}
