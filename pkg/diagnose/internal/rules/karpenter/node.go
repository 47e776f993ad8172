package karpenter

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nodeCase is one node with the data that Karpenter's rules need.
type nodeCase struct {
	*Cluster
	*scaledown.Node
	// pool is the NodePool that the node belongs to; nil where it names none,
	// or one that is not known.
	pool *Pool
	// blockers are all that keep it from being a candidate of any method, as far
	// as pods and their budgets are known.
	blockers []disruption.Blocker

	events nodeEvents

	// The rest is computed when it is first asked for.
	cachedVerdict       *verdict
	cachedNeed          **need
	verdictWithoutEmpty *placement.Verdict // see simulateWithoutEmptyNodes
}

// Find applies the rules to one node.
func (c *Cluster) Find(n *scaledown.Node) []check.Finding {
	node := c.nodeOf(n.State)
	node.recordGaps()
	return node.markTransient(check.Apply(nodeRules, node))
}

// Conclude adds the verdict to the findings of all rules for a node that Karpenter manages, or appears to manage.
func (c *Cluster) Conclude(n *scaledown.Node, found []check.Finding) []check.Finding {
	return c.capConfidence(c.nodeOf(n.State).withVerdict(found))
}

// withVerdict returns the findings with the node's verdict added. It downgrades or drops the blockers that do not matter because the node
// will be replaced for drift or consolidated anyway.
func (n *nodeCase) withVerdict(found []check.Finding) []check.Finding {
	if n.willBeReplacedForDrift() {
		for i := range found {
			if c := found[i].Code; c == report.ConsolidationNever || c == report.PolicyWhenEmpty {
				found[i].Severity = report.Info
			}
		}
	}
	if n.verdict().replacedByDrift || n.awaitsItsTurn() {
		adjustFindingsForDrift(n.State.NodeClaim, n.blockers, found)
	}
	if n.willBeConsolidated() {
		found = slices.DeleteFunc(found, func(f check.Finding) bool { return slices.Contains(budgetCodes, f.Code) })
	}
	found = append(found, n.verdictFindings()...)
	for i := range found {
		switch found[i].Code {
		case report.NodePoolLimitReached:
			found[i].Role = report.RoleContext // if the limit keeps the node, the finding pods-fit-nowhere reports that
		case report.ExpiryIgnoresBudget:
			n.promoteExpiry(&found[i], found)
		}
	}
	return found
}

// adjustFindingsForDrift downgrades the findings that only block consolidation to notes, for a node that is replaced for drift. It also
// notes how long protected pods can delay the drain.
func adjustFindingsForDrift(claim *karpenter.NodeClaim, blockers []disruption.Blocker, found []check.Finding) {
	for i := range found {
		f := &found[i]
		if scaledown.BlocksRemoval(*f) && f.Code.Has(report.Liftable|report.Need) {
			f.Severity = report.Info
			f.Intended = false
			f.Role = report.RoleContext
		}
		if f.Code == report.DriftQueued { // it comes before the reasons for which consolidation would keep the node
			f.Explains = neededCodes
		}
		if grace := claim.Spec.TerminationGracePeriod; f.Code == report.DriftQueued && grace != nil && slices.ContainsFunc(blockers, disruption.Blocker.OfPod) {
			f.Figures = append(f.Figures, report.FigureNote.Row(fmt.Sprintf("Protected pods delay its drain by up to %s (terminationGracePeriod), and are then deleted.", check.FormatDuration(grace.Duration))))
		}
	}
}

// FindingsWithoutProviderID returns the findings for a Karpenter node that is missing from Karpenter's state: without a providerID, nothing
// ties it to its NodeClaim.
func (c *Cluster) FindingsWithoutProviderID(name string) []check.Finding {
	nodes, err := c.Snap.Nodes()
	if err != nil {
		return nil
	}
	for i := range nodes {
		if nodes[i].Name == name && nodes[i].Labels[karpenter.NodePoolLabel] != "" {
			node := &nodeCase{Cluster: c, Node: c.NodeOf(&disruption.Node{Node: &nodes[i]})}
			node.events = eventsOf(c.Cluster, node.Node)
			return c.capConfidence(node.verdictFindings())
		}
	}
	return nil
}

// nodeOf returns the nodeCase of a node, and creates it on first use.
func (c *Cluster) nodeOf(n *disruption.Node) *nodeCase {
	if c.nodeCases[n] == nil {
		if c.nodeCases == nil {
			c.nodeCases = map[*disruption.Node]*nodeCase{}
		}
		c.nodeCases[n] = c.newNodeCase(n)
	}
	return c.nodeCases[n]
}

