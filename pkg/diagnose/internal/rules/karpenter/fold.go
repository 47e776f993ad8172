package karpenter

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// mergedNodeFindings returns the merged findings and verdicts of the pool's nodes. It skips the node rules whose codes the pool's own rules
// report.
func (p *Pool) mergedNodeFindings(otherRules func(*scaledown.Node) []check.Finding, tally *scaledown.Tally) []check.Finding {
	var rules []check.Rule[*nodeCase]
	for _, r := range nodeRules {
		if !reportedByPoolRules(r.Codes) {
			rules = append(rules, r)
		}
	}
	var found, verdicts []check.Finding
	seen := map[string]bool{}
	for _, node := range p.Members {
		if node.Node == nil && p.NodesErr != nil {
			continue // the Node may exist but was not read, so nothing can be concluded
		}
		n := p.nodeOf(node)
		n.recordGaps()
		nodeFindings := append(n.markTransient(check.Apply(rules, n)), otherRules(n.Node)...)
		n.promoteImminentExpiry(nodeFindings)
		verdicts = append(verdicts, n.verdictFindings()...)
		n.addToTally(tally, nodeFindings)
		if reported := n.verdict().reported; reported != nil && !node.Managed() {
			nodeFindings = append(nodeFindings, *reported)
		}
		for _, f := range nodeFindings {
			if f.Code == report.PriceUnknown { // merged into one finding for the pool, like the verdicts
				verdicts = append(verdicts, f)
				continue
			}
			if key := fmt.Sprintf("%s %+v %s %s", f.Code, f.Subject, f.Reason, f.Key); !seen[key] {
				seen[key] = true
				found = append(found, f)
			}
		}
	}
	tally.SortFindings(found)
	return append(scaledown.CollapseFindings(p.Subject(), found), p.mergeByCode(verdicts)...)
}

// reportedByPoolRules reports whether each of the codes belongs to a pool rule or a budget rule.
func reportedByPoolRules(codes []report.Code) bool {
	for _, code := range codes {
		reported := false
		for _, r := range poolRules {
			reported = reported || slices.Contains(r.Codes, code)
		}
		for _, r := range budgetRules {
			reported = reported || slices.Contains(r.Codes, code)
		}
		if !reported {
			return false
		}
	}
	return true
}

// mergeByCode merges the verdicts of single nodes, and their findings of an unknown price, into one finding for each code.
func (p *Pool) mergeByCode(findings []check.Finding) []check.Finding {
	var out []check.Finding
	for _, code := range append(slices.Clone(verdictCodes), report.PriceUnknown) {
		var matching []check.Finding
		for _, f := range findings {
			if f.Code == code {
				matching = append(matching, f)
			}
		}
		switch len(matching) {
		case 0:
		case 1:
			out = append(out, matching...)
		default:
			out = append(out, p.mergeFindings(code, matching))
		}
	}
	return out
}

// mergeFindings merges the findings of several nodes with the same code into one finding for the pool, with the lowest of their
// confidences.
func (p *Pool) mergeFindings(code report.Code, findings []check.Finding) check.Finding {
	var names []string
	confidence := report.Proven
	for _, f := range findings {
		names = append(names, f.Subject.Name)
		if f.Confidence.Rank() > confidence.Rank() {
			confidence = f.Confidence
		}
	}
	slices.Sort(names)
	text := ""
	headline := ""
	remedy := check.Remedy{Summary: "Explain one of these nodes to see where its pods fit, or which data is missing.", Steps: change.ExplainNode(names[0])}
	switch code {
	case report.ProbablyRemovable:
		headline = "%d of %d nodes have no known blocker"
		text = "No known blocker applies to %d of the %s of NodePool %s, each evaluated alone: %s; fewer can be removed together if they need each other's free capacity or the disruption budgets allow fewer."
	case report.ConsolidationRecheckDue:
		headline = "%d of %d nodes have no known blocker; Karpenter retries within 5m"
		text = "No known blocker applies to %d of the %s of NodePool %s, but Karpenter may not evaluate them until 5m after the last cluster change: %s."
	case report.PriceUnknown:
		headline = "the prices of %d of %d nodes are unknown"
		text = "The prices of %d of the %s of NodePool %s are not known; the savings from removing them, their rank among candidates and whether other types are cheaper cannot be computed: %s."
		remedy = scaledown.MissingPricesFix()
	default:
		if advice := scaledown.SaveAdvice(p.Cluster.Cluster, true); advice != nil {
			remedy = advice[0]
		}
		headline = "the data does not show whether %d of %d nodes can be consolidated"
		text = "For %d of the %s of NodePool %s, the data does not show whether Karpenter can remove them: %s."
	}
	f := check.NewFinding(code, confidence, p.Subject(), fmt.Sprintf(text, len(findings), check.Plural(len(p.Members), "node"), p.Object.Name, check.JoinFirstFew(names)))
	f.Headline = fmt.Sprintf(headline, len(findings), len(p.Members))
	if code == report.ShrinkBlockerUnknown {
		f.Figures = causeOfNode(findings, names[0])
	}
	f.Because = scaledown.SampleEvidence(findings)
	f.Remedies = []check.Remedy{remedy}
	return f
}

// causeOfNode returns the cause in the finding about one node. It names the node, because the others may have another.
func causeOfNode(findings []check.Finding, node string) []report.Figure {
	own := findings[slices.IndexFunc(findings, func(f check.Finding) bool { return f.Subject.Name == node })]
	if len(own.Figures) == 0 {
		return nil
	}
	cause := own.Figures[0]
	cause.Text = "Node " + node + ": " + cause.Text
	return []report.Figure{cause}
}
