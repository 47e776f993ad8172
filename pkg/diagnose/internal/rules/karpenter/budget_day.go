package karpenter

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/floor"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

const (
	dayCell  = 30 * time.Minute
	dayCells = 48
)

// dayTimelineFigures returns two figures for the next 24 hours: the hours, and the half hours in which a reason allows disruptions. It is
// empty if the allowance does not change, or if the nodes are unknown.
func (p *Pool) dayTimelineFigures(s ReasonState) []report.Figure {
	from := p.At.In(p.ClockZone())
	// Start at the full hour in the viewer's time zone.
	from = from.Add(-time.Duration(from.Minute())*time.Minute - time.Duration(from.Second())*time.Second - time.Duration(from.Nanosecond()))
	segments := p.Spec.Timeline(s.Reason, p.budgets.nodeCountFor(s.Usage), from, from.Add(dayCells*dayCell))
	if !p.NodesKnown() || len(segments) < 2 {
		return nil
	}
	var hours, marks strings.Builder
	seen := map[int]bool{}
	for i := range dayCells {
		at := from.Add(time.Duration(i) * dayCell)
		if i%12 == 0 { // label every sixth hour: two digits and ten spaces span its 12 cells
			hours.WriteString(at.Format("15") + strings.Repeat(" ", 10))
		}
		least := budget.Unlimited
		for _, segment := range segments {
			if segment.From.Before(at.Add(dayCell)) && segment.To.After(at) {
				least = min(least, max(0, segment.Allowed))
			}
		}
		seen[least] = true
		marks.WriteString(dayMark(least))
	}
	// The marks only distinguish blocked from allowed, so the day must have both.
	if len(seen) < 2 || !seen[0] {
		return nil
	}
	zone := p.ZoneName()
	axis := report.Figure{Name: zone, Label: screen.Detail, Prefix: zone, Marks: strings.TrimRight(hours.String(), " ")}
	if zone == "UTC" {
		axis.Label = screen.When
	}
	return []report.Figure{axis, {Name: "allowed", Label: screen.Budget, Marks: marks.String(), Text: dayLegend(seen)}}
}

// dayMark returns the character for one cell of the day's timeline: "#" if a disruption is allowed, otherwise ".".
func dayMark(allowed int) string {
	if allowed == 0 {
		return "."
	}
	return "#"
}

// dayLegend returns the legend of the day's timeline, with the range of allowed disruptions in the "#" cells. seen holds the allowances of
// all cells, and must contain 0 and at least one other value.
func dayLegend(seen map[int]bool) string {
	values := slices.Sorted(maps.Keys(seen))
	least := values[1]
	most := values[len(values)-1]
	amount := check.Plural(most, "node")
	switch {
	case least == budget.Unlimited:
		amount = "allowed"
	case most == budget.Unlimited:
		amount = fmt.Sprintf("%d or more nodes", least)
	case least < most:
		amount = fmt.Sprintf("%d to %d nodes", least, most)
	}
	return "# " + amount + ", . none"
}

// neededNodesNote says how many of the pool's nodes its pods need at least. It is empty if they need all of them, or if data is missing.
func (p *Pool) neededNodesNote() []report.Figure {
	podsKnown := !p.BudgetsOnly && p.PodsErr == nil
	if !podsKnown || !p.NodesKnown() || p.pendingPods > 0 {
		return nil
	}
	pool := floor.Of(p.Members)
	needed := 0
	for _, f := range pool.Floors() {
		needed = max(needed, f.Nodes)
	}
	nodes := len(pool.Nodes)
	if needed == 0 || needed >= nodes || nodes != p.budgets.nodeCount() {
		return nil
	}
	return []report.Figure{report.FigureNote.Row(fmt.Sprintf("Pod requests need at least %d of the %d nodes.", needed, nodes))}
}

// withNeededNodesNote adds a note on how many nodes the pool needs to the first finding, if that has room for another figure.
func (p *Pool) withNeededNodesNote(findings []check.Finding) []check.Finding {
	const mostFigures = 4
	if len(findings) > 0 && len(findings[0].Figures) < mostFigures {
		findings[0].Figures = append(findings[0].Figures, p.neededNodesNote()...)
	}
	return findings
}

