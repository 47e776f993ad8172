// Package answers answers the questions about scale-down: it runs the rules of both autoscalers, checks their fixes, and shows the
// results of the search in package plan for a node, a pool or the whole cluster.
//
// It simulates nothing itself. For a node, it asks the planner to try the fix of the leading finding, and to search if that is not enough.
// For a pool, it starts with the search. motion.go joins the nodes that left a pool with the forecast, and rules/turnover names the setting
// that controls a replacement.
package answers

import (
	"slices"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/drain"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/turnover"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Cluster answers questions about the nodes that an autoscaler or a person could remove. It is not safe for concurrent use.
type Cluster struct {
	*scaledown.Cluster
	karpenter  *karpenter.Cluster
	autoscaler autoscaler.Cluster
	turnover   turnover.Cluster
	planner    func() *plan.Planner
	afterTrial map[*plan.Trial]*Cluster
	// laterSettlement is the forecast once the next budget windows and timers have ended.
	laterSettlement func() *placement.Settlement
	// forecasts caches the steps of the forecast, by whether they include those that wait for a time.
	forecasts map[bool][]report.ForecastStep
}

// NewCluster returns a Cluster that answers scale-down questions about shared. It simulates nothing until it is asked.
func NewCluster(shared *scaledown.Cluster) *Cluster {
	shared.CorrectWindows = karpenter.CorrectWindows
	c := &Cluster{Cluster: shared, karpenter: karpenter.Of(shared), autoscaler: autoscaler.Cluster{Cluster: shared},
		planner: sync.OnceValue(func() *plan.Planner { return plan.NewPlanner(shared) }), afterTrial: map[*plan.Trial]*Cluster{},
		forecasts: map[bool][]report.ForecastStep{}}
	c.turnover = turnover.Cluster{Cluster: shared, BudgetCorrection: c.karpenter.BudgetCorrection}
	c.laterSettlement = sync.OnceValue(func() *placement.Settlement { return c.planner().LaterSettlement() })
	return c
}

// Codes returns the finding codes that the scale-down rules can produce.
func Codes() []report.Code {
	return slices.Concat(karpenter.Codes(), autoscaler.Codes(), drain.Codes(), turnover.Codes)
}

// DiagnoseNode runs the scale-down rules on the named node and returns their findings, with fixes redirected to Helm, GitOps or an operator
// where needed. It returns nil if the Node object is not known.
func (c *Cluster) DiagnoseNode(name string) []check.Finding {
	return c.redirectManagedFixes(c.nodeFindings(name))
}

// nodeFindings runs all scale-down rules on a node, and adds its autoscaler's verdict.
func (c *Cluster) nodeFindings(name string) []check.Finding {
	n := c.NodeNamed(name)
	if n == nil {
		return c.karpenter.FindingsWithoutProviderID(name)
	}
	found := c.runNodeRules(n)
	if mayBeKarpenters := !n.NotKarpenters(); mayBeKarpenters {
		return c.karpenter.Conclude(n, found)
	}
	if node := c.autoscaler.NodeOf(n); node != nil {
		return c.autoscaler.DropUselessThresholdFixes(node.Conclude(found))
	}
	return found
}

// redirectManagedFixes replaces, in place, the commands that Helm, GitOps or an operator would revert with edits of their source, and drops
// the edits of provider add-ons.
func (c *Cluster) redirectManagedFixes(findings []check.Finding) []check.Finding {
	for i := range findings {
		f := &findings[i]
		f.Remedies = scaledown.WithoutAddonEdits(c.Cluster, f.Remedies) // a copy: findings can share them
		for j, remedy := range f.Remedies {
			f.Remedies[j] = scaledown.RedirectToSource(c.Cluster, remedy)
		}
	}
	return findings
}

// runNodeRules runs the Karpenter, drain and Cluster Autoscaler rules on a node, without the final verdict on its removal.
func (c *Cluster) runNodeRules(n *scaledown.Node) []check.Finding {
	found := append(c.karpenter.Find(n), c.drainFindings(n)...)
	if node := c.autoscaler.NodeOf(n); node != nil {
		found = append(found, node.Find()...)
	}
	return found
}

func (c *Cluster) drainFindings(n *scaledown.Node) []check.Finding { return drain.Find(c.Cluster, n) }

// DiagnoseNodePool runs the scale-down rules on a NodePool and its nodes. ok is false if there is no such pool.
func (c *Cluster) DiagnoseNodePool(name string) (result scaledown.PoolFindings, ok bool) {
	result, ok = c.karpenter.NodePool(name, c.drainFindings)
	c.redirectManagedFixes(result.Findings)
	return result, ok
}

// DiagnoseBudgets runs the disruption budget rules on a NodePool. ok is false if there is no such pool.
func (c *Cluster) DiagnoseBudgets(name string) (result scaledown.PoolFindings, ok bool) {
	result, ok = c.karpenter.Budgets(name)
	c.redirectManagedFixes(result.Findings)
	return result, ok
}

// DiagnoseNodeGroup runs the scale-down rules on a Cluster Autoscaler node group and its nodes. name is the group's name in the
// autoscaler's status, or in its nodes' pool label. ok is false if there is no such group.
func (c *Cluster) DiagnoseNodeGroup(name string) (result scaledown.PoolFindings, ok bool) {
	groups := scaledown.GroupsNamed(c.Cluster, name)
	if len(groups) == 0 {
		return scaledown.PoolFindings{}, false
	}
	result = c.autoscaler.NodeGroup(name, groups, func(n *scaledown.Node) []check.Finding { return c.autoscaler.NodeOf(n).Conclude(c.runNodeRules(n)) })
	c.redirectManagedFixes(result.Findings)
	return result, true
}

// DiagnoseGroupLimits returns findings on what limits node removal in a node group. It stands in for DiagnoseBudgets, because Cluster
// Autoscaler has no disruption budgets. ok is false if there is no such group.
func (c *Cluster) DiagnoseGroupLimits(name string) (result scaledown.PoolFindings, ok bool) {
	groups := scaledown.GroupsNamed(c.Cluster, name)
	if len(groups) == 0 {
		return scaledown.PoolFindings{}, false
	}
	return scaledown.PoolFindings{Findings: c.autoscaler.GroupLevelFindings(groups)}, true
}

// IsRebooting reports whether Karpenter is rebooting the node's instance, so that the node cannot be ready.
func (c *Cluster) IsRebooting(node string) bool { return c.karpenter.IsRebooting(node) }

// IsMachineRemoved reports whether the Cluster Autoscaler has removed the node's machine, so that the node cannot be ready.
func (c *Cluster) IsMachineRemoved(node string) bool { return c.autoscaler.IsMachineRemoved(node) }
