package brief

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// rowCells is the room beside a label on a screen of 80 columns.
const rowCells = 68

// chooseFacts fills in the headline, the table and the facts: the cause, and then the first others.
func chooseFacts(brief *screen.Brief, r report.Report) {
	answer := *r.Answer
	var figures []report.Figure
	brief.Headline, figures = withClausesJoined(answer)
	if len(listedRemovals(r)) > 0 {
		figures = withRemovalCauses(figures, leadOf(r))
	}
	// These figures are only supporting evidence, so they do not count as omitted.
	figures = slices.DeleteFunc(figures, func(f report.Figure) bool { return f.Wide || isAutoscalerEvent(f, answer) })
	all := len(figures)

	room := screen.MaxFacts
	if table := answer.Table; table != nil && (table.Essential || !hasLongFix(answer)) {
		brief.Table = table.First(cmp.Or(table.MaxLines, screen.MaxTableRows))
	}
	if brief.Table != nil || hasDiff(answer) { // a table or diff replaces the charts
		figures = slices.DeleteFunc(figures, compose.IsPicture)
	}
	if brief.Table != nil || hasDiff(answer) || slices.ContainsFunc(figures, compose.IsPicture) {
		room = screen.MaxFactsBesideTable
	}
	figures = mostImportant(figures, room)
	brief.Facts = compose.Facts(figures)
	isShown := func(figure report.Figure) bool { return slices.Contains(figures, figure) }
	brief.OmittedFacts = compose.Facts(slices.DeleteFunc(compose.Figures(answer.Status, answer.Figures), isShown))
	brief.HasMore = len(figures) < all || (answer.Table != nil && (brief.Table == nil || brief.Table.Omitted > 0))
}

func hasLongFix(answer report.Answer) bool {
	return answer.Action == report.ActionFix && answer.Fix != nil && compose.IsLong(*answer.Fix)
}

func hasDiff(answer report.Answer) bool {
	return answer.Action == report.ActionFix && answer.Fix != nil && answer.Fix.Safer == "" && len(answer.Fix.Budgets) > 0
}

// withClausesJoined returns the headline and the figures of an answer. The time of a kill joins the headline, and the length of the last
// run joins the status, if the line has room for them.
func withClausesJoined(answer report.Answer) (headline string, figures []report.Figure) {
	headline = answer.Headline
	status := answer.Status
	headlineHasTime := false
	for _, figure := range answer.Figures {
		switch {
		case figure.Clause == "":
			figures = append(figures, figure)
		case figure.Kind == report.FigureKilled && utf8.RuneCountInString(headline+figure.Clause) <= check.LongestHeadline:
			headline += figure.Clause
			headlineHasTime = true
		case figure.Kind == report.FigureUptime && status != "" && utf8.RuneCountInString(status+figure.Clause) <= rowCells:
			status += figure.Clause
		case figure.Kind == report.FigureUptime && headlineHasTime: // it is not worth a row of its own
			figure.Wide = true
			figures = append(figures, figure)
		default:
			figures = append(figures, figure)
		}
	}
	return headline, compose.Figures(status, figures)
}

// isAutoscalerEvent reports whether a figure quotes the autoscaler's event about a cause that the answer says in its own words.
func isAutoscalerEvent(figure report.Figure, answer report.Answer) bool {
	explained := answer.Table != nil || answer.Action == report.ActionFix || report.Figures(answer.Figures).Has(report.FigureCause)
	return figure.Kind == report.FigureStatus && answer.Code.Group() == report.GroupShrinking && explained
}

// mostImportant keeps the rows of a picture, a run that the user waited for, and so many others. It drops those of the lowest rank first,
// and of equal ones the last.
func mostImportant(figures report.Figures, room int) (kept []report.Figure) {
	stays := func(figure report.Figure) bool { return compose.IsPicture(figure) || figure.Kind == report.FigureRun }
	if figures.Has(report.FigureRun) {
		room = min(room, screen.MaxFacts-1)
	}
	others := slices.DeleteFunc(slices.Clone(figures), stays).Top(room)
	for _, figure := range figures {
		if stays(figure) {
			kept = append(kept, figure)
		} else if len(others) > 0 && others[0] == figure {
			kept = append(kept, figure)
			others = others[1:]
		}
	}
	return kept
}
