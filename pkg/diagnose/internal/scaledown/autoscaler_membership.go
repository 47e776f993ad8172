package scaledown

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Membership describes which node group of Cluster Autoscaler a node belongs to, and how certain that is.
type Membership struct {
	*Autoscaler
	// Belongs is the confidence that the node is in a node group, and Tie is the evidence for it.
	Belongs report.Confidence
	Tie     report.Evidence
	// Group is the node's group. It is nil if the group is unknown or ambiguous.
	Group *autoscaler.Group
	// OneOf lists the candidate groups if the node matches several.
	OneOf []*autoscaler.Group

	node *Node
}

// Autoscaled returns the node's membership in a node group of Cluster Autoscaler, or nil if nothing indicates one. It is computed once.
func (n *Node) Autoscaled() *Membership {
	n.cluster.Once(&n.membershipFound, func() { n.membership = n.findMembership() })
	return n.membership
}

// findMembership determines the node's Cluster Autoscaler node group, or returns nil if nothing indicates one. For a member, it also
// records which data that the scale-down rules need could not be read.
func (n *Node) findMembership() *Membership {
	if !n.NotKarpenters() {
		return nil
	}
	c := n.cluster
	membership := &Membership{Autoscaler: c.Autoscaler(), node: n}
	if !membership.findEvidence() {
		return nil
	}
	c.NoteAutoscaler()
	c.Gaps.AddError("cluster/pods.json", n.OwnPodsErr(), "other pods that block scale-down are unknown", "collect pods (list) of all namespaces")
	c.Gaps.AddError("cluster/poddisruptionbudgets.json", c.PDBsErr, "PodDisruptionBudgets that block scale-down, or make a kube-system pod evictable, are unknown", "collect poddisruptionbudgets (list) of all namespaces")
	c.Gaps.AddError("cluster/events.json", c.EventsErr, "a scale-down cooldown after a scale-up or a failed scale-down cannot be detected", "collect events (list) of all namespaces")
	n.recordUnreadControllers()
	if membership.Belongs != report.Proven {
		c.Gaps.AddText("node group membership", "no API object records it; only the node's provider ID and labels indicate it", "that Cluster Autoscaler manages the node is "+string(membership.Belongs)+", as are the findings that depend on it", "compare with the node groups configured in Cluster Autoscaler")
	}
	return membership
}

// findEvidence reports whether anything shows that Cluster Autoscaler manages the node. It stores the evidence in m.Tie, and the confidence
// in m.Belongs.
func (m *Membership) findEvidence() bool {
	node := m.node.State.Node
	// Match first, because that also sets the node's group. A taint or an event then replaces the weaker evidence.
	found := m.matchByName() || m.matchByCount()
	for _, key := range []string{autoscaler.ToBeDeletedTaint, autoscaler.DeletionCandidateTaint} {
		if taint, _, ok := autoscaler.TaintOf(node, key); ok {
			m.Belongs = report.Proven
			m.Tie = m.node.Field("spec.taints", check.Truncate(taint.ToString(), 200), "only the Cluster Autoscaler sets this taint, on nodes of its groups")
			return true
		}
	}
	if e, ok := m.node.LastEvent(IsAutoscalerEvent); ok {
		m.Belongs = report.Proven
		m.Tie = m.node.cluster.EventEvidence(e, "Cluster Autoscaler recorded an event for the node")
		return true
	}
	return found
}

// matchByName sets the node's group, or candidate groups, from its provider ID, labels, name or instance type, and reports whether any
// matched.
func (m *Membership) matchByName() bool {
	groups := m.Status.Groups
	match, matched := m.matches.Ties[m.node.State.Node.Name]
	if m.matches.Ties == nil { // the nodes were not matched in advance, for example because there are too many
		match, matched = autoscaler.TieOf(m.node.State.Node, groups)
	}
	if !matched {
		return false
	}
	if len(match.Groups) == 1 {
		m.Group = &groups[match.Groups[0]]
	} else {
		for _, i := range match.Groups {
			m.OneOf = append(m.OneOf, &groups[i])
		}
	}
	means := describeGroupMatch(groups[match.Groups[0]].Name, len(match.Groups), match.Counted)
	m.Belongs = report.Likely
	m.Tie = m.node.Field(match.Field, check.Truncate(match.Value, 200), check.Truncate(means, 300))
	if match.Exact {
		m.Belongs = report.Proven
	}
	return true
}

// describeGroupMatch explains how a field of a node matches one or more node groups: by their name, or by their number of nodes.
func describeGroupMatch(firstGroup string, groupCount int, byNodeCount bool) string {
	switch {
	case byNodeCount && groupCount > 1:
		return fmt.Sprintf("the number of such nodes matches %d node groups", groupCount)
	case byNodeCount:
		return "the number of such nodes matches node group " + firstGroup
	case groupCount > 1:
		return fmt.Sprintf("names %d node groups, %s the first", groupCount, firstGroup)
	}
	return "names node group " + firstGroup
}

