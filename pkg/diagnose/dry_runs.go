package diagnose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/dryrun"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// WantedDryRuns returns the distinct dry runs that would check the leading fix of each report. Once their results are in the snapshot,
// repeating the question gives checked fixes, or further dry runs.
func WantedDryRuns(reports []report.Report) (wanted []dryrun.Request) {
	for i := range reports {
		for _, r := range fix.WantedDryRuns(&reports[i]) {
			if key := r.Key(); !slices.ContainsFunc(wanted, func(other dryrun.Request) bool { return other.Key() == key }) {
				wanted = append(wanted, r)
			}
		}
	}
	return wanted
}
