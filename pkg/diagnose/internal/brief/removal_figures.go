package brief

import (
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withRemovalFigures returns an answer's figures after those that list its removed pods, which scripts read. If there are more pods than
// free figures, each figure stands for one cause.
func withRemovalFigures(figures []report.Figure, removals []report.Removal, now time.Time) []report.Figure {
	figures = report.Figures(figures).Without(report.FigureRemoval)
	room := max(report.MaxFigures-len(figures), 0)
	groups := slices.Collect(slices.Chunk(removals, 1))
	if len(groups) > room {
		groups = groupByCause(removals)
	}
	var listed []report.Figure
	for i, group := range groups[:min(len(groups), room)] {
		figure := removalFigure(group, now)
		if rest := groups[i:]; i == room-1 && len(rest) > 1 {
			figure.Name = "more"
			figure.Text = check.Plural(len(slices.Concat(rest...)), "pod") + " for other causes, which the finding's removals list"
		}
		listed = append(listed, figure)
	}
	return append(listed, figures...)
}

// removalFigure describes removals with the same cause. Its name is the time of the latest.
func removalFigure(group []report.Removal, now time.Time) report.Figure {
	latest := group[0]
	pods := strings.TrimSpace(latest.Subject.Name + "  " + latest.Node)
	if len(group) > 1 {
		pods = check.Plural(len(group), "pod")
	}
	return report.Figure{Kind: report.FigureRemoval, Name: formatClockTime(latest.At.Time, now) + " UTC", Text: pods + "  " + latest.Summary}
}
