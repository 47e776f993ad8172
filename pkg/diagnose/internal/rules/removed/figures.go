package removed

import (
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// listRemovalsInFigures fills a finding's free figures with its removed pods, which scripts read. If there are more pods, the last of these
// figures counts the earlier ones.
func listRemovalsInFigures(f *check.Finding, n *facts.Node) {
	others := report.Figures(f.Figures).Without(report.FigureRemoval)
	room := report.MaxFigures - len(others)
	if room <= 0 {
		f.Figures = others
		return
	}
	named := f.Removals
	if len(named) > room {
		named = named[len(named)-room+1:]
	}
	var listed []report.Figure
	for _, removal := range named {
		text := strings.TrimSpace(removal.Subject.Name+"  "+removal.Node) + "  " + removal.Summary
		listed = append(listed, report.Figure{Kind: report.FigureRemoval, Name: n.Clocks([]time.Time{removal.At.Time}), Text: text})
	}
	if earlier := len(f.Removals) - len(named); earlier > 0 {
		listed = append(listed, report.Figure{Kind: report.FigureRemoval, Name: "more", Text: check.Plural(earlier, "pod") + ", which removals lists"})
	}
	f.Figures = slices.Concat(listed, others)
}
