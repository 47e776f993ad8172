package compose

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// reviewColumn is a column of a review's table.
type reviewColumn struct {
	screen.Column
	// isShown is nil for a column that every table has.
	isShown func(rows []report.ReviewRow, wide bool) bool
	cell    func(*report.ReviewRow) string
}

func onlyWide(_ []report.ReviewRow, wide bool) bool { return wide }

func namesContainers(rows []report.ReviewRow, wide bool) bool {
	return wide || slices.ContainsFunc(rows, func(row report.ReviewRow) bool { return row.HasSiblings })
}

func hasCost(rows []report.ReviewRow, _ bool) bool {
	return slices.ContainsFunc(rows, func(row report.ReviewRow) bool { return row.HourlyCost != nil })
}

func hasGrowth(rows []report.ReviewRow, _ bool) bool {
	return slices.ContainsFunc(rows, func(row report.ReviewRow) bool { return row.Growth != nil })
}

// ofWorkload returns a cell that only the row with the figures of its workload has.
func ofWorkload(cell func(report.OwnerCost) string) func(*report.ReviewRow) string {
	return func(row *report.ReviewRow) string {
		if row.OwnerCost == (report.OwnerCost{}) {
			return "-"
		}
		return cell(row.OwnerCost)
	}
}

// changeOrCPU formats how the monthly cost changed or, without a price, the CPU request.
func changeOrCPU(cost report.OwnerCost) string {
	switch grown := cost.Growth; {
	case grown == nil || grown.HourlyCost != nil:
		return ChangeCell(cost)
	case grown.CPU > 0:
		return "+" + MilliCPU(grown.CPU) + " CPU"
	case grown.CPU < 0:
		return MilliCPU(grown.CPU) + " CPU"
	}
	return "-"
}

// ofContainer returns a cell that is "-" in the row of a workload that is gone.
func ofContainer(cell func(*report.ReviewRow) string) func(*report.ReviewRow) string {
	return func(row *report.ReviewRow) string {
		if row.Container == "" {
			return "-"
		}
		return cell(row)
	}
}

var reviewColumns = []reviewColumn{
	{screen.Column{Head: "WORKLOAD"}, nil, func(row *report.ReviewRow) string { return row.Namespace + "/" + row.Name }},
	{screen.Column{Head: "KIND"}, onlyWide, func(row *report.ReviewRow) string { return cmp.Or(row.Kind, "?") }},
	{screen.Column{Head: "CONTAINER"}, namesContainers, ofContainer(func(row *report.ReviewRow) string { return row.Container })},
	{screen.Column{Head: "PODS", Right: true}, nil, func(row *report.ReviewRow) string { return strconv.Itoa(row.Pods) }},
	{screen.Column{Head: "CPU-REQ"}, nil, func(row *report.ReviewRow) string { return requestCell(row.CPU, MilliCPU) }},
	{screen.Column{Head: "P99", Right: true}, nil, ofContainer(func(row *report.ReviewRow) string { return amountOr(row.CPU.Used, MilliCPU, "?") })},
	{screen.Column{Head: "CPU-LIM", Right: true}, onlyWide, func(row *report.ReviewRow) string { return amountOr(row.CPU.Limit, MilliCPU, "-") }},
	{screen.Column{Head: "MEM-REQ"}, nil, func(row *report.ReviewRow) string { return requestCell(row.Memory, MemoryBytes) }},
	{screen.Column{Head: "PEAK", Right: true}, nil, ofContainer(func(row *report.ReviewRow) string { return amountOr(row.Memory.Used, MemoryBytes, "?") })},
	{screen.Column{Head: "MEM-LIM", Right: true}, onlyWide, memoryLimitCell},
	{screen.Column{Head: "COST/MO", Right: true}, hasCost, ofWorkload(func(cost report.OwnerCost) string { return CostCell(cost, false) })},
	{screen.Column{Head: "CHANGE", Right: true}, hasGrowth, ofWorkload(changeOrCPU)},
	{screen.Column{Head: "STAYS BECAUSE"}, onlyWide, ReviewReasons},
}

// ReviewTable returns the table of a review. The wide table has every container, and the reason for each request that stays.
func ReviewTable(review *report.Review, wide bool) *screen.Table {
	if wide {
		return reviewTableOf(review.Rows, review.Cost, true)
	}
	return reviewTableOf(briefRows(review), review.Cost, false)
}

func briefRows(review *report.Review) []report.ReviewRow {
	return slices.DeleteFunc(slices.Clone(review.Rows), func(row report.ReviewRow) bool { return !row.IsBrief })
}