// zeroBudgetFigure returns the row that says which budget allows 0 disruptions, when, and for which reasons. If the budget blocks every
// reason, the row also names an empty node that is not removed.
func (p *Pool) zeroBudgetFigure(group []ReasonState) report.Figure {
	i := group[0].Allowance.DecidedBy[0]
	b := &p.Spec.Budgets[i]
	text := fmt.Sprintf("spec.disruption.budgets[%d] allows %s nodes", i, strings.Replace(b.Nodes, "%", "% of", 1))
	if _, err := strconv.ParseInt(b.Nodes, 10, 32); errors.Is(err, strconv.ErrRange) {
		text = fmt.Sprintf("%s overflows Karpenter's 32-bit count, so spec.disruption.budgets[%d] allows 0 nodes", b.Nodes, i)
	}
	text += zeroBudgetTimesText(p, i, group[0])
	if b.OmitsReasons() && len(group) < len(p.Week().ImpliedReasons()) {
		text += "; it lists no reasons, so it covers " + joinStateReasons(group)
	} else if b.OmitsReasons() {
		text += " for " + p.impliedReasonsText()
		if name := p.emptyNode(); name != "" && !p.BudgetsOnly {
			text += ", so even empty node " + name + " is not removed"
		}
	}
	return report.FigureCause.Row(text)
}

// zeroBudgetTimesText says when budget i applies, with a leading space. state is that of a reason that the budget blocks now.
func zeroBudgetTimesText(p *Pool, i int, state ReasonState) string {
	b := &p.Spec.Budgets[i]
	text := ""
	if w, ok := b.Current(p.At); ok && shorterThanDay(w) {
		text += fmt.Sprintf(" from %s to %s", w.From.In(p.ClockZone()).Format("15:04"), w.To.In(p.ClockZone()).Format("15:04"))
		if !state.willChange {
			text += ", and " + otherZeroWindowsText(p, i, state.Reason) + " the rest"
		} else if state.until.After(w.To) {
			text += ", and other windows follow it"
		}
	}
	w, open := b.Current(p.At)
	entry := &p.Week().Entries[i]
	if b.Schedule == nil {
		text += " at all times"
	} else if open && !shorterThanDay(w) {
		switch {
		case entry.Times == week.Always:
			text += " in a window that never closes"
		case entry.Dated:
			text += " until " + p.Clock(w.To)
		default:
			text += " " + p.clock.timesText(entry.Times)
		}
	}
	return text
}

// zeroHeadline says which reasons the budgets block, and until when.
func (p *Pool) zeroHeadline(group []ReasonState, until string) string {
	blocked := "all disruption"
	if len(group) < len(p.budgets.states) {
		blocked = joinStateReasons(group)
	}
	nodes := ""
	if p.NodesKnown() && p.budgets.nodeCount() > 0 {
		nodes = " (" + nodeCountText(p.budgets) + ")"
	}
	text := "a disruption budget blocks " + blocked + until + nodes
	if until == "" {
		text = "a disruption budget always blocks " + blocked + nodes
	}
	if p.hasNoNodes() {
		return noNodesPrefix + text
	}
	return text
}

func shorterThanDay(w budget.Window) bool {
	return !w.From.IsZero() && !w.To.IsZero() && w.To.Sub(w.From) < 24*time.Hour
}

// otherZeroWindowsText names the budgets of 0 for a reason other than budget i, as in "budgets[2] covers".
func otherZeroWindowsText(p *Pool, i int, reason karpenter.Reason) string {
	var names []string
	for _, k := range zeroBudgetsFor(p, reason) {
		if k != i {
			names = append(names, fmt.Sprintf("budgets[%d]", k))
		}
	}
	if len(names) == 0 {
		return "its further windows cover"
	}
	return check.JoinFirstFew(names) + check.Verb(len(names), " covers", " cover")
}

// zeroBudgetsFor returns the indexes of the budgets that allow 0 nodes for a reason while they are active.
func zeroBudgetsFor(p *Pool, reason karpenter.Reason) (indexes []int) {
	for i, entry := range p.Week().Entries {
		if entry.Value == week.Zero && entry.AppliesTo(reason) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
