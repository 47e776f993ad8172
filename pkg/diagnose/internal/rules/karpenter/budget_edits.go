package karpenter

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// budgetEdit gives one field of a budget another value.
type budgetEdit struct {
	index int
	// schedule or reasons: the one that is set is changed.
	schedule string
	reasons  []karpenter.Reason
}

// editBudgets changes fields of budgets. The patch fails where a budget is no longer the one that was read.
func (p *Pool) editBudgets(edits []budgetEdit) (steps change.Steps, after budget.Pool) {
	var ops []change.Op
	for _, e := range edits {
		path := fmt.Sprintf("%s/%d", budgetsPath, e.index)
		guard := scaledown.BudgetGuard(e.index, &p.Spec.Budgets[e.index])
		if e.schedule != "" {
			ops = append(ops, guard, change.Op{Op: "replace", Path: path + "/schedule", Value: e.schedule})
		} else {
			ops = append(ops, guard, change.Op{Op: "add", Path: path + "/reasons", Value: e.reasons})
		}
	}
	return p.patchBudgets(ops...)
}

const budgetsPath = "/spec/disruption/budgets"

// patchBudgets is a JSON patch of the pool, and the budgets that this very patch results in.
// Where it does not apply, the user gets an editor and the budgets are unchanged.
func (p *Pool) patchBudgets(ops ...change.Op) (steps change.Steps, after budget.Pool) {
	steps = change.JSONPatch(change.NodePool(p.Object.Name), ops...)
	after, applies := p.budgetsAfter(steps)
	if !applies {
		return p.openEditor(), p.Spec
	}
	return steps, after
}

func (p *Pool) budgetsAfter(patch change.Steps) (after budget.Pool, applies bool) {
	patched, err := scaledown.Patched(p.Object, patch.Edits()[0])
	return budget.NewPool(patched.Disruption()), err == nil
}

// evaluated is what budgets would allow at a moment; "" where the nodes are not known.
func (p *Pool) evaluated(pool budget.Pool, at time.Time) string {
	if !p.NodesKnown() {
		return ""
	}
	var values []string
	for _, s := range p.States {
		values = append(values, fmt.Sprintf("%s %s", s.Reason, Amount(pool.Allowed(s.Reason, s.Usage.Total, at).Allowed)))
	}
	return fmt.Sprintf("evaluated over %s at %s: %s", check.Plural(p.total(), "node"), check.UTC(at), check.Join(values))
}

// openAlways opens the budgets that are 0 at all times, where that is enough for the reasons that they stop.
func (p *Pool) openAlways(group []ReasonState) report.Remedy {
	var reasons []karpenter.Reason
	for _, s := range group {
		reasons = append(reasons, s.Reason)
	}
	// As in a plan, drift stays blocked unless a node waits for it: the 0 may be there to hold back an image.
	drifted := slices.ContainsFunc(p.Members, func(n *disruption.Node) bool { return n.Managed() && n.NodeClaim.IsTrue(karpenter.ConditionDrifted) })
	if slices.Contains(reasons, karpenter.Underutilized) && !drifted && !p.OnlyEmpty() {
		reasons = []karpenter.Reason{karpenter.Underutilized}
	}
	nodes := max(1, p.counted(group[0].Usage))
	if fix, ok := p.fixes().OpenBudget(p.Object, nodes, nil, reasons...); ok {
		if after, err := scaledown.Patched(p.Object, fix.Steps.Edits()[0]); err == nil {
			if at, allowed := scaledown.Opens(&after, reasons[len(reasons)-1], nodes, p.At); allowed > 0 {
				fix.Effect = p.evaluated(budget.NewPool(after.Disruption()), at) + "; a schedule with a duration, or a list of reasons, keeps the 0 where it is needed"
				return fix.Remedy
			}
		}
	}
	return report.Remedy{Summary: "Give each disruption budget of 0 a higher value, a schedule and duration, or a list of reasons.", Steps: p.openEditor()}
}

// allowTwo raises the budgets that allow one node at a moment to two.
func (p *Pool) allowTwo(at time.Time, others string) report.Remedy {
	if fix, ok := p.fixes().AllowTwo(p.Object, p.total(), at); ok {
		if after, applies := p.budgetsAfter(fix.Steps); applies {
			fix.Effect = p.evaluated(after, at) + "; " + others
			return fix.Remedy
		}
	}
	return report.Remedy{Summary: "Allow at least 2 disruptions for Underutilized.", Steps: p.openEditor(), Effect: others}
}

// repairSchedule corrects an invalid schedule, and every other one too, because a single invalid schedule blocks the whole pool.
func (p *Pool) repairSchedule(i int) report.Remedy {
	schedule := ""
	if s := p.Spec.Budgets[i].Schedule; s != nil {
		schedule = *s
	}
	r := report.Remedy{Summary: scheduleAdvice(schedule), Steps: p.openEditor()}
	if _, ok := repairedSchedule(schedule); !ok {
		return r
	}
	var edits []budgetEdit
	var written []string
	for k := range p.Spec.Budgets {
		b := &p.Spec.Budgets[k]
		if b.Schedule == nil || b.ScheduleError() == nil {
			continue
		}
		if repaired, ok := repairedSchedule(*b.Schedule); ok {
			edits = append(edits, budgetEdit{index: k, schedule: repaired})
			written = append(written, fmt.Sprintf("%q", repaired))
		}
	}
	steps, after := p.editBudgets(edits)
	r.Steps, r.Effect = steps, "the schedule is then "+check.Join(written)
	if text := p.evaluated(after, p.At); text != "" {
		r.Effect += "; " + text
	}
	return r
}

// overSunday splits a range of weekdays that wraps around, such as sat-sun, in two: a cron week begins on Sunday.
func overSunday(days string) string {
	from, to, isRange := strings.Cut(days, "-")
	a, b := weekday(from), weekday(to)
	if wraps := b >= 0 && a > b; !isRange || !wraps {
		return days
	}
	all := func(from, to int) string {
		if from == to {
			return strconv.Itoa(from)
		}
		return fmt.Sprintf("%d-%d", from, to)
	}
	return all(a, 6) + "," + all(0, b)
}

// weekday is the number of a day by its name or number, -1 for none.
func weekday(text string) int {
	if n, err := strconv.Atoi(text); err == nil && n >= 0 && n <= 6 {
		return n
	}
	return slices.IndexFunc([]string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}, func(name string) bool { return strings.EqualFold(name, text) })
}

// repairedSchedule is the schedule that was meant, where only one can have been: a
// Sunday that is written as 7, a weekend that runs backwards, or seconds that are 0.
func repairedSchedule(schedule string) (string, bool) {
	fields := strings.Fields(schedule)
	if len(fields) == 6 && fields[0] == "0" {
		fields = fields[1:]
	}
	if len(fields) != 5 {
		return "", false
	}
	days := strings.Split(fields[4], ",")
	for i, day := range days {
		switch from, isRange := strings.CutSuffix(day, "-7"); {
		case day == "7":
			days[i] = "0"
		case day == "0-7", day == "1-7":
			days[i] = "*"
		case isRange && slices.Contains([]string{"2", "3", "4", "5", "6"}, from):
			days[i] = from + "-6,0"
		default:
			days[i] = overSunday(day)
		}
	}
	fields[4] = strings.Join(days, ",")
	repaired := strings.Join(fields, " ")
	_, err := budget.ParseSchedule(repaired)
	return repaired, err == nil && repaired != schedule
}
