package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// BudgetMistakes returns the warnings about how the disruption budgets of a NodePool are written, the worst first. With onlyLoose, it leaves
// out those about budgets that block too much.
func (c *Cluster) BudgetMistakes(pool string, onlyLoose bool) []check.Finding {
	defer c.NoteIn(c.Gaps)
	c.NoteIn(&gap.Log{}) // they belong in the pool's report
	mistakes := slices.DeleteFunc(c.karpenter.BudgetFindings(pool), func(f check.Finding) bool {
		blocksTooMuch := f.Code.Has(report.TooStrict)
		return f.Severity == report.Info || f.Code.Role() != report.RoleContext || (onlyLoose && blocksTooMuch)
	})
	check.Order(mistakes)
	return mistakes
}

// poolWarnings returns the warnings that explain has about the named pools, or about all if pools is nil. Each pool has a code once.
func (c *Cluster) poolWarnings(pools []string) (warnings []plan.PoolWarning) {
	defer c.NoteIn(c.Gaps)
	c.NoteIn(&gap.Log{}) // they belong in the pools' reports
	if pools == nil {
		pools = slices.Concat(c.NodePools(), c.NodeGroups())
	}
	for _, name := range pools {
		pool, found := c.DiagnoseNodePool(name)
		if !found {
			pool, _ = c.DiagnoseNodeGroup(name)
		}
		findings := c.turnover.Combine(name)(pool.Findings)
		check.Order(findings)
		named := map[report.Code]bool{}
		for _, f := range findings {
			if f.Matters() && f.Plays() != report.RoleUnknown && !named[f.Code] {
				named[f.Code] = true
				warnings = append(warnings, plan.PoolWarning{Pool: name, Finding: f})
			}
		}
	}
	slices.SortStableFunc(warnings, func(left, right plan.PoolWarning) int { return left.Severity.Rank() - right.Severity.Rank() })
	return warnings
}
