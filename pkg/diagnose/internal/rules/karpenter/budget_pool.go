package karpenter

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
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
	// WithoutPods: the question is of budgets alone, for which a cluster's pods are not read. A bundle that has them gives the same answer.
	WithoutPods bool

	budgets   *evaluatedBudgets
	clock     viewerClock
	wish      *zonedWish // nil without --block and --allow-only
	editor    poolEditor
	corrector corrector

	week     *week.Week    // see Week
	allFixes *check.Remedy // see fixOfWarnings
}

// Usage counts the pool's nodes for a reason of Karpenter's version.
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

// Field is evidence from the pool's API object.
func (p *Pool) Field(field, value, means string) report.Evidence {
	return report.Evidence{Source: "api:nodepools.karpenter.sh/" + p.Object.Name, Field: field, Value: value, Means: means}
}

// Static: the pool has a fixed number of nodes, in a version that knows of such.
func (p *Pool) Static() bool { return p.Object.IsStatic() && p.Release.Rules.StaticPools }

// OnlyEmpty: nothing but Emptiness consolidates the pool.
func (p *Pool) OnlyEmpty() bool {
	d := p.Object.Disruption()
	return !p.Static() && d.ConsolidateAfter.Set && d.ConsolidationPolicy == karpenter.WhenEmpty
}
