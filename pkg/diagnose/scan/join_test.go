package scan

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

func TestEvictedPodsRepresentTheEvictionsOfTheirWorkload(t *testing.T) {
	for name, c := range map[string]struct {
		workload string
		code     report.Code
		over     bool
		wantRows int
	}{
		"the same evictions": {"web", report.EvictedNodePressure, false, 0},
		"another workload":   {"db", report.EvictedNodePressure, false, 1},
		"another cause":      {"web", report.EvictedLocalStorage, false, 1},
		"older evictions":    {"web", report.EvictedNodePressure, true, 1},
	} {
		rows := [][]*row{
			{{Code: report.WorkloadEvicted, finding: report.Finding{Code: report.WorkloadEvicted, Reason: trace.NodePressure, OfWorkload: true}}},
			{{Code: c.code, Over: c.over, finding: report.Finding{Code: c.code}}},
		}
		dropRepeatedEvictions([]Judged{{Of: report.Subject{Name: "web"}}, {Of: report.Subject{Name: c.workload}}}, rows)
		if len(rows[0]) != c.wantRows || len(rows[1]) != 1 {
			t.Errorf("%s: got %d and %d rows, want %d and 1", name, len(rows[0]), len(rows[1]), c.wantRows)
		}
	}
}
