package scaledowntest

import (
	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// In every hour of a day, a file is sound exactly if it has no warning.
func TestVerdictOfAFile(t *testing.T) {
	freeze := window("0", "0 8 * * *", 4*time.Hour, karpenter.Underutilized, karpenter.Drifted)
	for name, c := range map[string]struct {
		budgets []karpenter.Budget
		source  scaledown.PoolSource
		want    report.Code
	}{
		"a freeze":             {[]karpenter.Budget{window("50%", "", 0), freeze}, scaledown.PoolSource{}, report.BudgetsSound},
		"without a limit":      {[]karpenter.Budget{freeze}, scaledown.PoolSource{}, report.BudgetDefaultReplaced},
		"the same in values":   {[]karpenter.Budget{freeze}, scaledown.PoolSource{ValuesKey: "a.budgets"}, report.BudgetsSound},
		"another field is bad": {[]karpenter.Budget{window("50%", "", 0)}, scaledown.PoolSource{Invalid: "why"}, report.NodePoolInvalid},
	} {
		w := budgeted(7, c.budgets...)
		s := w.open(t)
		for hour := range 24 {
			options := diagnose.RemovalOptions{NodePools: w.Pools, Budgets: scaledown.BudgetQuestion{Sources: map[string]scaledown.PoolSource{"a": c.source}}}
			answer, _ := read(s, now.Add(time.Duration(hour)*time.Hour), &gap.Log{}, options).Budgets("a")
			var got []report.Code
			for _, f := range answer.Findings {
				if f.Severity != report.Info || f.Code == report.BudgetsSound {
					got = append(got, f.Code)
				}
			}
			if !slices.Equal(got, []report.Code{c.want}) {
				t.Errorf("%s, %d hours later: %v, want %s", name, hour, got, c.want)
			}
			noteData(t, answer.Findings, report.BudgetsSound, report.NodePoolInvalid)
		}
	}
}
