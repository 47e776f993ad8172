package karpenter

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// BudgetFacts returns the pool's budgets as a report shows them.
func (p *Pool) BudgetFacts() report.NodePoolBudgets {
	out := report.NodePoolBudgets{NodePool: p.Object.Name, Budgets: []report.Budget{}, Reasons: []report.BudgetReason{}}
	for i := range p.Spec.Budgets {
		out.Budgets = append(out.Budgets, budgetFact(p.budgets, p.clock, i))
	}
	for _, s := range p.budgets.states {
		r := report.BudgetReason{Reason: string(s.Reason), DecidedBy: s.Allowance.DecidedBy}
		if p.NodesKnown() {
			total := s.Usage.Total
			out.Nodes = &total
			r.Used = len(s.Usage.Consumers)
		}
		if p.budgets.isAllowanceKnown(s) {
			r.Allowed = toReportLimit(s.Allowance.Allowed)
		} else {
			r.Value = p.Week().At(s.Reason, p.At).String()
		}
		if p.NodesKnown() || s.Allowance.Allowed == budget.Unlimited {
			r.Remaining = toReportLimit(RemainingOf(s))
		}
		if s.willChange {
			r.Until = metav1.NewTime(s.until)
			if p.NodesKnown() {
				r.NextChange = toReportLimit(s.next.Allowed)
			}
		}
		out.Reasons = append(out.Reasons, r)
	}
	out.Disruptions = disruptionFacts(p.budgets, p.recentDisruptions())
	for _, c := range p.budgets.consumers() {
		out.Consumers = append(out.Consumers, report.BudgetConsumer{Node: c.Node.Name(), Why: consumerReasons(c)})
	}
	return out
}

// budgetFact returns budget i as a report shows it: its spec, whether it is active, what it allows, and when that changes.
func budgetFact(budgets *evaluatedBudgets, clock viewerClock, i int) report.Budget {
	b := &budgets.spec.Budgets[i]
	fact := report.Budget{Index: i, Nodes: b.Nodes}
	if b.Schedule != nil {
		fact.Schedule = *b.Schedule
	}
	if b.Duration != nil {
		fact.Duration = check.FormatDuration(b.Duration.Duration)
	}
	if b.Reasons != nil {
		reasons := []string{}
		for _, r := range b.Reasons {
			reasons = append(reasons, string(r))
		}
		fact.Reasons = &reasons
	}
	active, err := b.Active(budgets.at)
	if err != nil {
		fact.Error = err.Error()
		return fact
	}
	fact.Active = &active
	allowed, err := b.Allowed(budgets.nodeCount(), budgets.at)
	if err != nil {
		fact.Error = err.Error()
		allowed = 0
	}
	if budgets.canEvaluate(i) || !active {
		fact.Allowed = toReportLimit(allowed)
	}
	if b.Schedule == nil {
		return fact
	}
	if next, ok := b.NextChange(budgets.at); ok {
		if active {
			fact.Closes = metav1.NewTime(next)
		} else {
			fact.Opens = metav1.NewTime(next)
		}
	}
	fact.Window = clock.windowText(b)
	return fact
}

// toReportLimit converts a number of allowed disruptions to a report.Limit. budget.Unlimited becomes unlimited, and a negative number
// becomes 0.
func toReportLimit(n int) *report.Limit {
	if n == budget.Unlimited {
		return &report.Limit{Unlimited: true}
	}
	return &report.Limit{Value: uint64(max(0, n))}
}

// Timeline returns what the budgets allow for each reason from now on. It is nil if the nodes are unknown.
func (p *Pool) Timeline(length time.Duration) []report.TimelineSegment {
	if !p.NodesKnown() {
		return nil
	}
	var out []report.TimelineSegment
	for _, s := range p.budgets.states {
		for _, segment := range p.Spec.Timeline(s.Reason, s.Usage.Total, p.At, p.At.Add(length)) {
			out = append(out, report.TimelineSegment{NodePool: p.Object.Name, Reason: string(s.Reason), From: metav1.NewTime(segment.From),
				To: metav1.NewTime(segment.To), Allowed: *toReportLimit(segment.Allowed), DecidedBy: segment.DecidedBy})
		}
	}
	return out
}

func consumerReasons(c disruption.Consumer) []string {
	var why []string
	for _, consumption := range c.Why {
		why = append(why, string(consumption))
	}
	return why
}
