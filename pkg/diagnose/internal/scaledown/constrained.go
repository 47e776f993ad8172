package scaledown

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/floor"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ConstrainedPod is a pod that fits on no other node, on some only because of a topology spread or an anti-affinity.
type ConstrainedPod struct {
	placement.Pod
	Kind   floor.Kind
	Barred int // nodes that pass every other test
	// Bar is the constraint that Target violates. Target is the excluded node that comes closest to accepting the pod.
	Bar    *floor.Bar
	Target *disruption.Node
	// Free is true if Target violates no other constraint.
	Free bool
}

// maxConstraintChecks bounds the pairs of a pod and a node whose constraints are checked.
const maxConstraintChecks = 2_000_000

// Constrained reports whether a topology spread or pod anti-affinity keeps the pod off every node that would otherwise accept it. The
// result names the node that comes closest, and the constraint that excludes that node.
func (n *Node) Constrained(pod placement.Pod) (ConstrainedPod, bool) {
	result := ConstrainedPod{Pod: pod}
	constraints := n.cluster.podTopology().Of(pod.Pod, n.State)
	if pod.Stuck || !constraints.Constrained() {
		return result, false
	}
	excludedByKind := map[floor.Kind]int{}
	allExcluded := true
	// Visit each node that would otherwise accept the pod. Stop at the first that no constraint excludes, or at the limit of checks.
	ok := n.cluster.Planner().Places(pod.Pod, n.State, func(target *disruption.Node) bool {
		violation := constraints.Bar(target)
		n.cluster.constraintChecks++
		allExcluded = violation != nil && n.cluster.constraintChecks <= maxConstraintChecks
		if !allExcluded {
			return false
		}
		excludedByKind[violation.Constraint.Kind]++
		result.Barred++
		onlyViolation := constraints.Without(&violation.Constraint, target) == nil
		if result.isBetterTarget(violation, onlyViolation) {
			result.Bar = violation
			result.Target = target
			result.Free = onlyViolation
		}
		return true
	})
	if n.cluster.constraintChecks > maxConstraintChecks {
		n.cluster.Gaps.AddText("pods that scheduling constraints exclude from every other node", "there are too many pods and nodes to simulate", "topology spread or anti-affinity may block more nodes than reported", "")
	}
	result.Kind = floor.AntiAffinity
	if excludedByKind[floor.TopologySpread] >= excludedByKind[floor.AntiAffinity] {
		result.Kind = floor.TopologySpread
	}
	return result, ok && allExcluded && result.Bar != nil
}

// isBetterTarget reports whether a node with the given constraint violation comes closer to accepting the pod than p.Target does.
// onlyViolation means that the node violates no other constraint.
func (p ConstrainedPod) isBetterTarget(violation *floor.Bar, onlyViolation bool) bool {
	switch {
	case p.Bar == nil:
		return true
	case onlyViolation != p.Free:
		return onlyViolation
	}
	return isCloserToFitting(violation, p.Bar)
}

// isCloserToFitting reports whether left is a smaller violation than right. It compares the excess skew of two topology spreads, and
// otherwise the number of matching pods.
func isCloserToFitting(left, right *floor.Bar) bool {
	if left.Constraint.Kind == floor.TopologySpread && right.Constraint.Kind == floor.TopologySpread {
		return left.Skew-left.Constraint.MaxSkew < right.Skew-right.Constraint.MaxSkew
	}
	return left.Count < right.Count
}

// podTopology returns the index of all topology spread and anti-affinity constraints in the cluster, which it builds on the first call.
func (c *Cluster) podTopology() *floor.Topology {
	if c.topology == nil {
		c.topology = floor.NewTopology(c.Karpenter.Nodes, c.PlacementInputs().Pending)
	}
	return c.topology
}

// Arithmetic returns, as text, the skew or anti-affinity calculation that keeps the pod off the Target node.
func (p ConstrainedPod) Arithmetic() string {
	c := p.Bar.Constraint
	domain := check.Truncate(p.Bar.Domain, 100)
	switch {
	case c.Kind == floor.AntiAffinity:
		return fmt.Sprintf("%s=%s has %s matching the anti-affinity, more than 0", c.Key, domain, check.Plural(int(p.Bar.Count), "pod"))
	case p.Bar.Own != "": // the skew is measured against the domain that the pod leaves
		own := check.Truncate(p.Bar.Own, 100)
		return fmt.Sprintf("%d with the pod in %s - %d at most left in %s = %d > maxSkew %d", p.Bar.Skew+p.Bar.OwnCount, domain, p.Bar.OwnCount, own, p.Bar.Skew, c.MaxSkew)
	}
	return fmt.Sprintf("%d with the pod - 0 on a new node that Karpenter could launch = %d > maxSkew %d", p.Bar.Skew, p.Bar.Skew, c.MaxSkew)
}

// Evidence returns the constraint that keeps the pod off the other nodes, and the topology label of the node that comes closest.
func (p ConstrainedPod) Evidence() []report.Evidence {
	c := p.Bar.Constraint
	constraintOwner := p.Pod.Pod
	means := "a node must satisfy this constraint to run the pod"
	if p.Bar.Inverse && p.Bar.Other != nil {
		constraintOwner = p.Bar.Other
		means = "its constraint; it selects pod " + PodName(p.Pod.Pod)
	}
	value := fmt.Sprintf("%s, selects %s", c.Key, check.Truncate(c.Selector(), 200))
	if c.Kind == floor.TopologySpread {
		value = fmt.Sprintf("%s, maxSkew %d, DoNotSchedule, selects %s", c.Key, c.MaxSkew, check.Truncate(c.Selector(), 200))
	}
	targetMeaning := fmt.Sprintf("has the fewest matching pods of the %s passing every other check: %d", check.Plural(p.Barred, "node"), p.Bar.Count)
	if p.Bar.Other != nil {
		targetMeaning += ", such as " + PodName(p.Bar.Other)
	}
	return []report.Evidence{PodFieldEvidence(constraintOwner, c.Path, value, means),
		{Source: "api:nodes/" + p.Target.Node.Name, Field: "metadata.labels[" + c.Key + "]", Value: check.Truncate(p.Bar.Domain, 200), Means: targetMeaning}}
}
