package bundletest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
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
// families and the recorded cases in testdata/cases.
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
	markRecordedCodes(t, expected, forbidden)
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
func markRecordedCodes(t *testing.T, expected, forbidden map[report.Code]bool) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(casesFolder(), "*", "expect*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var expect struct {
			Runs []struct{ Codes, NotCodes []any }
		}
		if err := json.Unmarshal(data, &expect); err != nil {
			t.Fatal(err)
		}
		for _, run := range expect.Runs {
			for _, entry := range run.Codes {
				if text, ok := entry.(string); ok { // a list of alternatives covers none of its codes
					code, _, _ := strings.Cut(text, "@")
					expected[report.Code(code)] = true
				}
			}
			for _, entry := range run.NotCodes {
				if text, ok := entry.(string); ok && !strings.Contains(text, "@") {
					forbidden[report.Code(text)] = true
				}
			}
		}
	}
}
