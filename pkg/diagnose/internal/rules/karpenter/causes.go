package karpenter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// blockerNames are the blockers of single nodes that have no owner.
var blockerNames = map[report.Code]string{
	report.NodeDoNotDisrupt:            "karpenter.sh/do-not-disrupt on the node",
	report.ConsolidateAfterRunning:     "consolidateAfter has not elapsed",
	report.DestinationConsolidateAfter: "consolidateAfter of the nodes that would take the pods",
	report.NodeClaimNotInitialized:     "the NodeClaim is not initialized",
	report.NodeNominated:               "nomination for a pending pod",
	report.NodePoolNotFound:            "NodePool not found",
	report.MissingPriceLabels:          "missing instance type, zone or capacity type label",
	report.NodeRebooting:               "reboot for repair",
}

// Blockers names everything that blocks a node of Karpenter's, given what the rules found of it.
func (c *Cluster) Blockers(n *scaledown.Node, found []report.Finding) []scaledown.Cause {
	return c.nodeOf(n.State).causes(found)
}

// causes are the node's blockers, each once. Those of its NodePool come first.
func (n *nodeCase) causes(found []report.Finding) []scaledown.Cause {
	if !n.State.Managed() || n.going() {
		return nil
	}
	out := n.poolCauses()
	add := func(f report.Finding, name string) {
		if !slices.ContainsFunc(out, func(c scaledown.Cause) bool { return c.Name == name }) {
			out = append(out, scaledown.Cause{Code: f.Code, Key: f.Key, Name: name})
		}
	}
	for _, f := range found {
		switch {
		case f.Code == report.PDBBlocks:
			namespace, name, _ := strings.Cut(f.Key, "/")
			add(f, scaledown.PDBName(f.Key, n.pdbNamed(namespace, name)))
		case f.Code == report.SeveralPDBs:
			add(f, "overlapping PDBs "+check.Cut(f.Key, 200))
		case f.Code == report.PodDoNotDisrupt:
			for _, b := range n.blocked(disruption.CheckPodDoNotDisrupt) {
				if pod := n.PodNamed(b.Pod.Namespace, b.Pod.Name); pod != nil {
					add(f, "karpenter.sh/do-not-disrupt on "+scaledown.OwnerName(pod))
				}
			}
		case f.Code == report.PodsFitNowhere && f.Reason == limitsExceeded && n.drifted():
			add(f, "spec.limits."+f.Key+", which prevents a replacement")
		case blockerNames[f.Code] != "":
			add(f, blockerNames[f.Code])
		}
	}
	return out
}

// poolCauses are the settings of the node's NodePool that block it.
func (n *nodeCase) poolCauses() (out []scaledown.Cause) {
	p := n.pool
	switch {
	case p == nil:
		return nil
	case p.Static():
		return []scaledown.Cause{{Code: report.StaticNodePool, Name: "spec.replicas of the static NodePool"}}
	case !p.Object.Disruption().ConsolidateAfter.Set:
		out = append(out, scaledown.Cause{Code: report.ConsolidationNever, Name: "consolidateAfter: Never"})
	case p.OnlyEmpty() && n.PodsErr == nil && !n.Empty():
		out = append(out, scaledown.Cause{Code: report.PolicyWhenEmpty, Name: "consolidationPolicy: WhenEmpty"})
	}
	reasons := []karpenter.Reason{n.disruptionReason()}
	if n.drifted() {
		reasons = append(reasons, karpenter.Drifted)
	}
	for _, reason := range reasons {
		s, _ := p.stateOf(reason)
		switch {
		case !p.closed(reason):
		case s.Allowance.Err != nil:
			return append(out, scaledown.Cause{Code: report.BudgetInvalid, Name: "an invalid disruption budget"})
		case p.IsUsedUp(s):
			out = append(out, scaledown.Cause{Code: report.BudgetUsedUp, Key: string(reason), Name: fmt.Sprintf("disruption budget for %s is used up", reason)})
		case s.changes:
			out = append(out, scaledown.Cause{Code: report.BudgetZeroNow, Key: string(reason), Name: fmt.Sprintf("disruption budget [%d]: 0 for %s until %s", s.Allowance.DecidedBy[0], reason, p.Clock(s.until))})
		default:
			out = append(out, scaledown.Cause{Code: report.BudgetZeroAlways, Key: string(reason), Name: fmt.Sprintf("disruption budget [%d]: 0 for %s", s.Allowance.DecidedBy[0], reason)})
		}
	}
	return out
}

func (n *nodeCase) drifted() bool {
	return n.State.NodeClaim != nil && n.State.NodeClaim.IsTrue(karpenter.ConditionDrifted)
}
