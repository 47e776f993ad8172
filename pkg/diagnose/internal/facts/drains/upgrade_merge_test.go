package drains

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func TestRareHarm(t *testing.T) {
	// Each letter is an order, and names the workload that is down in it.
	for victims, want := range map[string]report.UpgradeOutcome{
		".a..........": report.UpgradeInterrupted,
		".aa.........": report.UpgradeDown,
		".abcd.......": report.UpgradeDown,
		".a":           report.UpgradeDown,
	} {
		var runs sample
		for _, name := range victims {
			run := Effects{}
			if owner := (workload.Subject{Name: string(name)}); name != '.' {
				run[owner] = []Effect{{Outcome: report.UpgradeDown, Cause: Pod{Workload: owner}}}
			}
			runs = append(runs, run)
		}
		if got := runs.merged()[workload.Subject{Name: "a"}]; len(got) != 1 || got[0].Outcome != want || !got[0].Possible {
			t.Errorf("%s: got %+v, want possibly %s", victims, got, want)
		}
	}
}
