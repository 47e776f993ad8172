package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(ofPool(staticNodePool), report.StaticNodePool)
	poolRule(staticNodePool, report.StaticNodePool)
}

// staticNodePool: a pool of a fixed number of nodes is neither emptied nor
// consolidated; only spec.replicas shrinks it (Karpenter 1.14,
// pkg/controllers/static).
func staticNodePool(p *Pool) []check.Finding {
	if !p.IsStatic() {
		return nil
	}
	s := disruption.StaticOf(p.Object, p.nodesOf[p.Object.Name])
	running := fmt.Sprintf(" with %s running", check.Plural(s.Running, "node"))
	surplus := ""
	switch {
	case p.ClaimsErr != nil:
		running = ""
	case s.Surplus() > 0:
		surplus = fmt.Sprintf("; the surplus of %d is deleted immediately, regardless of disruption budgets", s.Surplus())
	}
	f := check.NewFinding(report.StaticNodePool, report.Proven, p.Subject(),
		fmt.Sprintf("NodePool %s is static: spec.replicas is %d%s, and consolidation never removes its nodes, even empty ones%s.", p.Object.Name, s.Replicas, running, surplus),
		p.Field("spec.replicas", fmt.Sprint(s.Replicas), "the number of nodes that Karpenter maintains; consolidationPolicy and consolidateAfter are ignored"))
	fewer := max(s.Replicas-1, 0)
	r := check.Remedy{
		Summary:  fmt.Sprintf("Lower spec.replicas to %d to remove one node.", fewer),
		Steps:    p.editor.patchSpec(fewer, "replicas"),
		Cautions: report.Warn(report.CautionAvailability, "Karpenter picks the surplus nodes and deletes them immediately, regardless of disruption budgets."),
	}
	if p.ClaimsErr == nil {
		f.Arithmetic = fmt.Sprintf("%d running - %d replicas: surplus %d; %d more await replacements", s.Running, s.Replicas, s.Surplus(), s.Pending)
		after := s
		after.Replicas = fewer
		r.Effect = fmt.Sprintf("a surplus of %d", after.Surplus())
	}
	f.Remedies = []check.Remedy{r}
	f.Headline = "the static NodePool always keeps " + check.Plural(s.Replicas, "node") + " (spec.replicas)"
	if waiting := p.eligiblePods(); len(waiting) > 0 { // with fewer nodes, running pods would wait too
		f.Figures = p.waitingRows(waiting, false)
		f.ShortFix = "explain the Pending pod"
		f.Remedies = []check.Remedy{check.Next("The pool has no node to spare, and adds none for a Pending pod. Raise spec.replicas, or move that pod.",
			change.ExplainPod(waiting[0].Namespace, waiting[0].Name))}
	}
	return []check.Finding{f}
}

// ofPool lets a rule of pools speak in the report of a node.
func ofPool(find func(*Pool) []check.Finding) func(*nodeCase) []check.Finding {
	return func(n *nodeCase) []check.Finding {
		if n.pool == nil || !n.State.Managed() {
			return nil
		}
		return find(n.pool)
	}
}
