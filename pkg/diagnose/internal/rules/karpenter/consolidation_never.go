package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(ofPool(consolidationNever), report.ConsolidationNever)
	poolRule(consolidationNever, report.ConsolidationNever)
}

// consolidationNever: without a duration in consolidateAfter no node of the
// pool ever becomes consolidatable, and so none is removed as empty either
// (Karpenter 1.14, pkg/controllers/disruption/emptiness.go and
// consolidation.go: ShouldDisrupt).
func consolidationNever(p *Pool) []check.Finding {
	after := p.Object.Disruption().ConsolidateAfter
	if p.IsStatic() || after.Set {
		return nil
	}
	value, says, detail := after.Text, "consolidateAfter is Never", ""
	if !after.IsNever() {
		value, says, detail = "(absent)", "consolidateAfter is absent", " from the stored object, which Karpenter treats as Never"
	}
	f := check.NewFinding(report.ConsolidationNever, report.Proven, p.Subject(),
		fmt.Sprintf("NodePool %s never consolidates empty or underutilized nodes: %s.", p.Object.Name, says+detail),
		p.Field("spec.disruption.consolidateAfter", value, "no node of the NodePool becomes Consolidatable"))
	f.Because = append(f.Because, p.quotes(unconsolidatable, karpenter.ConsolidationDisabled(p.Object.Name))...)
	f.Remedies = p.fixesFor(disruption.CheckConsolidationNever)
	f.Headline = "consolidation is disabled: " + says
	return []check.Finding{f}
}

// quotes is the last event with this message on any node of the pool.
func (p *Pool) quotes(reason, message string) []report.Evidence {
	for _, node := range p.Members {
		if found := p.nodeOf(node).events.messageEvidence(reason, message); len(found) > 0 {
			return found
		}
	}
	return nil
}
