package scaledowntest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func budgetReport(t *testing.T, budgets ...karpenter.Budget) report.Report {
	t.Helper()
	r, err := diagnose.Budgets(budgeted(40, budgets...).open(t), "a", diagnose.Options{At: now})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestUndercutWindows(t *testing.T) {
	const (
		h             = time.Hour
		drifted       = karpenter.Drifted
		underutilized = karpenter.Underutilized
	)
	tenth := window("10%", "", 0)
	for _, c := range []struct {
		name    string
		budgets []karpenter.Budget
		// want are the rows of the week that the fix changes; none if the budgets have no such mistake.
		want []string
	}{
		{"two windows that cover it together", []karpenter.Budget{window("2", "0 8 * * *", 12*h), window("2", "0 20 * * *", 12*h), window("9", "0 6 * * sat", 4*h)},
			[]string{"Sat 06:00-10:00 Empty,Underutilized,Drifted 2>9"}},
		{"within a freeze", []karpenter.Budget{tenth, window("0", "0 12 * * *", 8*h, drifted), window("50%", "0 14 * * *", 2*h, drifted)},
			[]string{"daily 14:00-16:00 Drifted 0>50%"}},
		{"a freeze that overlaps it stays", []karpenter.Budget{tenth, window("0", "0 12 * * *", 8*h, drifted), window("50%", "0 18 * * *", 4*h, drifted)},
			[]string{"daily 20:00-22:00 Drifted 10%>50%"}},
		{"a lower budget for one reason stays", []karpenter.Budget{tenth, window("5%", "", 0, drifted), window("50%", "0 2 * * *", 2*h, drifted, underutilized)},
			[]string{"daily 02:00-04:00 Underutilized 10%>50%"}},
		{"0 for a reason that it names", []karpenter.Budget{tenth, window("0", "", 0, drifted), window("5%", "0 2 * * sun", 4*h, drifted, underutilized)},
			[]string{"Sun 02:00-06:00 Drifted 0>5%"}},
		{"0 for all evictions, and it lists no reasons", []karpenter.Budget{tenth, window("0", "", 0, drifted, underutilized), window("5%", "0 2 * * sun", 4*h)},
			[]string{"Sun 02:00-06:00 Underutilized,Drifted 0>5%"}},
		{"a freeze within it", []karpenter.Budget{window("20%", "0 0 * * 1-5", 24*h), window("30%", "0 0 * * 0,6", 24*h), window("0", "0 12 * * 1-5", 4*h, drifted)}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := budgetReport(t, c.budgets...)
			if c.want == nil {
				if found := codesOf(r.Findings, report.BudgetInert); len(found) > 0 {
					t.Errorf("found: %s", found[0].Summary)
				}
				return
			}
			if r.Answer.Code != report.BudgetInert {
				t.Fatalf("the answer is %s", r.Answer.Code)
			}
			var got []string
			for _, row := range r.Answer.Fix.Week {
				got = append(got, fmt.Sprintf("%s %s %s>%s", row.When, strings.Join(row.Reasons, ","), row.Old, row.New))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestFreezeThatNeverClosesIsNotRemoved(t *testing.T) {
	for _, freeze := range []karpenter.Budget{window("0", "0 9 * * *", 24*time.Hour, karpenter.Underutilized), window("0", "0 0 * * *", 40*time.Hour)} {
		a := budgetReport(t, window("10%", "", 0), freeze).Answer
		if a.Code != report.BudgetZeroAlways || a.Fix == nil || a.Fix.Command != "" || len(a.Fix.Week) > 0 {
			t.Errorf("%s: %s with %+v", *freeze.Schedule, a.Code, a.Fix)
		}
	}
}
