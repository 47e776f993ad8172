package karpenter

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// doubt is missing information that prevents a verdict.
type doubt struct {
	text       string
	evidence   []report.Evidence
	arithmetic string
	// headline and detail are set where it is known that the node cannot be deleted.
	headline, detail string
}

// missingNodeClaimDoubts returns the doubt about a node that looks like Karpenter's but has no known NodeClaim. Karpenter does not disrupt
// a node without one (Karpenter 1.14, pkg/controllers/state/statenode.go: ValidateNodeDisruptable).
func missingNodeClaimDoubts(node *scaledown.Node, claimsErr error) []doubt {
	marker := node.Field("metadata.labels["+karpenter.NodePoolLabel+"]", check.Truncate(node.State.Node.Labels[karpenter.NodePoolLabel], 100), "marks a Karpenter node")
	if node.State.Node.Labels[karpenter.NodePoolLabel] == "" {
		marker = node.Field("spec.taints", scaledown.UnregisteredTaint, "marks an unregistered Karpenter node")
	}
	text := "it looks like a Karpenter node, but no NodeClaim has its providerID, so Karpenter does not disrupt it; the cloud provider may or may not garbage-collect the instance"
	switch {
	case claimsErr != nil:
		text = "it looks like a Karpenter node, but its NodeClaim, which records its state and last pod event, could not be read"
		return []doubt{{text: text, evidence: []report.Evidence{marker}}}
	case node.State.Node.Spec.ProviderID == "":
		text = "it looks like a Karpenter node but has no spec.providerID, which links it to its NodeClaim, so Karpenter does not disrupt it yet"
	}
	return []doubt{{text: text, evidence: []report.Evidence{marker, node.Field("spec.providerID", cmp.Or(check.Truncate(node.State.Node.Spec.ProviderID, 100), "(absent)"), "links a NodeClaim to its node")}}}
}

// doubts lists the missing information about a node without a known blocker.
func (n *nodeCase) doubts() []doubt {
	if n.pool == nil {
		return []doubt{{text: "its NodePool, with consolidationPolicy, consolidateAfter and the disruption budgets, could not be read"}}
	}
	var out []doubt
	add := func(format string, args ...any) { out = append(out, doubt{text: fmt.Sprintf(format, args...)}) }
	switch n.timer().State {
	case disruption.TimerStatic:
		add("its NodePool has spec.replicas, which %s do not support", n.RulesName())
		return out
	case disruption.TimerNotInitialized:
		add("its NodeClaim lacks the condition %s, which starts the consolidateAfter timer", karpenter.ConditionInitialized)
	}
	if n.PodsErr != nil {
		if len(n.Pods) > 0 {
			add("not all pods could be read, possibly including pods on this node")
		} else {
			add("its pods could not be read")
		}
		return out
	}
	if n.PDBsErr != nil {
		add("the PodDisruptionBudgets, which may block eviction, could not be read")
	}
	policy := n.pool.Object.Disruption().ConsolidationPolicy
	if !n.Release.Rules.KnowsPolicy(policy) {
		add("%s do not support consolidationPolicy %q", n.RulesName(), check.Truncate(string(policy), 60))
	}
	for _, b := range n.methodBlockers() {
		if b.Check == disruption.CheckInstanceTypeNotFound {
			out = append(out, doubt{text: fmt.Sprintf("Karpenter's metrics list no instance type %s, and consolidation skips nodes of unknown type", check.Truncate(n.State.Labels()["node.kubernetes.io/instance-type"], 60)),
				evidence: []report.Evidence{n.Field("metadata.labels[node.kubernetes.io/instance-type]", check.Truncate(n.State.Labels()["node.kubernetes.io/instance-type"], 60), "not among the offerings in Karpenter's metrics")}})
		}
	}
	s, known := n.pool.budgets.stateOf(n.disruptionReason())
	uncounted := !n.pool.NodesKnown() && s.Allowance.Allowed != budget.Unlimited
	// A real budget of 0 would be a known blocker, so a 0 here results from the count of nodes.
	if !known || uncounted || s.Allowance.Allowed == 0 {
		add("allowed disruptions for %s cannot be computed without all nodes and NodeClaims", n.disruptionReason())
	}
	if n.Empty() {
		return out
	}
	if policy == karpenter.Balanced && n.Release.Rules.BalancedPolicy {
		if _, known := n.Karpenter.Price(n.State); !known {
			add("consolidationPolicy Balanced depends on its price, which is not known")
		}
	}
	return append(out, n.simulationDoubts()...)
}

// maxDoubts bounds the doubts that are listed.
const maxDoubts = 6

// simulationDoubts says why the simulation does not show that the node is deleted or replaced.
func (n *nodeCase) simulationDoubts() []doubt {
	v := n.simulatedVerdict()
	if need := n.need(); need != nil && need.Need != nil {
		unmovable := doubt{text: fmt.Sprintf("it cannot be deleted, because pod %s fits on no other node (%s); %s", scaledown.PodName(need.Pod), scaledown.ConstraintsText(need.Need), replacementText(need))}
		unmovable.headline, unmovable.detail = scaledown.UnmovablePodText(need.Need)
		unmovable.evidence, unmovable.arithmetic = scaledown.UnmovablePodEvidence(n.Node, need.Need)
		return []doubt{unmovable}
	}
	if removesNode(v) || n.multiNodeCommand() != nil {
		return nil
	}
	var out []doubt
	for _, why := range v.Doubts[:min(len(v.Doubts), maxDoubts)] {
		switch {
		case why.Why == placement.DoubtPDBs: // reported for every node
			continue
		case why.Why == placement.DoubtPools && n.PoolsErr != nil:
			out = append(out, doubt{text: "not all NodePools could be read"})
		case why.Pod == nil:
			out = append(out, doubt{text: string(why.Why)})
		default:
			podEvidence := scaledown.PodFieldEvidence(why.Pod, "spec", strings.TrimPrefix(string(why.Why), "it "), "not simulated")
			if setting, _ := n.DefaultSpread(); why.Why == placement.DoubtDefaultSpread {
				podEvidence = setting
			}
			out = append(out, doubt{text: fmt.Sprintf("the placement of pod %s is uncertain, because %s", scaledown.PodName(why.Pod), why.Why), evidence: []report.Evidence{podEvidence}})
		}
	}
	if len(out) == 0 && n.PDBsErr == nil {
		out = append(out, doubt{text: "the simulation found no placement for its pods"})
	}
	return out
}
