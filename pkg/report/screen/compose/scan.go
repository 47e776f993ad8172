package compose

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// ScanKept returns the table of the objects that block the scale-down of nodes, with the saving of each fix.
func ScanKept(kept []report.ScanBlocker) screen.Table {
	t := screen.Table{Noun: "row", Columns: []screen.Column{{Head: "POOL"}, {Head: "NODES", Right: true}, {Head: "SAVES", Right: true}, {Head: "OWNER"}, {Head: "KEPT BY"}}}
	for _, blocker := range kept {
		saves := "-"
		if blocker.Saves != nil {
			saves = strings.Replace(CostPerMonth(*blocker.Saves), "/month", "/mo", 1)
		}
		if blocker.Accepted {
			blocker.Summary += " (accepted)"
		}
		t.Add(blocker.Pool, strconv.Itoa(blocker.Nodes), saves, cmp.Or(blocker.Owner, "-"), blocker.Summary)
	}
	if !slices.ContainsFunc(kept, func(blocker report.ScanBlocker) bool { return blocker.Owner != "" }) {
		t.Drop("OWNER")
	}
	return t
}

// ScanRow returns the whole screen of a row of a scan, with all of its facts.
func ScanRow(row report.ScanRow) screen.Screen {
	answer := *row.Answer
	answer.Brief = nil
	return Whole(report.Report{Answer: &answer, Findings: []report.Finding{{Severity: row.Severity}}})
}
