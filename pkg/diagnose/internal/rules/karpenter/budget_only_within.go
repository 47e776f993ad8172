package karpenter

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const week = 7 * 24 * time.Hour

// maxGapBudgets is how many budgets are proposed for the time between windows.
const maxGapBudgets = 6

// onlyWithin adds budgets of 0 outside the windows that allow some nodes. Such windows are rarely meant to leave the rest unlimited.
func (p *Pool) onlyWithin(open []karpenter.Reason) (report.Remedy, bool) {
	groups := map[string][]karpenter.Reason{}
	rests := map[string][]rest{}
	for _, reason := range open {
		list, ok := gapsBetween(p.opening(reason), p.At)
		if !ok {
			continue
		}
		key := fmt.Sprint(list)
		groups[key], rests[key] = append(groups[key], reason), list
	}
	var patch []change.Op
	var closed []karpenter.Reason
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		reasons := groups[key]
		closed = append(closed, reasons...)
		for _, r := range rests[key] {
			patch = append(patch, change.Op{Op: "add", Path: budgetsPath + "/-", Value: restBudget{"0", reasons, r.schedule, strings.TrimSuffix(r.length.String(), "0s")}})
		}
	}
	if len(patch) == 0 || len(patch) > maxGapBudgets {
		return report.Remedy{}, false
	}
	steps, after := p.patchBudgets(patch...)
	if !p.closesTheRest(after, closed) {
		return report.Remedy{}, false
	}
	summary := "To allow disruption only in those windows, add budgets of 0 for the rest of the time."
	if left := slices.DeleteFunc(slices.Clone(open), func(r karpenter.Reason) bool { return slices.Contains(closed, r) }); len(left) > 0 {
		summary += " That sets no limit for " + joinReasons(left) + "."
	}
	return report.Remedy{Summary: summary, Steps: steps,
		Effect: "evaluated over two weeks: " + joinReasons(closed) + " 0 outside of the windows, and as before within"}, true
}

// restBudget is one of a patch, its fields in the order that people write them.
type restBudget struct {
	Nodes    string             `json:"nodes"`
	Reasons  []karpenter.Reason `json:"reasons"`
	Schedule string             `json:"schedule"`
	Duration string             `json:"duration"`
}

// opening are the windows that allow some nodes for a reason.
func (p *Pool) opening(reason karpenter.Reason) []budget.Window {
	var out []budget.Window
	for i := range p.Spec.Budgets {
		if b := &p.Spec.Budgets[i]; b.Schedule != nil && b.AppliesTo(reason) && !isZero(b.Nodes) {
			out = append(out, b.Windows(p.At, p.At.Add(4*week))...)
		}
	}
	slices.SortFunc(out, func(a, b budget.Window) int { return a.From.Compare(b.From) })
	return out
}

// closesTheRest reports whether the new budgets allow the same inside the windows, and 0 outside.
func (p *Pool) closesTheRest(after budget.Pool, reasons []karpenter.Reason) bool {
	for _, reason := range reasons {
		windows := p.opening(reason)
		for _, s := range after.Timeline(reason, manyNodes, p.At, p.At.Add(2*week)) {
			within := slices.ContainsFunc(windows, func(w budget.Window) bool { return !w.From.After(s.From) && w.To.After(s.From) })
			was := p.Spec.Allowed(reason, manyNodes, s.From).Allowed
			want := 0
			if within {
				want = was
			}
			if s.Allowed != want {
				return false
			}
		}
	}
	return true
}

// rest is a time between windows, as a budget has it.
type rest struct {
	schedule string
	length   time.Duration
}

// gapsBetween are the times between windows, if the windows repeat weekly.
func gapsBetween(windows []budget.Window, at time.Time) ([]rest, bool) {
	type gap struct{ from, to time.Time }
	var gaps []gap
	var end time.Time
	for _, w := range windows {
		if !end.IsZero() && w.From.After(end) {
			gaps = append(gaps, gap{end.UTC(), w.From.UTC()})
		}
		end = Later(end, w.To)
	}
	type kind struct {
		minute int
		length time.Duration
	}
	hours := map[kind]map[int][]int{} // the weekdays of each hour
	for _, g := range gaps {
		if g.from.Before(at.Add(week)) || !g.from.Before(at.Add(2*week)) {
			continue // the first may be cut
		}
		if g.from.Second() != 0 || !slices.Contains(gaps, gap{g.from.Add(week), g.to.Add(week)}) {
			return nil, false
		}
		k := kind{g.from.Minute(), g.to.Sub(g.from)}
		if hours[k] == nil {
			hours[k] = map[int][]int{}
		}
		hours[k][g.from.Hour()] = append(hours[k][g.from.Hour()], int(g.from.Weekday()))
	}
	var out []rest
	for k, days := range hours {
		alike := map[string][]int{} // the hours of each set of weekdays
		for hour, list := range days {
			slices.Sort(list)
			alike[cronField(list, 7)] = append(alike[cronField(list, 7)], hour)
		}
		for weekdays, list := range alike {
			slices.Sort(list)
			out = append(out, rest{fmt.Sprintf("%d %s * * %s", k.minute, cronField(list, 24), weekdays), k.length})
		}
	}
	slices.SortFunc(out, func(a, b rest) int { return strings.Compare(a.schedule, b.schedule) })
	return out, len(out) > 0
}

// cronField writes numbers in order, a star for all there are.
func cronField(list []int, all int) string {
	if len(list) == all {
		return "*"
	}
	var out []string
	for i := 0; i < len(list); {
		last := i
		for last+1 < len(list) && list[last+1] == list[last]+1 {
			last++
		}
		text := strconv.Itoa(list[i])
		if last > i+1 {
			text += "-" + strconv.Itoa(list[last])
		} else if last > i {
			text += "," + strconv.Itoa(list[last])
		}
		out = append(out, text)
		i = last + 1
	}
	return strings.Join(out, ",")
}
