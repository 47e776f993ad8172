package bundletest

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// HasCode reports whether a finding has one of the codes.
func HasCode(findings []report.Finding, codes ...report.Code) bool {
	return slices.ContainsFunc(findings, func(f report.Finding) bool { return slices.Contains(codes, f.Code) })
}
