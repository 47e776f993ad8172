package karpenter

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(BudgetInvalid, report.BudgetInvalid) }

// BudgetInvalid reports a budget that cannot be evaluated. It blocks every reason of the pool, even those that it does not name.
func BudgetInvalid(p *Pool) []check.Finding {
	var out []check.Finding
	for i := range p.Spec.Budgets {
		b := &p.Spec.Budgets[i]
		var f check.Finding
		switch {
		case b.ScheduleError() != nil:
			schedule := ""
			if b.Schedule != nil {
				schedule = *b.Schedule
			}
			f = check.NewFinding(report.BudgetInvalid, report.Proven, p.Subject(),
				fmt.Sprintf("NodePool %s allows 0 disruptions for every reason at all times: schedule %q of budgets[%d] is invalid, and one invalid disruption budget blocks all disruption.", p.Object.Name, schedule, i),
				p.Field(budgetPath(i, "schedule"), schedule, b.ScheduleError().Error()))
			f.Headline = fmt.Sprintf("invalid disruption budget schedule %q blocks all disruption", check.Truncate(schedule, 30))
			f.Reason = "InvalidSchedule"
			f.Key = budgetPath(i, "")
			repair := p.repairScheduleFix(i)
			const unreported = "The API server accepts an invalid schedule, and no NodePool condition reports it."
			repair.Cautions = repair.Cautions.And(scaledown.ImpliedWarning(report.CautionPrecondition, unreported))
			f.Remedies = []check.Remedy{repair}
		case b.NodesError() != nil:
			f = check.NewFinding(report.BudgetInvalid, report.Proven, p.Subject(),
				fmt.Sprintf("NodePool %s allows 0 disruptions for every reason while budgets[%d] is active: nodes value %q is invalid.", p.Object.Name, i, b.Nodes),
				p.Field(budgetPath(i, "nodes"), b.Nodes, b.NodesError().Error()))
			f.Headline = fmt.Sprintf("invalid nodes value %q in disruption budget [%d] blocks all disruption", check.Truncate(b.Nodes, 20), i)
			f.Reason = "InvalidNodes"
			f.Key = budgetPath(i, "")
			f.ShortFix = "fix the number of nodes"
			f.Remedies = []check.Remedy{{Summary: "Set nodes to a percentage or an integer below 2147483648.", Steps: p.editor.openEditor()}}
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}

// scheduleAdvice says how to correct a schedule that was written for another cron dialect.
func scheduleAdvice(schedule string) string {
	fields := strings.Fields(schedule)
	switch {
	case strings.HasPrefix(schedule, "TZ=") || strings.HasPrefix(schedule, "CRON_TZ="):
		return "Remove the time zone and write the hours in UTC. Budget schedules do not support time zones."
	case len(fields) == 5 && strings.Contains(fields[4], "7"):
		return "Write the weekday as 0 to 6: Sunday is 0, and there is no 7."
	case len(fields) == 5 && splitRangeAtSunday(fields[4]) != fields[4]:
		return fmt.Sprintf("Write the weekdays %s as %s: a range cannot wrap past Sunday, the first day of the week.", fields[4], splitRangeAtSunday(fields[4]))
	case len(fields) == 6:
		return "Write five fields: minute, hour, day, month, weekday; there are no seconds."
	}
	return "Write the schedule as five fields (minute 0-59, hour 0-23, day 1-31, month 1-12, weekday 0-6) or as @yearly, @monthly, @weekly, @daily, @hourly."
}
