package placement

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/history"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topologymanager"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// enforcesAlignment reports whether the Topology Manager's policy rejects a pod that it cannot align, instead of admitting it with a worse
// placement.
func (n *nodeView) enforcesAlignment() bool {
	policy := n.Config.TopologyManagerPolicy
	return policy == "restricted" || policy == "single-numa-node"
}

// whyPolicyAllowedSplit explains why the policy did not prevent a split that one NUMA node could have avoided, as the end of a sentence.
func (p *podView) whyPolicyAllowedSplit() string {
	policy := p.Config.TopologyManagerPolicy
	if !p.host.enforcesAlignment() {
		return fmt.Sprintf("topologyManagerPolicy %s does not enforce alignment", policy)
	}
	_, step, replayed := p.pastStep()
	replayAdmits := replayed && (step.Verdict == history.Follows || step.Verdict == history.FollowsListed || step.Verdict == history.NeedsHeld)
	switch {
	case replayAdmits:
		return fmt.Sprintf("policy %s still admits the pod in the replay", policy)
	case policy == "single-numa-node":
		return "policy single-numa-node rejects such a placement, so the pod predates a policy or state change"
	default:
		return fmt.Sprintf("policy %s admits the pod in no replayed state, so the pod may predate a policy or state change", policy)
	}
}

// alignmentFixes returns the fixes that align a pod: a policy that enforces alignment or, if one is already set, recreating the pod.
func (p *podView) alignmentFixes() []check.Remedy {
	if p.ConfigErr != nil {
		return nil
	}
	if p.host.enforcesAlignment() {
		summary := fmt.Sprintf("Recreate the pod once one NUMA node has enough free capacity. Without that, policy %s rejects it.", p.Config.TopologyManagerPolicy)
		if _, failed := simulateRecreation(p.managers, p.Object); failed == nil && p.Config.TopologyManagerPolicy == topologymanager.SingleNUMANode {
			summary = "Recreate the pod. One NUMA node has room for it now (simulated)."
		}
		restart := fix.Restart(p.Pod, summary)
		restart.Warn(report.CautionAvailability, "Without enough free capacity the pod is rejected, and its controller recreates it in a loop.")
		return []check.Remedy{restart}
	}
	return []check.Remedy{{
		Summary:  "Set topologyManagerPolicy to restricted. The kubelet then rejects a pod instead of splitting it.",
		Steps:    p.setKubeletField("restricted", "topologyManagerPolicy"),
		Cautions: report.Warn(report.CautionAvailability, "The policy applies only to new pods. A rejected pod fails, and its controller may recreate it in a loop."),
	}}
}

// A container that is larger than any NUMA node cannot be aligned by a policy.
const exceedsNUMANode = facts.ExceedsNUMANode

const largerNUMANodeShortFix = "use larger NUMA nodes"

// largerNUMANodeFix returns the advice to find a node on which one NUMA node has the given amount of CPUs or memory.
func (p *podView) largerNUMANodeFix(amount string) check.Remedy {
	return check.Remedy{
		Summary: fmt.Sprintf("No NUMA node here has %s. If the application is sensitive to memory latency, find a node with larger NUMA nodes.", amount),
		Steps:   change.Plugin("whatif", "pod/"+p.Object.Name, "-n", p.Object.Namespace, "-l", corev1.LabelOSStable+"=linux"),
		Effect:  "The command shows the placement that each node would give the pod.",
	}
}