// newNodeCase builds the nodeCase of a node, with its blockers, events and NodePool.
func (c *Cluster) newNodeCase(n *disruption.Node) *nodeCase {
	node := &nodeCase{Cluster: c, Node: c.NodeOf(n), blockers: c.Karpenter.Blockers(n, c.At)}
	node.events = eventsOf(c.Cluster, node.Node)
	if scaledown.HasUnreadClaim(c.Cluster, n) {
		node.blockers = c.blockersWithoutClaim(n)
	}
	node.blockers = append(node.blockers, c.pdbsHiddenByAnnotations(n, node.blockers)...)
	if n.Managed() && n.NodeClaim.DeletionTimestamp != nil {
		// Pods no longer block the selection of a node that is being deleted. The drain findings report their effect instead.
		node.blockers = slices.DeleteFunc(node.blockers, disruption.Blocker.OfPod)
	}
	if name, ok := n.NodePool(); ok {
		if pool := c.Karpenter.Pools[name]; pool != nil {
			node.pool = c.poolOf(pool)
		}
	}
	return node
}

// blockersWithoutClaim returns the annotations and PodDisruptionBudgets that block a node's consolidation, whatever its NodeClaim says.
func (c *Cluster) blockersWithoutClaim(n *disruption.Node) (blockers []disruption.Blocker) {
	if n.Deleting() {
		return nil
	}
	if n.Annotations()[karpenter.DoNotDisruptAnnotation] == "true" {
		blockers = append(blockers, disruption.Blocker{Check: disruption.CheckNodeDoNotDisrupt, Text: karpenter.NodeDoNotDisrupt})
	}
	return append(blockers, c.Karpenter.PodBlockers(n, c.At)...)
}

// pdbsHiddenByAnnotations returns the PodDisruptionBudget blockers that Karpenter would report only after do-not-disrupt is removed from
// their pods.
func (c *Cluster) pdbsHiddenByAnnotations(n *disruption.Node, blockers []disruption.Blocker) (hidden []disruption.Blocker) {
	for _, b := range blockers {
		if b.Check != disruption.CheckPodDoNotDisrupt {
			continue
		}
		pod := c.NodeOf(n).PodNamed(b.Pod.Namespace, b.Pod.Name)
		if pod == nil {
			continue
		}
		for _, pdbBlocker := range c.fixer().BehindAnnotation(pod) {
			if !slices.ContainsFunc(blockers, func(known disruption.Blocker) bool {
				return known.Check == pdbBlocker.Check && known.Pod == pdbBlocker.Pod
			}) {
				pdbBlocker.Forgiven = b.Forgiven
				hidden = append(hidden, pdbBlocker)
			}
		}
	}
	return hidden
}

// isLeaving reports whether the node is being deleted or was chosen for disruption, so that its blockers no longer matter.
func (n *nodeCase) isLeaving() bool { return n.State.MarkedForDeletion() }

// blockersOf returns the node's blockers from one check.
func (n *nodeCase) blockersOf(check disruption.Check) []disruption.Blocker {
	var out []disruption.Blocker
	for _, b := range n.blockers {
		if b.Check == check {
			out = append(out, b)
		}
	}
	return out
}

// recordGaps records the data that Karpenter uses and that could not be read.
func (n *nodeCase) recordGaps() {
	if !n.State.Managed() {
		if !n.NotKarpenters() {
			n.Gaps.AddError("cluster/nodeclaims.karpenter.sh.json", n.ClaimsErr, "Karpenter's handling of the node is unknown without its NodeClaim", "collect nodeclaims.karpenter.sh (list)")
		}
		return
	}
	n.Gaps.AddError("cluster/pods.json", n.PodsErr, "pods that block disruption of the node are unknown", "collect pods (list) of all namespaces")
	n.Gaps.AddError("cluster/poddisruptionbudgets.json", n.PDBsErr, "whether a PodDisruptionBudget blocks the node is unknown", "collect poddisruptionbudgets (list) of all namespaces")
	n.Gaps.AddError("cluster/events.json", n.EventsErr, "Karpenter's events, including node nominations, are unknown", "collect events (list) of all namespaces")
	n.Gaps.AddError("cluster/nodepools.karpenter.sh.json", n.PoolsErr, "the node's consolidationPolicy, consolidateAfter and disruption budgets are unknown", "collect nodepools.karpenter.sh (list)")
}

func (n *nodeCase) claimField(field, value, means string) report.Evidence {
	return claimEvidence(n.State.NodeClaim, field, value, means)
}

func claimEvidence(claim *karpenter.NodeClaim, field, value, means string) report.Evidence {
	return report.Evidence{Source: "api:nodeclaims.karpenter.sh/" + claim.Name, Field: field, Value: value, Means: means}
}
