// Package karpenter holds the rules that explain why Karpenter keeps or removes a node, and what the disruption
// budgets of a NodePool allow. It compares what pkg/disruption computes with what the snapshot holds.
//
// Start at Cluster, then rules.go, which lists every rule by subject.
package karpenter

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Cluster is a cluster as Karpenter sees it. It answers any number of questions, one after the other.
type Cluster struct {
	*scaledown.Cluster

	nodesOf             map[string][]*disruption.Node // by the NodePool that one of their objects names
	pdbsOf              map[types.NamespacedName]int  // indexes of PDBs
	pools               map[string]*Pool              // by name, as they are asked for
	poolTotals          map[string]disruption.Totals  // nil until first use
	nominees            map[string][]corev1.Event
	nodeCases           map[*disruption.Node]*nodeCase
	pendingPods         int                // pods that need a node and have none yet
	plannerWithoutEmpty *placement.Planner // leaves out the empty nodes that will be removed; nil until first use
	candidates          *[]*nodeCase       // for consolidation; nil until first use
	podEventCache       *podEventIndex     // nil until first use
}

// Of indexes a cluster for Karpenter's rules.
func Of(shared *scaledown.Cluster) *Cluster {
	c := &Cluster{Cluster: shared, pools: map[string]*Pool{}}
	c.index()
	return c
}

// fixer returns the builder of fixes for blockers.
func (c *Cluster) fixer() *scaledown.Fixer { return scaledown.FixerOf(c.Cluster) }

// fixesFor returns the fixes that the table of blockers has for a check of the pool.
func (p *Pool) fixesFor(failed disruption.Check) []check.Remedy {
	return p.fixer().Remedies(scaledown.Block{Check: scaledown.Check(failed), Pool: p.Object})
}

// block returns the Block that records that the node fails a check. pods are the pods that cause the failure, if any.
func (n *nodeCase) block(failed scaledown.Check, pods ...*corev1.Pod) scaledown.Block {
	b := scaledown.Block{Check: failed, Node: n.State, Pods: pods}
	if n.pool != nil && b.Blocker().Code.Has(report.PoolWide|report.ConsolidationOnly|report.Need) {
		b.Pool = n.pool.Object
	}
	return b
}

// fixesFor returns the fixes that the table of blockers has for a check of the node.
func fixesFor[C ~string](n *nodeCase, failed C, pods ...*corev1.Pod) []check.Remedy {
	return n.fixer().Remedies(n.block(scaledown.Check(failed), pods...))
}

// index builds the lookup tables that the rules use.
func (c *Cluster) index() {
	c.nodesOf = map[string][]*disruption.Node{}
	for _, n := range c.Karpenter.Nodes {
		var names []string
		if n.Node != nil {
			names = append(names, n.Node.Labels[karpenter.NodePoolLabel])
		}
		if n.NodeClaim != nil {
			names = append(names, n.NodeClaim.Labels[karpenter.NodePoolLabel])
		}
		for _, name := range slices.Compact(names) {
			c.nodesOf[name] = append(c.nodesOf[name], n)
		}
	}
	c.pdbsOf = make(map[types.NamespacedName]int, len(c.PDBs))
	for i := range c.PDBs {
		key := types.NamespacedName{Namespace: c.PDBs[i].Namespace, Name: c.PDBs[i].Name}
		if _, exists := c.pdbsOf[key]; !exists {
			c.pdbsOf[key] = i
		}
	}
	c.pendingPods = pending(c.Pods)
}
