package render

import (
	"charm.land/lipgloss/v2"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// On the default screen, color shows importance: the title, the cause and the action stand out, and yellow means harm.

func (p palette) title(tone screen.Tone) lipgloss.Style {
	switch tone {
	case screen.Bad:
		return p.critical
	case screen.Good:
		return p.good
	}
	return p.strong
}

// row returns the styles of a row's label and of its text.
func (p palette) row(label screen.Label) (ofLabel, ofText lipgloss.Style) {
	switch {
	case label.IsAction():
		return p.info, p.strong
	case label == screen.Cause:
		return p.strong, p.strong
	case label == screen.Warning:
		return p.warning, p.doubtful
	case label == screen.Evidence:
		return p.faint, p.faint
	}
	return p.faint, p.plain
}

func (p palette) diff(sign screen.DiffSign) lipgloss.Style {
	switch sign {
	case screen.Added:
		return p.added
	case screen.Removed:
		return p.removed
	}
	return p.plain
}

// ofScanRow returns the style of a problem's reason.
func (p palette) ofScanRow(row report.ScanRow) lipgloss.Style {
	switch {
	case row.Accepted || row.Over:
		return p.faint
	case row.Severity == report.Critical || row.Down > 0:
		return p.removed
	case row.Severity == report.Warning:
		return p.doubtful
	}
	return p.plain
}
