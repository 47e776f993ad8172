package autoscaler

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Cluster is a cluster as the Cluster Autoscaler sees it.
type Cluster struct{ *scaledown.Cluster }

// howToSet is the advice for a flag at the cluster's provider; ok is false if it cannot be set there.
func (c Cluster) howToSet(flag string, value any) (advice string, ok bool) {
	return scaledown.HowToSet(c.Cluster, support.Feature(flag), fmt.Sprint(value))
}

func (c Cluster) fixes() *scaledown.Fixer { return scaledown.FixerOf(c.Cluster) }

// remediesFor are the fixes that the table of blockers has for a reason that keeps the node.
func (n *Node) remediesFor(why placement.Why) []check.Remedy {
	return n.fixes().Remedies(scaledown.Block{Check: scaledown.Check(why), Node: n.State, Group: n.verdict})
}

// constraintRemedies are the same for the constraint that keeps a pod off the other nodes.
func (n *Node) constraintRemedies() []check.Remedy {
	b := scaledown.ConstraintBlock(n.State, n.verdict.Need)
	b.Group = n.verdict
	return n.fixes().Remedies(b)
}

func (c Cluster) log() string {
	return scaledown.AutoscalerLogName(c.Cluster, support.ClusterAutoscaler)
}

// Node is a node that the Cluster Autoscaler may remove.
type Node struct {
	*scaledown.Node
	Cluster
	*scaledown.Membership
	// verdict is what the findings describe.
	verdict *placement.GroupVerdict
	// held are the pods that hold the node, with every rule that does. It stays
	// empty where the pods are not known.
	held []heldPod
}

// NodeOf is nil where nothing ties the node to the Cluster Autoscaler.
func (c Cluster) NodeOf(n *scaledown.Node) *Node {
	membership := n.Autoscaled()
	if membership == nil {
		return nil
	}
	node := &Node{Node: n, Cluster: c, Membership: membership, verdict: membership.Verdict()}
	for _, h := range slices.Concat(node.verdict.Holds, node.verdict.Expired) {
		i := slices.IndexFunc(node.held, func(held heldPod) bool { return held.pod == h.Pod })
		if i < 0 {
			i = len(node.held)
			node.held = append(node.held, heldPod{pod: h.Pod})
		}
		node.held[i].blockers = append(node.held[i].blockers, h.Blocker)
	}
	return node
}

type heldPod struct {
	pod      *corev1.Pod
	blockers []autoscaler.Blocker
}

// Goes: the Cluster Autoscaler is removing the node, so that nothing keeps it
// from choosing it any more.
func (n *Node) Goes() bool {
	_, _, ok := autoscaler.TaintOf(n.State.Node, autoscaler.ToBeDeletedTaint)
	return ok
}

// heldBy are the pods that a rule holds, each with what it says.
func (n *Node) heldBy(is func(autoscaler.Blocker) bool) []heldPod {
	var out []heldPod
	for _, h := range n.held {
		for _, b := range h.blockers {
			if is(b) {
				out = append(out, heldPod{h.pod, []autoscaler.Blocker{b}})
				break
			}
		}
	}
	return out
}

func podNames(pods []heldPod) []string {
	var out []string
	for _, h := range pods {
		out = append(out, h.pod.Namespace+"/"+h.pod.Name)
	}
	return out
}

// needed marks a finding as the reason for which the node stays whatever blocks it.
func needed(f check.Finding) []check.Finding {
	f.Title = report.TitleNeeded
	return []check.Finding{f}
}

// kept is the subject with the confidence that it is the autoscaler's at all.
func (n *Node) kept() string {
	if n.Belongs == report.Possible {
		return n.Title() + ", if it is in one of the Cluster Autoscaler's node groups,"
	}
	return n.Title()
}
