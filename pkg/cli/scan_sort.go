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
	compare := map[string]func(a, b report.ScanRow) int{
		"name": func(a, b report.ScanRow) int {
			return cmp.Or(cmp.Compare(a.Subject.Namespace, b.Subject.Namespace), cmp.Compare(a.Subject.Kind, b.Subject.Kind), cmp.Compare(a.Subject.Name, b.Subject.Name))
		},
		"pods":   func(a, b report.ScanRow) int { return cmp.Compare(b.Pods, a.Pods) },
		"reason": func(a, b report.ScanRow) int { return cmp.Compare(a.Answer.Heading(), b.Answer.Heading()) },
		"age": func(a, b report.ScanRow) int {
			if a.Since.IsZero() || b.Since.IsZero() { // an unknown age is last
				return b.Since.Compare(a.Since.Time)
			}
			return a.Since.Compare(b.Since.Time)
		},
	}[by]
	if compare == nil {
		return
	}
	rows, findings := slices.Clone(r.Scan.Rows), slices.Clone(r.Findings)
	order := make([]int, len(rows))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return compare(rows[a], rows[b]) })
	for to, from := range order {
		r.Scan.Rows[to], r.Findings[to] = rows[from], findings[from]
	}
}
