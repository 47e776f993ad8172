package bundletest

import (
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
)

// Codes returns the finding codes that the given pod and node rules can report.
func Codes[P, N any](pod []check.Rule[P], node []check.Rule[N]) []report.Code {
	var codes []report.Code
	for _, r := range pod {
		codes = append(codes, r.Codes...)
	}
	for _, r := range node {
		codes = append(codes, r.Codes...)
	}
	return codes
}

// Cover fails the test for each code that lacks either a case that reports it or a case that must not report it. It counts the cases of the
// families and the recorded cases in test/cases.
func Cover(t *testing.T, codes []report.Code, families []Family) {
	expected := map[report.Code]bool{}
	forbidden := map[report.Code]bool{}
	for _, f := range families {
		for _, c := range f.Cases {
			if c.Bug != "" {
				continue
			}
			for _, code := range f.Codes {
				has := slices.ContainsFunc(c.Want, func(w string) bool { return strings.HasPrefix(w, string(code)+"@") })
				expected[code] = expected[code] || has
				forbidden[code] = forbidden[code] || (!has && !c.Loose) // a strict case forbids the codes that it does not want
			}
		}
	}
	markRecordedCodes(expected, forbidden)
	for _, code := range codes {
		if !expected[code] {
			t.Errorf("%s: no data set gives it", code)
		}
		if !forbidden[code] {
			t.Errorf("%s: no neighbour where it is silent", code)
		}
	}
}

// markRecordedCodes adds the codes that the recorded cases expect to expected, and those that they forbid to forbidden.
func markRecordedCodes(expected, forbidden map[report.Code]bool) {
	for _, run := range cases.Runs() {
		for _, assertion := range run.Assertions {
			codes := assertion.Codes()
			if !assertion.Not && len(codes) == 1 { // a list of alternatives covers none of its codes
				expected[report.Code(codes[0])] = true
			}
			if assertion.Not && assertion.Kind == "code" {
				for _, value := range assertion.Values {
					forbidden[report.Code(value)] = true // CODE@NAME forbids no code as a whole
				}
			}
		}
	}
}
