// Package answers answers the questions about scale-down: it runs the rules of both autoscalers, checks their fixes, and shows the
// results of the search in package plan for a node, a pool or the whole cluster.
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
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Cluster answers any number of questions about the nodes that an autoscaler or a person could remove, one after the other.
type Cluster struct {
	*scaledown.Cluster
	karpenter  *karpenter.Cluster
	autoscaler autoscaler.Cluster
	planner    func() *plan.Planner
	// variants are the cluster after the fixes that were checked last, and checked the edits of all that were.
	variants []variant
	checked  map[string]bool
}

// Of returns a Cluster that answers questions about shared. It simulates nothing until it is asked.
func Of(shared *scaledown.Cluster) *Cluster {
	return &Cluster{Cluster: shared, karpenter: karpenter.Of(shared), autoscaler: autoscaler.Cluster{Cluster: shared},
		planner: sync.OnceValue(func() *plan.Planner { return plan.NewPlanner(shared) }), checked: map[string]bool{}}
}

// Codes are those that the rules of scale-down can give.
func Codes() []report.Code {
	return slices.Concat(karpenter.Codes(), autoscaler.Codes(), drain.Codes(), turnover.Codes)
}

// OfNode applies the rules to one node. It finds nothing where the API server's object of it is not known.
func (c *Cluster) OfNode(name string) []check.Finding {
	return c.redirectManagedFixes(c.nodeFindings(name))
}

// nodeFindings runs all scale-down rules on a node, and adds its autoscaler's verdict.
func (c *Cluster) nodeFindings(name string) []check.Finding {
	n := c.NodeNamed(name)
	if n == nil {
		return c.karpenter.Awaited(name)
	}
	found := c.runNodeRules(n)
	if !n.NotKarpenters() {
		return c.karpenter.Conclude(n, found)
	}
	if a := c.autoscaler.NodeOf(n); a != nil {
		return a.Conclude(found)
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

// runNodeRules applies every rule to a node, without a verdict.
func (c *Cluster) runNodeRules(n *scaledown.Node) []check.Finding {
	found := append(c.karpenter.Find(n), c.drainFindings(n)...)
	if a := c.autoscaler.NodeOf(n); a != nil {
		found = append(found, a.Find()...)
	}
	return found
}

func (c *Cluster) drainFindings(n *scaledown.Node) []check.Finding { return drain.Find(c.Cluster, n) }

// OfNodePool applies the rules to one NodePool and its nodes. ok is false where there is no such pool.
func (c *Cluster) OfNodePool(name string) (result scaledown.PoolFindings, ok bool) {
	result, ok = c.karpenter.NodePool(name, c.drainFindings)
	c.redirectManagedFixes(result.Findings)
	return result, ok
}

// OfBudgets applies the rules of disruption budgets to one NodePool. ok is false where there is no such pool.
func (c *Cluster) OfBudgets(name string) (result scaledown.PoolFindings, ok bool) {
	result, ok = c.karpenter.Budgets(name)
	c.redirectManagedFixes(result.Findings)
	return result, ok
}

// OfNodeGroup applies the rules to a node group of the Cluster Autoscaler and its nodes.
// The name is that in its status, or in the label of the nodes. ok is false where there is no such group.
func (c *Cluster) OfNodeGroup(name string) (result scaledown.PoolFindings, ok bool) {
	groups := scaledown.GroupsNamed(c.Cluster, name)
	if len(groups) == 0 {
		return scaledown.PoolFindings{}, false
	}
	result = c.autoscaler.NodeGroup(name, groups, func(n *scaledown.Node) []check.Finding { return c.autoscaler.NodeOf(n).Conclude(c.runNodeRules(n)) })
	c.redirectManagedFixes(result.Findings)
	return result, true
}

// OfGroupBudgets reports what limits the removal of a group's nodes: the Cluster Autoscaler has no budgets.
func (c *Cluster) OfGroupBudgets(name string) (result scaledown.PoolFindings, ok bool) {
	groups := scaledown.GroupsNamed(c.Cluster, name)
	if len(groups) == 0 {
		return scaledown.PoolFindings{}, false
	}
	return scaledown.PoolFindings{Findings: c.autoscaler.Bounds(groups)}, true
}

// Restarts reports whether Karpenter is rebooting the node's instance, so that the node cannot be ready.
func (c *Cluster) Restarts(node string) bool { return c.karpenter.Restarts(node) }

// Removed reports whether the Cluster Autoscaler has removed the node's machine, so that the node cannot be ready.
func (c *Cluster) Removed(node string) bool { return c.autoscaler.Removed(node) }
