package karpenter

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// departureFigures returns the rows with the reason, the replacement and the saving of a node that is leaving.
func departureFigures(departure scaledown.Departure) (rows []report.Figure) {
	if departure.Reason != "" {
		rows = append(rows, report.FigureCause.Row(departure.CauseText()))
	}
	var names, clauses []string
	for _, node := range departure.Replacements {
		names = append(names, fmt.Sprintf("%s (%s)", node.Name, cmp.Or(check.Truncate(node.InstanceType, 40), "type not known yet")))
	}
	if len(names) > 0 {
		clauses = append(clauses, "replaced by "+screen.FirstNames(names))
	}
	if saving := departure.HourlySaving; saving != nil && *saving > 0 && departure.Reason != turnover.Drifted {
		clauses = append(clauses, "saves "+check.FormatMonthlyCost(*saving))
	}
	if len(clauses) > 0 {
		rows = append(rows, report.Figure{Name: "replacement", Label: screen.Node, Text: strings.Join(clauses, "; ")})
	}
	return rows
}

// announcedConsolidation reports a node that Karpenter is about to consolidate, although the simulation cannot show it.
func (n *nodeCase) announcedConsolidation() check.Finding {
	departure := scaledown.DepartureOf(n.Cluster.Cluster, n.State)
	f := check.NewFinding(report.ProbablyRemovable, report.Likely, n.Subject(),
		fmt.Sprintf("Karpenter announced the consolidation of %s at %s, and will probably begin it within seconds.", lowerTitle(n), check.UTC(departure.At.Time)), departure.Evidence)
	f.Reason = departure.Reason
	f.Headline = "Karpenter has announced its consolidation (ConsolidationCandidate)"
	f.Remedies = []check.Remedy{check.Wait("Karpenter validates that for 15s, and then disrupts the node.")}
	return f
}

// announcements returns a finding for each node of the pool whose consolidation Karpenter has announced.
func (p *Pool) announcements() (found []check.Finding) {
	for _, node := range p.Members {
		if scaledown.DepartureOf(p.Cluster.Cluster, node).IsAnnounced() {
			found = append(found, p.nodeOf(node).announcedConsolidation())
		}
	}
	return found
}
