package diagnose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/drain"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/turnover"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// RemovalOptions are the assumptions about Karpenter and the Cluster Autoscaler.
type RemovalOptions = scaledown.Options

// Removal is what [ReadRemoval] knows about the nodes that an autoscaler or a person could remove.
// It answers any number of questions, one after the other.
type Removal struct {
	*scaledown.Cluster
	karpenter  *karpenter.Cluster
	autoscaler autoscaler.Cluster
	// variants are the cluster after the fixes that were checked, over all questions, by their edits.
	variants map[string]*Removal
	advisor  *plan.Advisor
	// poolLeads are the leading findings of NodePools, by name.
	poolLeads map[string]check.Finding
}

// ReadRemoval reads what may remove the nodes of a snapshot, for options that are
// the same but for it.
func ReadRemoval(s *snapshot.Snapshot, o Options) *Removal {
	return removalOf(scaledown.Read(s, moment(s, o), &gap.Log{}, o.Shrink))
}

func removalOf(c *scaledown.Cluster) *Removal {
	r := &Removal{Cluster: c, karpenter: karpenter.Of(c), autoscaler: autoscaler.Cluster{Cluster: c},
		variants: map[string]*Removal{}, poolLeads: map[string]check.Finding{}}
	r.advisor = plan.NewAdvisor(c, r.rulesOf)
	return r
}

// rulesOf applies the rules to the nodes of the cluster, or of a variant that a plan has made.
func (r *Removal) rulesOf(c *scaledown.Cluster) plan.NodeRules {
	if c != r.Cluster {
		r = removalOf(c)
	}
	return plan.NodeRules{Findings: r.ofNode, Unblock: r.unblock}
}

// removal is what was read or is now, with a question's own log of gaps.
func (o Options) removal(s *snapshot.Snapshot, gaps *gap.Log) *Removal {
	r := o.Removal
	if r == nil {
		r = ReadRemoval(s, o)
	}
	r.NoteIn(gaps)
	return r
}

// removalCodes are those that the rules of removal can give.
func removalCodes() []report.Code {
	return slices.Concat(karpenter.Codes(), autoscaler.Codes(), drain.Codes(), turnover.Codes)
}

// ofNode applies the rules to one node. It finds nothing where the API server's object of it is not known.
func (r *Removal) ofNode(name string) []check.Finding { return r.toWriters(r.node(name)) }

func (r *Removal) node(name string) []check.Finding {
	n := r.NodeNamed(name)
	if n == nil {
		return r.karpenter.Awaited(name)
	}
	found := r.find(n)
	if !n.NotKarpenters() {
		return r.karpenter.Conclude(n, found)
	}
	if a := r.autoscaler.NodeOf(n); a != nil {
		return a.Conclude(found)
	}
	return found
}

// toWriters withholds, in place, the commands that Helm, GitOps or an operator would undo.
func (r *Removal) toWriters(findings []check.Finding) []check.Finding {
	for i := range findings {
		f := &findings[i]
		f.Remedies = scaledown.WithoutAddonEdits(r.Cluster, f.Remedies) // a copy: findings can share them
		for j, remedy := range f.Remedies {
			f.Remedies[j] = scaledown.ToWriter(r.Cluster, remedy)
		}
	}
	check.ListAlternatives(findings)
	return findings
}

// find applies every rule to a node, without a verdict.
func (r *Removal) find(n *scaledown.Node) []check.Finding {
	found := append(r.karpenter.Find(n), r.drain(n)...)
	if a := r.autoscaler.NodeOf(n); a != nil {
		found = append(found, a.Find()...)
	}
	return found
}

func (r *Removal) drain(n *scaledown.Node) []check.Finding { return drain.Find(r.Cluster, n) }

// ofNodePool applies the rules to one NodePool and its nodes. ok is false where there is no such pool.
func (r *Removal) ofNodePool(name string) (result scaledown.PoolFindings, ok bool) {
	result, ok = r.karpenter.NodePool(name, r.drain)
	r.toWriters(result.Findings)
	return result, ok
}

// ofBudgets applies the rules of disruption budgets to one NodePool. ok is false where there is no such pool.
func (r *Removal) ofBudgets(name string) (result scaledown.PoolFindings, ok bool) {
	result, ok = r.karpenter.Budgets(name)
	r.toWriters(result.Findings)
	return result, ok
}

// ofNodeGroup applies the rules to a node group of the Cluster Autoscaler and its nodes.
// The name is that in its status, or in the label of the nodes. ok is false where there is no such group.
func (r *Removal) ofNodeGroup(name string) (result scaledown.PoolFindings, ok bool) {
	groups := scaledown.GroupsNamed(r.Cluster, name)
	if len(groups) == 0 {
		return scaledown.PoolFindings{}, false
	}
	result = r.autoscaler.NodeGroup(name, groups, func(n *scaledown.Node) []check.Finding { return r.autoscaler.NodeOf(n).Conclude(r.find(n)) })
	r.toWriters(result.Findings)
	return result, true
}

// ofGroupBudgets reports what limits the removal of a group's nodes: the Cluster Autoscaler has no budgets.
func (r *Removal) ofGroupBudgets(name string) (result scaledown.PoolFindings, ok bool) {
	groups := scaledown.GroupsNamed(r.Cluster, name)
	if len(groups) == 0 {
		return scaledown.PoolFindings{}, false
	}
	return scaledown.PoolFindings{Findings: r.autoscaler.Bounds(groups)}, true
}

// Restarts reports whether Karpenter is rebooting the node's instance, so that the node cannot be ready.
func (r *Removal) Restarts(node string) bool { return r.karpenter.Restarts(node) }

// Removed reports whether the Cluster Autoscaler has removed the node's machine, so that the node cannot be ready.
func (r *Removal) Removed(node string) bool { return r.autoscaler.Removed(node) }

// turnoverOf applies the rule of turnover to the pool of a node.
func (r *Removal) turnoverOf(node string) func([]check.Finding) []check.Finding {
	return turnover.Combine(r.Cluster, r.poolOf(node))
}

// poolOf is the name of a node's NodePool or node group in a plan, or "".
func (r *Removal) poolOf(node string) string {
	n := r.NodeNamed(node)
	if n == nil {
		return ""
	}
	if r.Managed(node) {
		pool, _ := n.State.NodePool()
		return pool
	}
	a := n.Autoscaled()
	if a == nil || a.Belongs == report.Possible {
		return ""
	}
	if g := scaledown.GroupsOf(r.Cluster).Of(a.Group); g != nil {
		return g.Name
	}
	return scaledown.Unmatched
}
