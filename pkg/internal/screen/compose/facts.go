package compose

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Figures returns the figures of an answer below its status. The uptime shares the figure of the time at which it ended.
func Figures(status string, all []report.Figure) (figures []report.Figure) {
	if status != "" {
		figures = append(figures, report.FigureStatus.Row(status))
	}
	for _, figure := range all {
		last := len(figures) - 1
		if figure.Kind == report.FigureUptime && last >= 0 && figures[last].Kind == report.FigureKilled && figures[last].Marks == "" {
			figures[last].Text += "; uptime " + figure.Text
			continue
		}
		figures = append(figures, figure)
	}
	return figures
}

// Facts returns a row for each figure. Rows that follow each other share their label.
func Facts(figures []report.Figure) (rows []screen.Row) {
	above := screen.Row{}
	for _, figure := range figures {
		row := factOf(figure)
		repeatsLabel := row.Label == above.Label && row.Number == above.Number
		above = row
		if repeatsLabel {
			row.Label = screen.NoLabel
		}
		rows = append(rows, row)
	}
	return rows
}

func factOf(figure report.Figure) screen.Row {
	row := screen.FigureRow(figure.Name, figure.Text)
	switch {
	case figure.ShownAs != screen.NoLabel:
		row = figure.ShownAs.Row(figure.Text)
	case figure.Kind == report.FigureKilled:
		row = screen.When.Row(figure.Text)
	}
	row.Share = figure.Share
	row.Marks = figure.Marks
	return row
}

// IsPicture reports whether a figure is a row of a map or a timeline, or its legend. Together they are one picture, which is shown whole or
// not at all.
func IsPicture(figure report.Figure) bool {
	label := factOf(figure).Label
	return (strings.TrimSpace(figure.Marks) != "" && figure.Kind != report.FigureRun) || label == screen.NUMA || label == screen.NoLabel
}
