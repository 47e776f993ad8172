package report_test

import (
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestCautionsAreOrderedAndDistinct(t *testing.T) {
	shared := report.Warn(report.CautionNote, "n.").Warn(report.CautionRestart, "r.")
	all := shared.Warn(report.CautionDataLoss, "d.").Warn(report.CautionReverted, "").And(shared)
	if all.String() != "d. r. n." || all.Essential().String() != "d. r." || shared.String() != "r. n." {
		t.Errorf("all %q, essential %q, shared %q", all, all.Essential(), shared)
	}
}

func TestTopDropsFiguresByRank(t *testing.T) {
	usage := report.Figure{Name: "usage"}
	limit := report.Figure{Name: "limit"}
	uptime := report.FigureUptime.Row("1h")
	cause := report.FigureCause.Row("why")
	all := report.Figures{usage, uptime, limit, cause}
	for n, want := range [][]report.Figure{{}, {cause}, {usage, cause}, {usage, limit, cause}, all, all} {
		if got := all.Top(n); !slices.Equal(got, want) {
			t.Errorf("Top(%d) = %v, want %v", n, got, want)
		}
	}
}
