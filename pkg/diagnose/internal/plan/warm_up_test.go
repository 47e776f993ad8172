package plan

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestOnlyANewOversizedWorkloadIsWorthAWait(t *testing.T) {
	for _, reason := range []report.Reason{staysYoung, staysVPA} {
		for _, used := range []float64{0.3, 6} {
			row := report.PlanWorkload{Reason: reason, Requested: report.PlanAmount{CPUs: 9}, Used: report.PlanAmount{CPUs: used}}
			plan := &report.Plan{Requests: &report.PlanRequests{Requested: row.Requested, Workloads: []report.PlanWorkload{row}}}
			action, _ := summary{plan: plan}.neededAction()
			if (action == report.ActionWait) != (reason == staysYoung && used < 1) {
				t.Errorf("%s, %v CPUs used: got %s", reason, used, action)
			}
		}
	}
}
