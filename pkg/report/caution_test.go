package report

import (
	"slices"
	"testing"
)

func TestCautionsAreOrderedAndDistinct(t *testing.T) {
	shared := Warn(CautionNote, "n.").Warn(CautionRestart, "r.")
	all := shared.Warn(CautionDataLoss, "d.").Warn(CautionReverted, "").And(shared)
	if all.String() != "d. r. n." || all.Essential().String() != "d. r." || shared.String() != "r. n." {
		t.Errorf("all %q, essential %q, shared %q", all, all.Essential(), shared)
	}
}

func TestTopDropsFiguresByRank(t *testing.T) {
	usage := Figure{Name: "usage"}
	limit := Figure{Name: "limit"}
	uptime := FigureUptime.Row("1h")
	cause := FigureCause.Row("why")
	all := Figures{usage, uptime, limit, cause}
	for n, want := range [][]Figure{{}, {cause}, {usage, cause}, {usage, limit, cause}, all, all} {
		if got := all.Top(n); !slices.Equal(got, want) {
			t.Errorf("Top(%d) = %v, want %v", n, got, want)
		}
	}
}
