package compose

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// WorstFirst returns reports sorted by their lead findings: by severity, and then in the order of the catalogue.
func WorstFirst(reports []report.Report) []report.Report {
	lead := func(r report.Report) report.Finding {
		if len(r.Findings) == 0 {
			return report.Finding{}
		}
		return r.Findings[r.LeadIndex()]
	}
	return slices.SortedStableFunc(slices.Values(reports), func(left, right report.Report) int {
		return cmp.Or(lead(left).Severity.Rank()-lead(right).Severity.Rank(), lead(left).Code.Position()-lead(right).Code.Position())
	})
}