// matchByCount reports whether the node may be in a node group, judging by the node counts in Cluster Autoscaler's status, or else by the
// mere presence of the autoscaler. It sets the confidence and the evidence, and the group if only one is possible.
func (m *Membership) matchByCount() bool {
	if !m.Runs() {
		return false
	}
	m.Belongs = report.Possible
	m.Tie = m.runningEvidence()
	if m.StatusErr != nil {
		return m.matchWithoutStatus()
	}
	if len(m.Status.Groups) == 0 {
		return false
	}
	inGroups, allGroupsFull := m.countNodesInGroups()
	if allGroupsFull {
		return false // other nodes fill every group
	}
	total := m.Status.Health.Total
	// A control plane node is assigned to the only group only if that group has all nodes.
	if len(m.Status.Groups) == 1 && (inGroups == total || !IsControlPlane(m.node.State.Node)) {
		m.Group = &m.Status.Groups[0]
	}
	m.Tie = report.Evidence{Source: m.StatusSource(), Field: "status.clusterWide.health.nodeCounts.registered.total", Value: fmt.Sprint(total),
		Means: fmt.Sprintf("%d of them in its %s", inGroups, check.Plural(len(m.Status.Groups), "node group"))}
	countsAllNodes := m.node.cluster.NodesErr == nil && total > 0 && total == int64(len(m.node.cluster.Nodes))
	if countsAllNodes && inGroups == total { // every node of the cluster is in a group
		m.Belongs = report.Likely
	}
	return true
}

// matchWithoutStatus reports whether the node may be in a node group when Cluster Autoscaler's status is unknown. A worker may always be
// in one, and likely is unless other nodes match the declared groups. A control plane node may be in one only if no other node matches.
func (m *Membership) matchWithoutStatus() bool {
	othersMatch := len(m.matches.Ties) > 0
	if IsControlPlane(m.node.State.Node) {
		return !othersMatch
	}
	if !othersMatch {
		m.Belongs = report.Likely
	}
	return true
}

// countNodesInGroups returns how many nodes Cluster Autoscaler's status counts in its node groups. allGroupsFull is true if all nodes
// were read, and every group already has as many matched nodes as the status counts.
func (m *Membership) countNodesInGroups() (inGroups int64, allGroupsFull bool) {
	const maxGroupSize = 1 << 32 // keeps the sum from overflowing
	allGroupsFull = m.matches.Counts != nil && m.node.cluster.NodesErr == nil
	for i, g := range m.Status.Groups {
		inGroups += max(0, min(g.Health.Total, maxGroupSize))
		allGroupsFull = allGroupsFull && m.matches.Counts[i] >= g.Health.Total
	}
	return inGroups, allGroupsFull
}

// IsControlPlane reports whether the node has a control plane role. Such a node is rarely in a node group.
func IsControlPlane(node *corev1.Node) bool { return autoscaler.IsControlPlane(node) }

// Unmanaged reports whether neither Karpenter nor Cluster Autoscaler is known to manage the node. It is false if too little data was read
// to decide.
func (n *Node) Unmanaged() bool {
	if !n.NotKarpenters() {
		return false
	}
	if membership := n.Autoscaled(); membership != nil && membership.Belongs != report.Possible {
		return false
	}
	// Enough was read if Karpenter's resources or the Deployments could be checked, or if Cluster Autoscaler was found.
	_, deploymentsErr := n.cluster.Snap.Deployments()
	karpenterChecked := n.cluster.ClaimsErr == nil || n.cluster.PoolsErr == nil || n.cluster.NodePoolsNotServed()
	return karpenterChecked || deploymentsErr == nil || n.cluster.Autoscaler().Runs()
}

// Considered returns the node's group membership if Cluster Autoscaler considers the node for scale-down. It returns nil if the node is
// not likely to be in a node group, or is already being removed.
func (n *Node) Considered() *Membership {
	membership := n.Autoscaled()
	if membership == nil || membership.Belongs == report.Possible {
		return nil
	}
	if _, _, leaving := autoscaler.TaintOf(n.State.Node, autoscaler.ToBeDeletedTaint); leaving {
		return nil
	}
	return membership
}

// AllAtMinimum reports whether the node could be in any of several node groups, and all of them are at their minimum size.
func (m *Membership) AllAtMinimum() bool {
	return len(m.OneOf) > 0 && !slices.ContainsFunc(m.OneOf, func(g *autoscaler.Group) bool { return g.Min == 0 || g.Room() > 0 })
}

// inKnownGroup reports whether the node's group is identified, with a confidence of likely or proven. The receiver may be nil.
func (m *Membership) inKnownGroup() bool {
	return m != nil && m.Group != nil && m.Belongs != report.Possible
}
