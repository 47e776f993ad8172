package scaledown

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Node is one node of a Cluster. It caches the results of the simulations for that node.
type Node struct {
	cluster *Cluster
	// State holds its objects: the Node, its NodeClaim and its pods.
	State *disruption.Node

	plan            *drain.Plan // nil until first needed
	verdict         *placement.Verdict
	groupVerdict    *placement.GroupVerdict
	membership      *Membership
	membershipFound Cached
}

// NodeOf returns the [Node] that wraps n, and creates it on first use.
func (c *Cluster) NodeOf(n *disruption.Node) *Node {
	if c.nodes[n] == nil {
		c.nodes[n] = &Node{cluster: c, State: n}
	}
	return c.nodes[n]
}

// NodeNamed returns the node with the name, or nil if its API object is not known.
func (c *Cluster) NodeNamed(name string) *Node {
	if c.byName == nil {
		c.byName = map[string]int{}
		for i, n := range slices.Backward(c.Nodes) { // backward, so that the first of any duplicates wins
			if n.Node != nil {
				c.byName[n.Node.Name] = i
			}
			// A NodeClaim without a Node counts only if all nodes were read. Otherwise its Node may just be unread.
			if n.Node != nil || c.NodesErr == nil {
				c.byName[n.Name()] = i
			}
		}
	}
	if i, known := c.byName[name]; known {
		return c.NodeOf(c.Nodes[i])
	}
	return nil
}

// Subject returns the object that findings about the node refer to: the Node, or its NodeClaim if the Node has not registered yet.
func (n *Node) Subject() report.Subject {
	if n.State.Node == nil {
		return report.Subject{Kind: "NodeClaim", Name: n.State.NodeClaim.Name}
	}
	return report.Subject{Kind: "Node", Name: n.State.Node.Name}
}

// Title returns the node's kind and name, such as "Node a", for the start of a sentence.
func (n *Node) Title() string {
	s := n.Subject()
	return s.Kind + " " + s.Name
}

// Field returns evidence that quotes a field of the Node object. explanation says what the value shows.
func (n *Node) Field(field, value, explanation string) report.Evidence {
	return report.Evidence{Source: "api:nodes/" + n.Subject().Name, Field: field, Value: value, Means: explanation}
}

// OwnPodsErr returns the reason why not all pods on this node are known, or nil. Missing pods of other nodes are no error.
func (n *Node) OwnPodsErr() error {
	if _, err := n.cluster.Snap.Pods(); err != nil {
		return err
	}
	return n.cluster.Snap.Partial("nodes/" + n.State.Name() + "/pods.json")
}

// UnregisteredTaint is on a node that Karpenter launched until Karpenter has registered and labeled it.
const UnregisteredTaint = "karpenter.sh/unregistered"

// NotKarpenters reports whether the Node exists and has no NodeClaim, label or taint of Karpenter. A node without any label is known
// only from pasted events, so those decide.
func (n *Node) NotKarpenters() bool {
	if n.State.Node == nil || n.State.Managed() {
		return false
	}
	if _, ok := n.State.NodePool(); ok {
		return false
	}
	if len(n.State.Node.Labels) == 0 {
		if _, reported := n.LastEvent(func(e corev1.Event) bool { return e.Reason == "Unconsolidatable" || e.Reason == "DisruptionBlocked" }); reported {
			return false
		}
	}
	return !slices.ContainsFunc(n.State.Node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == UnregisteredTaint })
}

// LastEvent returns the latest event of the node or its NodeClaim that satisfies match. It ignores events after the time of the analysis.
func (n *Node) LastEvent(match func(corev1.Event) bool) (last corev1.Event, ok bool) {
	var events []corev1.Event
	if n.State.NodeClaim != nil {
		events = n.cluster.EventsOn("NodeClaim", n.State.NodeClaim.Name)
	}
	if n.State.Node != nil {
		events = append(events, n.cluster.EventsOn("Node", n.State.Node.Name)...)
	}
	for _, e := range events {
		seen := facts.LastSeen(e)
		if seen.After(n.cluster.At) || !match(e) {
			continue
		}
		if !ok || !seen.Before(facts.LastSeen(last)) {
			last = e
			ok = true
		}
	}
	return last, ok
}

// PodFieldEvidence returns evidence that quotes a field of the pod. explanation says what the value shows.
func PodFieldEvidence(p *corev1.Pod, field, value, explanation string) report.Evidence {
	return report.Evidence{Source: "api:pods/" + p.Namespace + "/" + p.Name, Field: field, Value: value, Means: explanation}
}

// Empty reports whether Karpenter considers the node empty: it has no pods to reschedule or, in versions that decide by disruption cost,
// the cost of moving them is at most 1.
func (n *Node) Empty() bool {
	var pods int
	for _, p := range n.State.Pods {
		if disruption.IsReschedulable(p) {
			pods++
		}
	}
	if pods == 0 {
		return true
	}
	return n.cluster.Release.Rules.EmptyByCost && disruption.RescheduleDisruptionCost(n.State.Pods, n.cluster.Release.Rules) <= 1
}
