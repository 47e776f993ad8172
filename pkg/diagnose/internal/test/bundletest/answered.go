package bundletest

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Answered fails the test unless each warning or critical finding has what an answer needs: a headline of one clause, at most four figures,
// and a fix.
func Answered(t testing.TB, findings []report.Finding) {
	t.Helper()
	const maxFigures = 4
	for _, f := range findings {
		if f.Severity == report.Info {
			continue
		}
		headline := strings.TrimSuffix(f.Headline, "…")
		isSentence := strings.Contains(f.Headline, ". ") || strings.HasSuffix(f.Headline, ".")
		switch {
		case f.Headline == "":
			t.Errorf("%s has no headline: %s", f.Code, f.Summary)
		case check.Headline(headline) != headline || isSentence:
			t.Errorf("%s: no headline: %q", f.Code, f.Headline)
		}
		if len(f.Figures) > maxFigures {
			t.Errorf("%s has %d figures", f.Code, len(f.Figures))
		}
		if len(f.Remedies) == 0 {
			t.Errorf("%s has no remedy: %s", f.Code, f.Summary)
		}
	}
}

// FixOf is the fix that an answer would show for a finding.
func FixOf(f report.Finding) *report.Fix {
	return check.SelectFix(check.FromReport([]report.Finding{f})[0].Remedies)
}
