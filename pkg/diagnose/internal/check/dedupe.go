package check

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// DedupeEvidence returns the evidence without duplicates, keeping the first entry for each source and field.
func DedupeEvidence(in []report.Evidence) []report.Evidence {
	var out []report.Evidence
	for _, e := range in {
		if !slices.ContainsFunc(out, func(o report.Evidence) bool { return o.Source == e.Source && o.Field == e.Field }) {
			out = append(out, e)
		}
	}
	return out
}
