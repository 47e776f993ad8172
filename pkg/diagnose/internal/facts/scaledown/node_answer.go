package scaledown

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// coveredByNeed reports whether a finding about the NodePool adds nothing to the need that leads.
func coveredByNeed(lead, f report.Finding) bool {
	return f.Code == report.NodePoolLimitReached && lead.Code == report.PodsFitNowhere && lead.Reason == "LimitsExceeded" ||
		f.Code == report.BudgetOneBarsMultiNode && f.Severity == report.Info && lead.Code.Has(report.Need)
}

// FoldBlockers keeps the screen from repeating what the answer about a node covers, and from offering fixes that free nothing.
func FoldBlockers(blockers []Cause, findings []report.Finding, lead int, d *check.Draft) {
	if !Blocks(findings[lead]) {
		return
	}
	needed := d.Code.Has(report.Need) && Consolidates(findings)
	var joined, freed bool
	if fix := check.FixOf(d.Remedies); fix != nil && fix.Check != nil {
		joined, freed = fix.Check.Reason == ReasonAllBlockers, len(fix.Check.Frees) > 0
	}
	for i, f := range findings {
		settled := needed || joined || f.Code.Has(report.Need) && (freed || f.Consequence)
		if i != lead && (coveredByNeed(findings[lead], f) || Blocks(f) && settled) {
			findings[i].Repeats = true
		}
	}
	var names []string
	for _, cause := range blockers {
		names = append(names, cause.Name)
	}
	if needed && len(names) > 0 {
		d.Figures = append(slices.Clip(d.Figures), report.Figure{Name: "note", Text: "Also blocked by " + Some(names) + ". The node is needed regardless."})
	}
}
