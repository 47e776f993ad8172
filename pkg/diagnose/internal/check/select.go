package check

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Index returns the index of the first finding with one of the codes, or -1.
func Index(findings []Finding, codes ...report.Code) int {
	return slices.IndexFunc(findings, func(f Finding) bool { return slices.Contains(codes, f.Code) })
}

// Has reports whether any of the findings has one of the codes.
func Has(findings []Finding, codes ...report.Code) bool { return Index(findings, codes...) >= 0 }

// HasTrait reports whether any finding has a code with one of the given flags, such as [report.Throttling].
func HasTrait(findings []Finding, traits report.Traits) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Code.Has(traits) })
}

// FilterByContainer removes, in place, the findings about containers other than the named one. An empty name keeps all findings.
func FilterByContainer(findings []Finding, container string) []Finding {
	return slices.DeleteFunc(findings, func(f Finding) bool {
		return container != "" && f.Subject.Container != "" && f.Subject.Container != container
	})
}
