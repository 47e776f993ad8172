package scaledown

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Plan returns what kubectl drain would do with the node's pods. It is computed once.
func (n *Node) Plan() drain.Plan {
	if n.plan == nil {
		var lookup drain.Lookup
		if n.cluster.PDBsErr == nil {
			lookup.PDBs = func(p *corev1.Pod) []*policyv1.PodDisruptionBudget { return n.cluster.Matching.Matching(p) }
		}
		if sets, err := n.cluster.Snap.DaemonSets(); err == nil && n.cluster.Snap.Partial("cluster/daemonsets.json") == nil {
			lookup.HasDaemonSet = ExistsFunc(sets, func(s *appsv1.DaemonSet) (string, string) { return s.Namespace, s.Name })
		}
		lookup.Minor = ServerMinor(n.cluster)
		plan := drain.PlanOf(n.State.Pods, lookup)
		n.plan = &plan
	}
	return *n.plan
}

// ServerMinor returns the minor version of the API server, or 0 if it is not known.
func ServerMinor(c *Cluster) uint { return drain.MinorOf(c.Snap.Manifest().Server) }

// PodName returns the pod's namespace/name.
func PodName(p *corev1.Pod) string { return p.Namespace + "/" + p.Name }

// PodNamed returns the pod on this node with the given namespace and name, or nil.
func (n *Node) PodNamed(namespace, name string) *corev1.Pod {
	for _, p := range n.State.Pods {
		if p.Namespace == namespace && p.Name == name {
			return p
		}
	}
	return nil
}

var cloudNodeMessages = signatures.Load("cloud-node")

// MachineGone returns the latest event that says that the node's cloud instance no longer exists. The result is false unless there is such
// an event from the last 24 hours.
func (n *Node) MachineGone() (corev1.Event, bool) {
	event, ok := n.LastEvent(func(e corev1.Event) bool { return cloudNodeMessages.Is(e.Message, "MachineGone") })
	return event, ok && n.cluster.At.Sub(facts.LastSeen(event)) < MaxDrainEventAge
}

// FinalizerFinding returns the finding for a Node object that a finalizer keeps after its instance is gone.
func (n *Node) FinalizerFinding(finalizer string) (check.Finding, bool) {
	event, ok := n.MachineGone()
	if !ok {
		return check.Finding{}, false
	}
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("The instance of %s no longer exists at the cloud provider, but finalizer %s blocks deletion of the Node object.", n.Title(), finalizer), n.cluster.EventEvidence(event, "the cloud controller manager found no instance for the node"))
	f.Headline = "the instance is gone, but finalizer " + finalizer + " remains"
	f.Reason = "MachineGone"
	f.Key = finalizer
	f.ShortFix = "remove the finalizer"
	f.Remedies = []check.Remedy{{Summary: "Remove the finalizer: nothing is left to drain or terminate. If this recurs, check the log of the controller that sets it.",
		Steps:    change.RemoveFinalizers(change.Node(n.State.Node.Name)),
		Cautions: report.Warn(report.CautionSideEffect, "The Node object is deleted immediately, without the finalizer's cleanup.")}}
	return f, true
}

// MaxDrainEventAge is how long a failed drain counts as the reason that a node still exists.
const MaxDrainEventAge = 24 * time.Hour

// nodeDeletionTimeout is the time within which a deleted node should be gone.
const nodeDeletionTimeout = 15 * time.Minute

// DeletionOverdue reports whether the Node object was deleted at least 15 minutes ago and still has finalizers.
func (n *Node) DeletionOverdue() bool {
	node := n.State.Node
	if node == nil || node.DeletionTimestamp == nil {
		return false
	}
	return len(node.Finalizers) > 0 && n.cluster.At.Sub(node.DeletionTimestamp.Time) >= nodeDeletionTimeout
}

// Budgeted returns the pods whose PodDisruptionBudgets block the removal of a node that Karpenter does not manage. It applies Cluster
// Autoscaler's rules to a node in a node group, and those of kubectl drain to a cordoned node or a node outside the groups.
func (n *Node) Budgeted() []drain.Held {
	membership := n.Considered()
	if membership == nil {
		return n.Plan().Held
	}
	var out []drain.Held
	if n.State.Node.Spec.Unschedulable {
		out = slices.Clone(n.Plan().Held)
	}
	for _, h := range membership.Verdict().Holds {
		blockedByPDB := h.PDB != nil || h.Reason == placement.SeveralPDBs
		if !blockedByPDB || slices.ContainsFunc(out, func(held drain.Held) bool { return held.Pod == h.Pod }) {
			continue
		}
		out = append(out, drain.Held{Pod: h.Pod, PDBs: n.cluster.Matching.Matching(h.Pod)})
	}
	return out
}
