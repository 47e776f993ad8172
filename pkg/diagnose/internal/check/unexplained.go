package check

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxUnexplained is how many warnings an answer quotes.
const maxUnexplained = 5

// Reassures reports whether an answer asks for no action, or reaches no conclusion.
func Reassures(answer *report.Answer) bool {
	return answer.Action == report.ActionOK || answer.Action == report.ActionWait || answer.Role == report.RoleUnknown
}

// quoteUnexplained adds the warnings that no finding cites. The state stays as it is, but an all-clear is no longer proven.
func (d *Draft) quoteUnexplained(warnings []report.Evidence, findings []Finding) {
	quotes := slices.DeleteFunc(warnings, func(warning report.Evidence) bool { return isCited(warning, findings) })
	d.Unexplained = slices.Concat(d.Unexplained, quotes[:min(len(quotes), maxUnexplained)])
	if len(quotes) > 0 && d.Role == report.RoleHealthy {
		d.Cap(report.Likely)
	}
}

// isCited reports whether a finding has the event or condition as evidence.
func isCited(warning report.Evidence, findings []Finding) bool {
	isEvent := strings.HasPrefix(warning.Source, "api:events/")
	cites := func(cited report.Evidence) bool {
		return cited.Source == warning.Source && (isEvent || cited.Field == warning.Field)
	}
	return slices.ContainsFunc(findings, func(finding Finding) bool { return slices.ContainsFunc(finding.Because, cites) })
}
