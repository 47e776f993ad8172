package render

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// planGaps returns a sentence for each gap of a plan. It adds how to close the gap, unless the cause is a read error that is already
// reported.
func planGaps(r report.Report) (lines []string) {
	for _, g := range r.Gaps {
		line := g.Costs + "."
		readFailed := g.Failure == report.FailureUnreadable || g.Failure == report.FailureTimeout
		explainedByError := readFailed && r.HasReadError()
		if g.Fix != "" && !explainedByError {
			line += " Needs: " + g.Fix + "."
		}
		lines = append(lines, strings.ToUpper(line[:1])+line[1:])
	}
	return lines
}