// ShortReviewTable returns at most maxRows rows of the default table: the first ones, and the pinned one. rest counts the others, and is
// "" if there are none.
func ShortReviewTable(review *report.Review, maxRows int) (table *screen.Table, rest string) {
	rows := briefRows(review)
	if whole := reviewTableOf(rows, review.Cost, false); len(whole.Rows) <= maxRows {
		return whole, ""
	}
	if pinned := slices.IndexFunc(rows, func(row report.ReviewRow) bool { return row.IsPinned }); pinned >= maxRows {
		rows[maxRows-1], rows[pinned] = rows[pinned], rows[maxRows-1]
	}
	changes := 0
	for i := range rows[maxRows:] {
		if rows[maxRows+i].IsChanged() {
			changes++
		}
	}
	counted := screen.Table{Noun: "change", Omitted: changes}
	if changes == 0 {
		counted = screen.Table{Noun: "row", Omitted: max(len(rows)-maxRows, 1)}
	}
	return reviewTableOf(rows[:maxRows], nil, false), counted.Rest()
}

// reviewTableOf ends with the part of the nodes' cost that no row has, if that is not nil.
func reviewTableOf(rows []report.ReviewRow, ofNodes *report.NodesCost, wide bool) *screen.Table {
	columns := slices.DeleteFunc(slices.Clone(reviewColumns), func(column reviewColumn) bool { return column.isShown != nil && !column.isShown(rows, wide) })
	table := &screen.Table{Noun: "container"}
	for _, column := range columns {
		table.Columns = append(table.Columns, column.Column)
	}
	for i := range rows {
		cells := make([]string, len(columns))
		for k, column := range columns {
			cells[k] = column.cell(&rows[i])
		}
		table.Add(cells...)
	}
	if cost := slices.IndexFunc(columns, func(column reviewColumn) bool { return column.Head == "COST/MO" }); cost >= 0 && ofNodes != nil {
		cells := slices.Repeat([]string{"-"}, len(columns))
		cells[0] = UnrequestedName
		cells[cost] = UnrequestedCell(*ofNodes)
		table.Add(cells...)
	}
	return table
}

// MilliCPU formats millicores as a manifest has them.
func MilliCPU(amount int64) string {
	return resource.NewMilliQuantity(amount, resource.DecimalSI).String()
}

// MemoryBytes formats bytes as a manifest has them.
func MemoryBytes(amount int64) string {
	if amount%(1<<20) != 0 && amount%1000 == 0 {
		return resource.NewQuantity(amount, resource.DecimalSI).String()
	}
	return resource.NewQuantity(amount, resource.BinarySI).String()
}

func amountOr(amount *int64, format func(int64) string, absent string) string {
	if amount == nil {
		return absent
	}
	return format(*amount)
}

// RequestChange returns a request, and the new one if it changes.
func RequestChange(size report.ReviewSize, format func(int64) string) string {
	text := amountOr(size.Request, format, "-")
	if size.To != nil {
		text += " → " + format(*size.To)
	}
	return text
}

func memoryLimitCell(row *report.ReviewRow) string {
	return RequestChange(report.ReviewSize{Request: row.Memory.Limit, To: row.Memory.LimitTo}, MemoryBytes)
}

func requestCell(size report.ReviewSize, format func(int64) string) string {
	if size.Remark == "" {
		return RequestChange(size, format)
	}
	return RequestChange(size, format) + " (" + size.Remark + ")"
}

// ReviewReasons says why the requests of a container stay. It is "-" if both change.
func ReviewReasons(row *report.ReviewRow) string {
	if row.CPU.Summary == row.Memory.Summary && row.CPU.Summary != "" {
		return row.CPU.Summary
	}
	var parts []string
	if row.CPU.Summary != "" {
		parts = append(parts, "cpu: "+row.CPU.Summary)
	}
	if row.Memory.Summary != "" {
		parts = append(parts, "memory: "+row.Memory.Summary)
	}
	if len(parts) == 0 {
		return "-"
	}
	return strings.Join(parts, "; ")
}

// recommendationsOfReview returns the fixes of a review, which its table lists.
func recommendationsOfReview(review *report.Review) (all Recommendations) {
	var omission Omission
	for _, fix := range review.Fixes {
		if len(fix.Remedy.Steps.Protection()) > 0 { // it is the first, and all others rely on it
			omission = unprotected
		}
		all = append(all, Recommendation{Remedy: fix.Remedy, subject: fix.Workloads[0], isListed: true, omission: omission})
	}
	return all
}
