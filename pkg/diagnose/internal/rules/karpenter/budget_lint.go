package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	budgetRule(budgetNeverFires, report.BudgetNeverFires)
	budgetRule(BudgetOneBarsMultiNode, report.BudgetOneBarsMultiNode)
	budgetRule(budgetLocalTime, report.BudgetLocalTime)
}

// budgetNeverFires reports a schedule that matches no date, which Karpenter treats as always active.
func budgetNeverFires(p *Pool) []check.Finding {
	var out []check.Finding
	for i := range p.Spec.Budgets {
		b := &p.Spec.Budgets[i]
		if !b.NeverFires() {
			continue
		}
		f := check.NewFinding(report.BudgetNeverFires, report.Proven, p.Subject(),
			fmt.Sprintf("Schedule %q in budgets[%d] of NodePool %s matches no date, so Karpenter treats the disruption budget as always active: nodes %q applies at all times.", *b.Schedule, i, p.Object.Name, b.Nodes),
			p.Field(budgetPath(i, "schedule"), *b.Schedule, "matches no date"))
		f.Headline = fmt.Sprintf("schedule %q never matches, so its budget of %s always applies", check.Truncate(*b.Schedule, 30), check.Truncate(b.Nodes, 12))
		f.Key = budgetPath(i, "")
		f.Remedies = []check.Remedy{{Summary: "Use a day that exists in that month.", Steps: p.editor.openEditor()}, check.Instead("If the disruption budget is not needed, remove it.")}
		out = append(out, f)
	}
	return out
}

// allowsNoNodes reports whether a budget's nodes value allows no disruption in a pool of any size. That includes a number that overflows to
// below 0.
func allowsNoNodes(nodes string) bool {
	unscheduled := budget.New(karpenter.Budget{Nodes: nodes})
	const largePool = 1000
	n, err := unscheduled.Allowed(largePool, time.Time{})
	return err == nil && n <= 0
}

// BudgetOneBarsMultiNode reports a pool that allows one disruption at a time, which prevents multi-node consolidation: that needs two
// candidates.
func BudgetOneBarsMultiNode(p *Pool) []check.Finding {
	total := p.currentSize()
	if p.budgets.hasInvalid() || total < 2 {
		return nil
	}
	// The budget does not matter if the pool never consolidates underutilized nodes.
	if p.Object.IsStatic() || p.Object.Disruption().ConsolidationPolicy == karpenter.WhenEmpty || !p.Object.Disruption().ConsolidateAfter.Set {
		return nil
	}
	maxAllowed := 0
	decidedBy := []int(nil)
	at := p.At
	for _, segment := range p.Spec.Timeline(karpenter.Underutilized, total, p.At, p.At.Add(7*24*time.Hour)) {
		if segment.Allowed > maxAllowed {
			maxAllowed = segment.Allowed
			decidedBy = segment.DecidedBy
			at = segment.From
		}
	}
	if maxAllowed != 1 {
		return nil
	}
	f := check.NewFinding(report.BudgetOneBarsMultiNode, report.Proven, p.Subject(),
		fmt.Sprintf("NodePool %s allows at most 1 of %d nodes for Underutilized at any time of the week, which prevents multi-node consolidation: that needs at least two candidates.",
			p.Object.Name, total), p.BudgetEvidence(decidedBy, "allows 1")...)
	if !slices.ContainsFunc(decidedBy, func(i int) bool { return !strings.HasSuffix(p.Spec.Budgets[i].Nodes, "%") }) {
		f.Severity = report.Info // only percentages decide, so the 1 results from the small pool, as with the default budget
	}
	f.Headline = fmt.Sprintf("1 allowed disruption for %d nodes; multi-node consolidation needs 2", total)
	if !p.NodesKnown() { // a saved pool does not show whether any nodes could be merged, so its budgets get no edit
		f.Severity = report.Info
		return []check.Finding{f}
	}
	var effects []string
	for _, value := range []string{"2", "10%", "20%"} {
		b := budget.New(karpenter.Budget{Nodes: value})
		n, _ := b.Allowed(total, p.At)
		effects = append(effects, fmt.Sprintf("%q gives %d", value, n))
	}
	f.Remedies = []check.Remedy{p.allowTwoFix(at, fmt.Sprintf("of %d nodes %s", total, check.Join(effects)))}
	return []check.Finding{f}
}

// budgetLocalTime reports windows that shift in local time with daylight saving, because schedules are in UTC. It applies only if the user
// gave a time zone.
func budgetLocalTime(p *Pool) []check.Finding {
	if p.Zone == nil || scaledown.BudgetQuestionOf(p.Cluster.Cluster).Wish != nil { // requested windows already cover summer and winter time
		return nil
	}
	clockChange, shift := nextClockChange(p.At, p.Zone)
	if clockChange.IsZero() {
		return nil
	}
	var shifting []int
	for _, i := range p.budgets.scheduledBudgets() {
		if w := p.clock.windowText(&p.Spec.Budgets[i]); w != "" {
			shifting = append(shifting, i)
		}
	}
	if len(shifting) == 0 {
		return nil
	}
	f := check.NewFinding(report.BudgetLocalTime, report.Proven, p.Subject(),
		fmt.Sprintf("The budget schedules of NodePool %s are in UTC and shift by %s in %s local time when the clocks change, within a day before %s: %s.", p.Object.Name,
			check.FormatDuration(shift), p.Zone, check.UTC(clockChange), budgetTexts(p.Spec, shifting)),
		p.BudgetEvidence(shifting, "")...)
	f.Headline = fmt.Sprintf("disruption budget windows shift by %s when the clocks change in %s", check.FormatDuration(shift), p.ZoneName())
	f.Remedies = []check.Remedy{{Summary: "To keep local hours all year, write the budgets with --block or --allow-only, which cover both seasons."}}
	return []check.Finding{f}
}

// nextClockChange returns a time within a day after the zone's clocks next change, and by how much they shift. The time is zero if they do
// not change within a year.
func nextClockChange(from time.Time, zone *time.Location) (time.Time, time.Duration) {
	_, offset := from.In(zone).Zone()
	for day := range 366 {
		at := from.Add(time.Duration(day) * 24 * time.Hour)
		if _, newOffset := at.In(zone).Zone(); newOffset != offset {
			return at, (time.Duration(newOffset-offset) * time.Second).Abs()
		}
	}
	return time.Time{}, 0
}
