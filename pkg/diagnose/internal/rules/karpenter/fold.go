package karpenter

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ofNodes are the findings of the pool's nodes, folded, and their verdicts.
// Rules whose codes the pool's own rules give are left to those.
func (p *Pool) ofNodes(ofPool []report.Finding, others func(*scaledown.Node) []report.Finding, nodes *scaledown.Tally) []report.Finding {
	var rules []check.Rule[*nodeCase]
	for _, r := range nodeRules {
		if !saidOfPools(r.Codes) {
			rules = append(rules, r)
		}
	}
	var found, verdicts []report.Finding
	seen := map[string]bool{}
	for _, node := range p.Members {
		if node.Node == nil && p.NodesErr != nil {
			continue // of what is not known of it nothing follows
		}
		n := p.nodeOf(node)
		n.missing()
		ofNode := append(check.Apply(rules, n), others(n.Node)...)
		all := slices.Concat(ofPool, ofNode)
		verdict := n.verdict(all)
		verdicts = append(verdicts, verdict...)
		n.count(nodes, append(all, verdict...))
		for _, f := range ofNode {
			if f.Code == report.PriceUnknown {
				verdicts = append(verdicts, f)
				continue
			}
			if key := fmt.Sprintf("%s %+v %s %s", f.Code, f.Subject, f.Reason, f.Key); !seen[key] {
				seen[key] = true
				found = append(found, f)
			}
		}
	}
	nodes.Sort(found)
	return append(scaledown.FoldFor(p.Subject(), found), p.together(verdicts)...)
}

func saidOfPools(codes []report.Code) bool {
	for _, code := range codes {
		said := false
		for _, r := range poolRules {
			said = said || slices.Contains(r.Codes, code)
		}
		for _, r := range budgetRules {
			said = said || slices.Contains(r.Codes, code)
		}
		if !said {
			return false
		}
	}
	return true
}
