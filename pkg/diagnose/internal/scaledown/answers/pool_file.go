package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// asBudgetsOfFile returns the findings about the budgets of a NodePool without nodes, followed by its findings about anything else.
func (c *Cluster) asBudgetsOfFile(name string, whole scaledown.PoolFindings) scaledown.PoolFindings {
	budgets, _ := c.DiagnoseBudgets(name)
	others := slices.DeleteFunc(whole.Findings, func(f check.Finding) bool {
		return f.Plays() == report.RoleUnknown || f.Code.Has(report.Budgeted) || check.Has(budgets.Findings, f.Code)
	})
	if slices.ContainsFunc(others, func(f check.Finding) bool { return f.Severity != report.Info }) {
		budgets.Findings = slices.DeleteFunc(budgets.Findings, func(f check.Finding) bool { return f.Code == report.BudgetsSound })
	}
	budgets.Findings = append(budgets.Findings, others...)
	budgets.Capacity = whole.Capacity
	return budgets
}
