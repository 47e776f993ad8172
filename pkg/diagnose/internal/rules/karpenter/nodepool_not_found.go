package karpenter

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

func init() { nodeRule(nodePoolNotFound, report.NodePoolNotFound) }

// maxEventAge is how old an event may be to prove a state that the objects do not show. Karpenter repeats it every two minutes while the
// state lasts.
const maxEventAge = 5 * time.Minute

// nodePoolNotFound reports a node whose NodePool is gone, or whose instance types Karpenter cannot list. Karpenter uses the same message
// for both (Karpenter 1.14, pkg/controllers/disruption/types.go: NewCandidate).
func nodePoolNotFound(n *nodeCase) []check.Finding {
	if !n.State.Managed() || n.isLeaving() || !n.poolUnusable() {
		return nil
	}
	name, labelled := n.State.NodePool()
	switch {
	case !labelled:
		return []check.Finding{poolLabelMissingFinding(n)}
	case n.pool == nil:
		return []check.Finding{poolDeletedFinding(n, name)}
	}
	return []check.Finding{instanceTypesUnavailableFinding(n, name)}
}

// poolLabelMissingFinding reports a Karpenter node that lacks the label that names its NodePool.
func poolLabelMissingFinding(n *nodeCase) check.Finding {
	f := check.NewFinding(report.NodePoolNotFound, report.Proven, n.Subject(),
		fmt.Sprintf("%s is managed by Karpenter but has no label %s, so Karpenter never disrupts it.", n.Title(), karpenter.NodePoolLabel),
		n.claimField("metadata.name", n.State.NodeClaim.Name, "its NodeClaim, by providerID"))
	f.Headline = "the node lacks the label " + karpenter.NodePoolLabel
	f.Reason = "LabelMissing"
	f.ShortFix = "restore the label"
	f.Remedies = []check.Remedy{{Summary: "Label the node with the name of its NodePool. No object records which NodePool that was."}}
	if pool := n.State.NodeClaim.Labels[karpenter.NodePoolLabel]; pool != "" && n.State.Node != nil {
		f.Because = append(f.Because, n.claimField("metadata.labels["+karpenter.NodePoolLabel+"]", pool, "the correct value of the node's label"))
		f.Remedies = fixesFor(n, disruption.CheckNoNodePoolLabel)
	}
	return f
}

// poolDeletedFinding reports a node whose NodePool, with the given name, no longer exists.
func poolDeletedFinding(n *nodeCase, name string) check.Finding {
	owner := ownerPoolUID(n.State.NodeClaim, name)
	outcome := "so it remains until it is deleted"
	if owner != "" {
		outcome = "but the garbage collector deletes its NodeClaim, which the NodePool owned, regardless of disruption budgets"
	}
	f := check.NewFinding(report.NodePoolNotFound, report.Proven, n.Subject(),
		fmt.Sprintf("%s belongs to NodePool %s, which no longer exists: Karpenter does not disrupt it, %s.", n.Title(), check.Truncate(name, 100), outcome),
		report.Evidence{Source: "api:nodepools.karpenter.sh", Field: "metadata.name", Value: check.JoinFirstFew(n.NodePools()), Means: "the existing NodePools"})
	f.Headline = "NodePool " + check.Truncate(name, 63) + " no longer exists"
	f.Reason = "NodePoolDeleted"
	f.Key = name
	f.Because = append(f.Because, n.events.messageEvidence(disruptionBlocked, karpenter.BlockedEvent(karpenter.NodePoolNotFound(name), n.Release.Rules))...)
	f.Remedies = []check.Remedy{{Summary: "If the node is no longer wanted, delete its NodeClaim.", Steps: change.Delete(change.NodeClaim(n.State.NodeClaim.Name)),
		Cautions: report.Warn(report.CautionAvailability, "The node is drained and its instance terminated; no replacement is launched first.")},
		check.Instead("To keep the node, recreate its NodePool.")}
	if owner != "" {
		f.Because = append(f.Because, n.claimField("metadata.ownerReferences", "NodePool "+check.Truncate(name, 100)+" "+check.Truncate(owner, 60), "the owner was deleted, so the NodeClaim is garbage-collected"))
		f.Remedies[0].Summary = "To choose the time yourself, delete the NodeClaim. Recreating the NodePool does not prevent garbage collection: its UID differs."
	}
	return f
}

// instanceTypesUnavailableFinding reports that Karpenter calls the named NodePool not found although it exists, which means that Karpenter
// cannot list its instance types.
func instanceTypesUnavailableFinding(n *nodeCase, name string) check.Finding {
	event, _ := n.events.poolNotFound(n.pool.Object.Name)
	f := check.NewFinding(report.NodePoolNotFound, report.Likely, n.Subject(),
		fmt.Sprintf("Karpenter reports NodePool %s as not found for %s although it exists: it cannot list the instance types, because the NodeClass or the cloud provider is failing.", name, n.Title()),
		n.EventEvidence(event, "Karpenter reports this both for a deleted NodePool and when it cannot list instance types"))
	for _, c := range n.pool.Object.Status.Conditions {
		if c.Status != "True" && len(f.Because) < scaledown.MaxQuotedPods {
			f.Because = append(f.Because, n.pool.Field("status.conditions["+c.Type+"]", string(c.Status)+" "+c.Reason, check.Truncate(c.Message, 200)))
		}
	}
	f.Remedies = []check.Remedy{{Summary: "Check the NodePool's NodeClass and " + scaledown.AutoscalerLogName(n.Cluster.Cluster, support.Karpenter) + ".", Steps: change.Describe(change.NodePool(name))}}
	f.Headline = "Karpenter cannot list the instance types of NodePool " + name
	f.Reason = "InstanceTypesUnavailable"
	f.Key = name
	f.ShortFix = "check the NodeClass"
	return f
}

// poolUnusable reports whether the node names no NodePool, one that is gone, or one that Karpenter reports as not found.
func (n *nodeCase) poolUnusable() bool {
	if _, labelled := n.State.NodePool(); !labelled {
		return len(n.blockersOf(disruption.CheckNoNodePoolLabel)) > 0
	}
	if n.pool == nil {
		return n.PoolsErr == nil
	}
	_, current := n.events.poolNotFound(n.pool.Object.Name)
	return current
}

// poolNotFound returns Karpenter's last event that the NodePool was not found. current reports whether that event is recent and not
// superseded.
func (events nodeEvents) poolNotFound(pool string) (event corev1.Event, current bool) {
	event, ok := events.last(func(e corev1.Event) bool {
		return e.Reason == disruptionBlocked && strings.EqualFold(strings.TrimPrefix(e.Message, "Cannot disrupt Node: "), karpenter.NodePoolNotFound(pool))
	})
	return event, ok && events.at.Sub(facts.LastSeen(event)) <= maxEventAge && !events.isSuperseded(event)
}

// ownerPoolUID returns the UID of the NodePool that owns the NodeClaim. It is "" without such an owner, as after a deletion that orphans
// dependents.
func ownerPoolUID(claim *karpenter.NodeClaim, pool string) string {
	for _, o := range claim.OwnerReferences {
		if o.Kind == "NodePool" && o.Name == pool {
			return cmp.Or(string(o.UID), "(no UID)")
		}
	}
	return ""
}
