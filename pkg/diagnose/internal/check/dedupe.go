package check

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Dedupe keeps the first evidence for each source and field.
func Dedupe(in []report.Evidence) []report.Evidence {
	var out []report.Evidence
	for _, e := range in {
		if !slices.ContainsFunc(out, func(o report.Evidence) bool { return o.Source == e.Source && o.Field == e.Field }) {
			out = append(out, e)
		}
	}
	return out
}
