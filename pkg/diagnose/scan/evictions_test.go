package scan

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

func evictedRow(name, pool, actor string, phase report.Phase) *row {
	subject := report.Subject{Kind: "Deployment", Namespace: "shop", Name: name}
	return &row{Code: report.WorkloadEvicted, Severity: report.Warning, Phase: phase, Subject: subject, Workloads: []report.Subject{subject}, pool: pool, nodes: map[string]bool{},
		finding: report.Finding{Code: report.WorkloadEvicted, Reason: trace.Underutilized, Removals: []report.Removal{{Actor: actor, Cause: trace.Underutilized}}}}
}

func TestFinishedEvictionsAreOneRowOfTheirPool(t *testing.T) {
	pool := report.Subject{Kind: "NodePool", Name: "general"}
	for name, c := range map[string]struct {
		other         *row
		rows, inFirst int
	}{
		"the same pool":       {evictedRow("c", "general", trace.Karpenter, report.PhaseOver), 1, 3},
		"another pool":        {evictedRow("c", "batch", trace.Karpenter, report.PhaseOver), 2, 2},
		"another actor":       {evictedRow("c", "general", trace.Scheduler, report.PhaseOver), 2, 2},
		"still not ready":     {evictedRow("c", "general", trace.Karpenter, report.PhaseNow), 2, 2},
		"the pool's turnover": {&row{Code: report.HighTurnover, Severity: report.Warning, Subject: pool}, 1, 2},
	} {
		rows := mergeFinishedEvictions([]*row{evictedRow("a", "general", trace.Karpenter, report.PhaseOver), evictedRow("b", "general", trace.Karpenter, report.PhaseOver), c.other})
		if len(rows) != c.rows || rows[0].Subject != pool || len(rows[0].Workloads) != c.inFirst || rows[0].Severity != report.Warning {
			t.Errorf("%s: got %d rows, the first %+v", name, len(rows), rows[0].ScanRow)
		}
	}
}
