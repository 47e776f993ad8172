package check

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// DedupeEvidence returns the evidence without duplicates, keeping the first entry for each source and field.
func DedupeEvidence(in []report.Evidence) []report.Evidence {
	var out []report.Evidence
	for _, e := range in {
		if !slices.ContainsFunc(out, func(evidence report.Evidence) bool { return evidence.Source == e.Source && evidence.Field == e.Field }) {
			out = append(out, e)
		}
	}
	return out
}
