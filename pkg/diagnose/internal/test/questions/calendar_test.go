package questions

import (
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestCalendarFollowsTheAnswerAndMergesEqualDays(t *testing.T) {
	for _, c := range []struct {
		bundle, pool string
		runs         int
	}{
		{"recordings/karpenter-percent-rounds-up-and-reasons-stay-blocked/bundle", "np-ceil", 1},
		// The window is on weekdays, and the calendar starts on a Wednesday.
		{"budgets/expire-ignores-budgets/bundle-a", "default", 3},
	} {
		s, err := bundletest.CaseSnapshot(c.bundle)
		if err != nil {
			t.Fatal(err)
		}
		r, err := diagnose.Budgets(s, c.pool, diagnose.Options{Shrink: diagnose.RemovalOptions{Ahead: 7 * 24 * time.Hour}})
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := render.BudgetAnswer(&out, []report.Report{r}, true, render.Style{Width: 80}); err != nil {
			t.Fatal(err)
		}
		answer, calendar, _ := strings.Cut(out.String(), "TIMELINE")
		if !strings.Contains(answer, string(r.Answer.Code)) {
			t.Errorf("%s: the answer is not before the calendar:\n%s", c.bundle, &out)
		}
		if runs := strings.Count(calendar, "\n  Empty "); runs != c.runs {
			t.Errorf("%s: %d runs of equal days, want %d:\n%s", c.bundle, runs, c.runs, &out)
		}
	}
}
