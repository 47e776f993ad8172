package disruption

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// RepairMethod is how 1.15 repairs unhealthy nodes: as the first method of a pass, one node in each, with a replacement first and by the
// budgets for Unhealthy (pkg/controllers/disruption/repair.go). It runs only with the feature gate NodeRepair, and not with the flag
// --legacy-node-repair, which brings the controller of before back.
var RepairMethod = Method{"Repair", karpenter.Unhealthy, Repairing, (*Cluster).repairFilter}

// RepairPlan combines the repair policies that match a node.
type RepairPlan struct {
	Repair // the earliest
	// Reboot: no policy that has waited long enough asks for a replacement.
	Reboot bool
	// Drain is the time limit for the drain; nil means none.
	Drain *time.Duration
}

// RepairPlanOf combines the repair policies that are due for a node at now. If none is due yet, it returns the plan for the time when the
// first one is. ok is false if no policy matches. A condition counts at the earliest from the node's creation or the end of its last
// reboot.
func (c *Cluster) RepairPlanOf(n *Node, now time.Time) (plan RepairPlan, ok bool) {
	if n.Node == nil || n.NodeClaim == nil {
		return plan, false
	}
	notBefore := n.Node.CreationTimestamp.Time
	if reboot := n.NodeClaim.Condition(karpenter.ConditionRebooting); reboot != nil && reboot.Status == metav1.ConditionFalse && reboot.LastTransitionTime.After(notBefore) {
		notBefore = reboot.LastTransitionTime.Time
	}
	repairs := repairsOf(n.Node, c.RepairPolicies, notBefore)
	plan.Repair, ok = firstOf(repairs)
	if !ok {
		return plan, false
	}
	if now.Before(plan.At) {
		now = plan.At
	}
	plan.Reboot = true
	for _, r := range repairs {
		if r.At.After(now) {
			continue
		}
		plan.Reboot = plan.Reboot && r.Policy.Reboot
		plan.Drain = shorter(plan.Drain, r.Policy.Drain)
	}
	if period := n.NodeClaim.Spec.TerminationGracePeriod; period != nil {
		plan.Drain = shorter(plan.Drain, &period.Duration)
	}
	return plan, true
}

// shorter returns the shorter of two durations, where nil means unlimited.
func shorter(left, right *time.Duration) *time.Duration {
	if left == nil || (right != nil && *right < *left) {
		return right
	}
	return left
}

// repairIgnoresCheck reports whether repair ignores a check that blocks every other method. A node that never became ready is repaired even
// while pods are nominated to it.
func repairIgnoresCheck(n *Node, check Check) bool {
	neverReady := n.Node != nil && n.Registered() && !n.Initialized()
	switch check {
	case CheckNodeDoNotDisrupt:
		return true
	case CheckNotInitialized, CheckNominated:
		return neverReady
	}
	return false
}

// repairFilter returns why Karpenter does not repair the candidate: it is healthy, has do-not-repair, or has protected pods and no time
// limit for the drain.
func (c *Cluster) repairFilter(candidate *Candidate) []Blocker {
	if candidate.Repair == nil {
		return []Blocker{{Check: CheckNotUnhealthy}}
	}
	var out []Blocker
	if candidate.Node.Annotations()[karpenter.DoNotRepairAnnotation] == "true" {
		out = append(out, Blocker{Check: CheckDoNotRepair, Text: karpenter.DoNotRepair})
	}
	if candidate.Repair.Drain == nil && len(candidate.Held) > 0 {
		out = append(out, Blocker{Check: CheckEndlessDrain, Text: karpenter.EndlessRepair})
	}
	return out
}
