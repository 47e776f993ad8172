package karpenter

import (
	"fmt"
	"slices"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NodePool applies the pool rules to one pool, and the node rules to its nodes. A finding that applies to many nodes names a few and counts
// the others. others applies the rules of other packages to a node. ok is false if there is no such pool.
func (c *Cluster) NodePool(name string, others func(*scaledown.Node) []check.Finding) (answer scaledown.PoolFindings, ok bool) {
	pool := c.Karpenter.Pools[name]
	if pool == nil {
		return scaledown.PoolFindings{}, false
	}
	p := c.poolOf(pool)
	p.BudgetsOnly = false
	RecordNodeGaps(c.Cluster)
	capacity := p.capacityFacts()
	findings := slices.Concat(check.Apply(poolRules, p), check.Apply(budgetRules, p), manyNodesLeaving(p))
	nodes := &scaledown.Tally{}
	findings = p.withUnreadDataCaveat(append(findings, p.mergedNodeFindings(others, nodes)...))
	summary, blocking := p.summarize(nodes)
	answer.Findings = c.capConfidence(findings)
	answer.Needs = nodes.Needs()
	answer.PoolResult = scaledown.PoolResult{UID: string(pool.UID), Budgets: []report.NodePoolBudgets{p.BudgetFacts()}, Capacity: capacity, Now: p.AllowedNowFigure(), Summary: summary, Blocking: blocking}
	return answer, true
}

// Settings applies only the rules of a pool's own settings, which look at no single node.
func (c *Cluster) Settings(name string) []check.Finding {
	if pool := c.Karpenter.Pools[name]; pool != nil {
		return check.Apply(poolRules, c.poolOf(pool))
	}
	return nil
}

// BudgetFindings applies only the rules of a pool's disruption budgets, as [Cluster.NodePool] does.
func (c *Cluster) BudgetFindings(name string) []check.Finding {
	pool := c.Karpenter.Pools[name]
	if pool == nil {
		return nil
	}
	p := c.poolOf(pool)
	p.BudgetsOnly = false
	return check.Apply(budgetRules, p)
}

// Activity returns the findings on what is happening to a pool that a forecast does not explain: pods that its limits keep Pending, many
// nodes that leave at once, launches for a taint that is not declared, and announcements. It simulates nothing.
func (c *Cluster) Activity(name string) []check.Finding {
	p := c.poolOf(c.Karpenter.Pools[name])
	return slices.Concat(limitKeepsPodsPending(p), manyNodesLeaving(p), startupTaintUndeclared(p), p.announcements())
}

// withUnreadDataCaveat lowers the confidence of a finding that the budgets are open, if the pool's nodes, NodeClaims or pods were not
// read. It also adds a finding that the blockers are unknown, so that open budgets are not taken to mean that nothing blocks the nodes.
func (p *Pool) withUnreadDataCaveat(findings []check.Finding) []check.Finding {
	var unread []string
	var because []report.Evidence
	for _, list := range []struct {
		name, resource string
		err            error
	}{{"nodes", "nodes", p.NodesErr}, {"NodeClaims", "nodeclaims.karpenter.sh", p.ClaimsErr}, {"pods", "pods", p.PodsErr}} {
		if list.err != nil {
			unread = append(unread, list.name)
			because = append(because, report.Evidence{Source: "api:" + list.resource, Field: "items", Value: "(not read)", Means: check.Truncate(list.err.Error(), 200)})
		}
	}
	open := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code == report.BudgetsOpen })
	if len(unread) == 0 || open < 0 || p.hasNoNodes() {
		return findings
	}
	findings[open].Cap(report.Likely)
	if slices.ContainsFunc(findings, func(f check.Finding) bool { return f.Code == report.ShrinkBlockerUnknown }) {
		return findings
	}
	f := check.NewFinding(report.ShrinkBlockerUnknown, report.Possible, p.Subject(),
		fmt.Sprintf("Whether Karpenter can remove nodes of NodePool %s is not known: the %s could not be read.", p.Object.Name, check.Join(unread)), because...)
	f.Reason = "ObjectsUnread"
	f.Remedies = scaledown.SaveAdvice(p.Cluster.Cluster, true)
	f.Headline = "the budgets allow disruption, but the " + check.Join(unread) + " were not read"
	return append(findings, f)
}

// Budgets applies the budget rules to the named NodePool. ok is false if there is no such pool.
func (c *Cluster) Budgets(name string) (answer scaledown.PoolFindings, ok bool) {
	pool := c.Karpenter.Pools[name]
	if pool == nil {
		return scaledown.PoolFindings{}, false
	}
	p := c.poolOf(pool)
	p.BudgetsOnly = true
	RecordNodeGaps(c.Cluster)
	facts := p.BudgetFacts()
	findings := check.Apply(budgetRules, p)
	expiry := p.poolExpiryFindings(findings)
	facts.Week = p.weekFacts(p.Week(), p.weekNotes(len(expiry) > 0))
	answer.RequestedWeek = p.requestedWeek()
	answer.WeekRemarks = p.weekRemarks()
	answer.Findings = c.capConfidence(p.withFileVerdict(append(findings, expiry...)))
	answer.PoolResult = scaledown.PoolResult{UID: string(pool.UID), Budgets: []report.NodePoolBudgets{facts},
		Timeline: p.Timeline(c.Ahead), Calendar: p.Calendar(c.Ahead), Now: p.AllowedNowFigure(), Recent: p.disruptionsFigure(p.recentDisruptions())}
	return answer, true
}

// poolOf returns the Pool for a NodePool, with its nodes and evaluated budgets, and creates it on first use.
func (c *Cluster) poolOf(pool *karpenter.NodePool) *Pool {
	if p := c.pools[pool.Name]; p != nil {
		return p
	}

	var nodes []*disruption.Node
	for _, n := range c.nodesOf[pool.Name] {
		if name, ok := n.NodePool(); ok && name == pool.Name {
			nodes = append(nodes, n)
		}
	}
	p := &Pool{Cluster: c, Object: pool, At: scaledown.BudgetEvaluationTime(c.Cluster, pool.Name), Members: nodes, Spec: budget.NewPool(pool.Disruption())}
	question := scaledown.BudgetQuestionOf(c.Cluster)
	p.budgets = evaluateBudgets(p)
	p.clock = viewerClock{at: p.At, zone: c.ClockZone(), zoneSpecified: c.Zone != nil, name: c.ZoneName(), offset: scaledown.UTCOffset(c.Cluster)}
	if question.Wish != nil {
		p.requested = &requestedWindows{Wish: question.Wish, clock: p.clock}
	}
	p.editor = poolEditor{pool: pool, spec: p.Spec, rules: c.Release.Rules, fromFile: c.Stated(pool.Name)}
	p.corrector = corrector{at: p.At, onlyEmpty: p.ConsolidatesOnlyEmpty(), fromHelmValues: p.isFromHelmValues(), requested: p.requested, loadZone: question.LoadZone}
	p.limitHold = sync.OnceValue(func() *scaledown.LimitHold { return scaledown.LimitHoldOf(c.Snap, pool, c.At) })
	c.pools[pool.Name] = p
	return p
}

// emptyNode returns an empty node without blockers of its own, which only the budgets can keep, or "".
func (p *Pool) emptyNode() string {
	if p.PodsErr != nil {
		return ""
	}
	for _, node := range p.Members {
		if nodeCase := p.nodeOf(node); node.Node != nil && node.Managed() && !nodeCase.isLeaving() && len(nodeCase.blockers) == 0 && nodeCase.Empty() {
			return node.Name()
		}
	}
	return ""
}
