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

// Codes are those that a room's rules can give.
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

// Cover fails for each code without data that give it or without a neighbour where it stays silent, by name:
// a case of the families, or an expectation below the folder of the recorded cases.
func Cover(t *testing.T, codes []report.Code, families []Family) {
	produced := map[report.Code]bool{}
	silent := map[report.Code]bool{}
	for _, f := range families {
		for _, c := range f.Cases {
			if c.Bug != "" {
				continue
			}
			for _, code := range f.Codes {
				has := slices.ContainsFunc(c.Want, func(w string) bool { return strings.HasPrefix(w, string(code)+"@") })
				produced[code] = produced[code] || has
				silent[code] = silent[code] || (!has && !c.Loose)
			}
		}
	}
	recorded(t, produced, silent)
	for _, code := range codes {
		if !produced[code] {
			t.Errorf("%s: no data set gives it", code)
		}
		if !silent[code] {
			t.Errorf("%s: no neighbour where it is silent", code)
		}
	}
}

// recorded marks the codes that the recorded cases demand, and those that they forbid.
func recorded(t *testing.T, produced, silent map[report.Code]bool) {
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
			for _, one := range run.Codes {
				if text, ok := one.(string); ok { // a list of alternatives covers none of its codes
					code, _, _ := strings.Cut(text, "@")
					produced[report.Code(code)] = true
				}
			}
			for _, one := range run.NotCodes {
				if text, ok := one.(string); ok && !strings.Contains(text, "@") {
					silent[report.Code(text)] = true
				}
			}
		}
	}
}
