package cli

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// scanOrders are the values of scan's --sort-by, the default first.
var scanOrders = []string{"severity", "name", "pods", "reason", "age"}

// sortScan sorts the rows of a scan report by a --sort-by column, and keeps r.Findings in the same order. Ties stay in severity order.
func sortScan(r *report.Report, by string) {
	compare := map[string]func(left, right report.ScanRow) int{
		"name": func(left, right report.ScanRow) int {
			return cmp.Or(cmp.Compare(left.Subject.Namespace, right.Subject.Namespace), cmp.Compare(left.Subject.Kind, right.Subject.Kind), cmp.Compare(left.Subject.Name, right.Subject.Name))
		},
		"pods": func(left, right report.ScanRow) int { return cmp.Compare(right.Pods, left.Pods) },
		"reason": func(left, right report.ScanRow) int {
			return cmp.Compare(left.Answer.Heading(), right.Answer.Heading())
		},
		"age": func(left, right report.ScanRow) int {
			if left.Since.IsZero() || right.Since.IsZero() { // an unknown age is last
				return right.Since.Compare(left.Since.Time)
			}
			return left.Since.Compare(right.Since.Time)
		},
	}[by]
	if compare == nil {
		return
	}
	rows := slices.Clone(r.Scan.Rows)
	findings := slices.Clone(r.Findings)
	order := make([]int, len(rows))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return compare(rows[a], rows[b]) })
	for to, from := range order {
		r.Scan.Rows[to] = rows[from]
		r.Findings[to] = findings[from]
	}
}
