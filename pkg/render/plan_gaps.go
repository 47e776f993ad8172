package render

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// planGaps returns a sentence for each gap of a plan, with how to close it, unless a read error that is already reported explains the gap.
func planGaps(r report.Report) (lines []string) {
	for _, g := range r.Gaps {
		line := g.Costs + "."
		if failed := g.Failure == report.FailureUnreadable || g.Failure == report.FailureTimeout; g.Fix != "" && (!failed || !r.HasReadError()) {
			line += " Needs: " + g.Fix + "."
		}
		lines = append(lines, strings.ToUpper(line[:1])+line[1:])
	}
	return lines
}
