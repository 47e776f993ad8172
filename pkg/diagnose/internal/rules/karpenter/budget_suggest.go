package karpenter

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// suggest is the least edit that keeps the protected hours and lets Empty go
// on: the windows that stop everything name every reason but Empty. It is
// offered only where evaluating the edited budgets over a week shows that
// nothing else changes.
func (p *Pool) suggest() (report.Remedy, bool) {
	windows := p.stopsEmpty()
	if len(windows) == 0 || p.hasInvalid() {
		return report.Remedy{}, false
	}
	var others []karpenter.Reason
	for _, r := range p.Release.Rules.Reasons() {
		if r != karpenter.Empty {
			others = append(others, r)
		}
	}
	slices.Sort(others)
	slices.Reverse(others) // Underutilized first, as it is what windows are made against
	var edits []budgetEdit
	for _, i := range windows {
		edits = append(edits, budgetEdit{index: i, reasons: others})
	}
	steps, after := p.editBudgets(edits)
	total, end := max(1, p.total()), p.At.Add(7*24*time.Hour)
	if !p.NodesKnown() {
		total = manyNodes
	}
	for _, reason := range others {
		if !sameValues(p.Spec.Timeline(reason, total, p.At, end), after.Timeline(reason, total, p.At, end)) {
			return report.Remedy{}, false
		}
	}
	now := "not blocked"
	if p.NodesKnown() {
		now = "allowed " + Amount(after.Allowed(karpenter.Empty, p.total(), p.At).Allowed)
	} else if after.Allowed(karpenter.Empty, total, p.At).Allowed <= 0 {
		now = "allowed 0"
	}
	return report.Remedy{
		Summary: "Exempt empty nodes from the disruption budget, so that they can be removed at any time. It still applies to Underutilized and Drifted.",
		Steps:   steps,
		Effect: fmt.Sprintf("evaluated at every change in a week over %s: Empty is blocked for %s instead of %s and %s at %s; %s as before", p.nodeCount(),
			stoppedText(after, total, p.At), stoppedText(p.Spec, total, p.At), now, check.UTC(p.At), joinReasons(others)),
	}, true
}

func joinReasons(reasons []karpenter.Reason) string {
	var out []string
	for _, r := range reasons {
		out = append(out, string(r))
	}
	return check.Join(out)
}

// sameValues compares what two timelines allow, not what decides it.
func sameValues(a, b []budget.Segment) bool {
	at := func(list []budget.Segment, t time.Time) int {
		i, _ := slices.BinarySearchFunc(list, t, func(s budget.Segment, t time.Time) int {
			switch {
			case !s.To.After(t):
				return -1
			case s.From.After(t):
				return 1
			}
			return 0
		})
		if i == len(list) {
			return -1
		}
		return list[i].Allowed
	}
	for _, s := range slices.Concat(a, b) {
		if at(a, s.From) != at(b, s.From) {
			return false
		}
	}
	return true
}

// zeroRemedies are what helps while a window is open. The window is deliberate, so waiting comes before opening it.
func (p *Pool) zeroRemedies(states []ReasonState) []report.Remedy {
	blocks := func(reason karpenter.Reason) bool {
		return slices.ContainsFunc(states, func(s ReasonState) bool { return s.Reason == reason })
	}
	var exempt []report.Remedy
	if s, ok := p.suggest(); ok && blocks(karpenter.Empty) {
		exempt = []report.Remedy{s}
	}
	consolidates := blocks(karpenter.Underutilized) && !p.WithoutPods && p.PodsErr == nil && !p.OnlyEmpty()
	if exempt != nil && (!consolidates || p.emptyNode() != "") {
		return exempt
	}
	wait := report.Remedy{Summary: "Wait until the disruption budget's window ends."}
	if !consolidates {
		return []report.Remedy{wait, {Summary: "To allow disruptions sooner, lower the duration of that budget.", Steps: p.openEditor(), Alternative: true}}
	}
	ops := scaledown.BudgetOps(p.Object, p.Release.Rules, []karpenter.Reason{karpenter.Underutilized}, scaledown.DefaultBudget, func(b *budget.Budget) bool {
		active, _ := b.Active(p.At)
		return active && isZero(b.Nodes)
	})
	steps, after := p.patchBudgets(ops...)
	return append([]report.Remedy{wait, {Summary: "Allow 10% for Underutilized during the window.", Steps: steps, Effect: p.evaluated(after, p.At), Risk: report.PodsMove,
		Cautions: report.Warn(report.CautionRestart, "Pods are then evicted during the hours that the window protects.")}}, exempt...)
}
