package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(nodePolicyWhenEmpty, report.PolicyWhenEmpty)
	poolRule(policyWhenEmpty, report.PolicyWhenEmpty)
}

// policyWhenEmpty reports a pool that consolidates only empty nodes, and has nodes with pods to move (Karpenter 1.14,
// pkg/controllers/disruption/consolidation.go: ShouldDisrupt).
func policyWhenEmpty(p *Pool) []check.Finding {
	if !p.ConsolidatesOnlyEmpty() || p.PodsErr != nil {
		return nil
	}
	var busy []string
	for _, n := range p.Members {
		if n.Managed() && !n.MarkedForDeletion() && !disruption.IsEmpty(n.Pods, p.Release.Rules) {
			busy = append(busy, n.Name())
		}
	}
	if len(busy) == 0 {
		return nil
	}
	f := check.NewFinding(report.PolicyWhenEmpty, report.Proven, p.Subject(),
		fmt.Sprintf("NodePool %s consolidates only empty nodes (consolidationPolicy WhenEmpty), and %d of its %s have pods to move: %s.", p.Object.Name, len(busy), check.Plural(len(p.Members), "node"), check.JoinFirstFew(busy)),
		p.Field("spec.disruption.consolidationPolicy", string(karpenter.WhenEmpty), "nodes with pods to reschedule are never consolidated, however underutilized"))
	f.Because = append(f.Because, p.quotes(unconsolidatable, karpenter.PolicyWhenEmpty(p.Object.Name, p.Release.Rules))...)
	f.Remedies = p.fixesFor(disruption.CheckPolicyWhenEmpty)
	f.Headline = fmt.Sprintf("consolidationPolicy is WhenEmpty, and %d of %d nodes run pods", len(busy), len(p.Members))
	return []check.Finding{f}
}

// nodePolicyWhenEmpty reports a node that has pods to move, in a pool that consolidates only empty nodes.
func nodePolicyWhenEmpty(n *nodeCase) []check.Finding {
	if n.pool == nil || !n.State.Managed() || n.isLeaving() || !n.pool.ConsolidatesOnlyEmpty() || n.PodsErr != nil || disruption.IsEmpty(n.State.Pods, n.Release.Rules) {
		return nil
	}
	var pods []string
	var because []report.Evidence
	for _, pod := range n.State.Pods {
		if !disruption.IsReschedulable(pod) {
			continue
		}
		cost := disruption.EvictionCost(pod, n.Release.Rules)
		if n.Release.Rules.EmptyByCost && cost <= 0 {
			continue // this Karpenter version treats a node with only such pods as empty
		}
		pods = append(pods, pod.Namespace+"/"+pod.Name)
		if len(because) < scaledown.MaxNamed {
			because = append(because, scaledown.PodFieldEvidence(pod, "spec.nodeName", pod.Spec.NodeName, fmt.Sprintf("would have to be moved (eviction cost %.4g)", cost)))
		}
	}
	f := check.NewFinding(report.PolicyWhenEmpty, report.Proven, n.Subject(),
		fmt.Sprintf("%s is not empty, and NodePool %s consolidates only empty nodes (consolidationPolicy WhenEmpty): %s would have to be moved, %s.", n.Title(), n.pool.Object.Name, check.Plural(len(pods), "pod"), check.JoinFirstFew(pods)),
		n.pool.Field("spec.disruption.consolidationPolicy", string(karpenter.WhenEmpty), "nodes with pods to reschedule are never consolidated, however underutilized"))
	f.Because = append(append(f.Because, because...), n.events.messageEvidence(unconsolidatable, karpenter.PolicyWhenEmpty(n.pool.Object.Name, n.Release.Rules))...)
	f.Remedies = fixesFor(n, disruption.CheckPolicyWhenEmpty)
	f.Headline = "consolidationPolicy is WhenEmpty, and the node runs " + check.Plural(len(pods), "pod")
	return []check.Finding{f}
}
