package karpenter

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Pool is one NodePool with its nodes and its budgets.
type Pool struct {
	*Cluster
	Object *karpenter.NodePool
	// At is when its budgets are evaluated, see [scaledown.BudgetEvaluationTime].
	At      time.Time
	Members []*disruption.Node // by name
	Spec    budget.Pool
	// BudgetsOnly is set if the question is only about budgets, for which pods are not read. A bundle that has pods gives the same answer.
	BudgetsOnly bool

	budgets   *evaluatedBudgets
	clock     viewerClock
	requested *requestedWindows // nil without --block and --allow-only
	editor    poolEditor
	corrector corrector

	week     *week.Week    // see Week
	allFixes *check.Remedy // see sharedWarningFix
	guesses  []guessedFix  // see correctedFix

	afterRollout *bool // see rolloutResetTimers

	// limitHold returns the pods that the limits keep Pending, or nil. Every node of the pool asks for them.
	limitHold func() *scaledown.LimitHold
}

// Usage returns the pool's node count and the nodes that count against its budgets for a reason.
func (p *Pool) Usage(reason karpenter.Reason) disruption.Usage {
	for _, s := range p.budgets.states {
		if s.Reason == reason {
			return s.Usage
		}
	}
	return disruption.UsageOf(p.Object.Name, reason, p.Members, p.Release.Rules)
}

func (p *Pool) Subject() report.Subject {
	return report.Subject{Kind: "NodePool", Name: p.Object.Name}
}

// Field quotes a field of the NodePool.
func (p *Pool) Field(field, value, means string) report.Evidence {
	return report.Evidence{Source: "api:nodepools.karpenter.sh/" + p.Object.Name, Field: field, Value: value, Means: means}
}

// IsStatic reports whether the pool has a fixed number of nodes, in a Karpenter version that supports that.
func (p *Pool) IsStatic() bool { return p.Object.IsStatic() && p.Release.Rules.StaticPools }

// ConsolidatesOnlyEmpty reports whether only empty nodes of the pool are consolidated.
func (p *Pool) ConsolidatesOnlyEmpty() bool {
	d := p.Object.Disruption()
	return !p.IsStatic() && d.ConsolidateAfter.Set && d.ConsolidationPolicy == karpenter.WhenEmpty
}
