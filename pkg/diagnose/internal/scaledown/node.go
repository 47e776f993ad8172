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

// Node is one node with what is known of the cluster.
type Node struct {
	in *Cluster
	// State holds its objects: the Node, its NodeClaim and its pods.
	State *disruption.Node

	plan            *drain.Plan // nil: not asked for yet
	verdict         *placement.Verdict
	groupVerdict    *placement.GroupVerdict
	membership      *Membership
	membershipFound Cached
}

// NodeOf returns the [Node] that wraps n, and creates it on first use.
func (c *Cluster) NodeOf(n *disruption.Node) *Node {
	if c.nodes[n] == nil {
		c.nodes[n] = &Node{in: c, State: n}
	}
	return c.nodes[n]
}

// NodeNamed returns the node with the name, or nil if its API object is not known.
func (c *Cluster) NodeNamed(name string) *Node {
	if c.byName == nil {
		c.byName = map[string]int{}
		for i, n := range slices.Backward(c.Nodes) {
			if n.Node != nil {
				c.byName[n.Node.Name] = i
			}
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

// Subject is the node, or before it has registered its NodeClaim.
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

// Field is evidence from the node's API object.
func (n *Node) Field(field, value, means string) report.Evidence {
	return report.Evidence{Source: "api:nodes/" + n.Subject().Name, Field: field, Value: value, Means: means}
}

// OwnPodsErr says why the node's pods are not all known; those of other nodes
// do not matter.
func (n *Node) OwnPodsErr() error {
	if _, err := n.in.Snap.Pods(); err != nil {
		return err
	}
	return n.in.Snap.Partial("nodes/" + n.State.Name() + "/pods.json")
}

// UnregisteredTaint is on a node of Karpenter's before it has its labels.
const UnregisteredTaint = "karpenter.sh/unregistered"

// NotKarpenters reports whether the Node exists and has no NodeClaim, label or taint of Karpenter.
func (n *Node) NotKarpenters() bool {
	if n.State.Node == nil || n.State.Managed() {
		return false
	}
	if _, ok := n.State.NodePool(); ok {
		return false
	}
	return !slices.ContainsFunc(n.State.Node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == UnregisteredTaint })
}

// LastEvent returns the latest matching event of the node or its NodeClaim, ignoring events after the cluster's time.
func (n *Node) LastEvent(is func(corev1.Event) bool) (last corev1.Event, ok bool) {
	var events []corev1.Event
	if n.State.NodeClaim != nil {
		events = n.in.EventsOn("NodeClaim", n.State.NodeClaim.Name)
	}
	if n.State.Node != nil {
		events = append(events, n.in.EventsOn("Node", n.State.Node.Name)...)
	}
	for _, e := range events {
		seen := facts.LastSeen(e)
		if seen.After(n.in.At) || !is(e) {
			continue
		}
		if !ok || !seen.Before(facts.LastSeen(last)) {
			last, ok = e, true
		}
	}
	return last, ok
}

// PodField returns evidence that quotes a field of the pod.
func PodField(p *corev1.Pod, field, value, means string) report.Evidence {
	return report.Evidence{Source: "api:pods/" + p.Namespace + "/" + p.Name, Field: field, Value: value, Means: means}
}

// Empty reports whether, for Karpenter, nothing on the node would have to be moved.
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
	return n.in.Release.Rules.EmptyByCost && disruption.RescheduleDisruptionCost(n.State.Pods, n.in.Release.Rules) <= 1
}
