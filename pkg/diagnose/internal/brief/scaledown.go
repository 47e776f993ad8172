package brief

import (
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// scaleDownTable lists why the nodes of a pool stay, or the blockers of a node. It is nil if the headline says it all.
func scaleDownTable(r report.Report) *screen.Table {
	switch {
	case r.Pool != nil && len(r.Pool.Causes) > 1 && !r.Answer.Code.Has(report.Churn):
		table := &screen.Table{Columns: []screen.Column{{Head: "NODES", Right: true}, {Head: "KEPT BY"}}, Noun: "cause"}
		for _, cause := range r.Pool.Causes {
			table.Add(strconv.Itoa(cause.Nodes), cause.Summary)
		}
		return table
	case r.Consolidation != nil && len(r.Consolidation.BlockedBy) > 1:
		table := &screen.Table{Columns: screen.Columns("BLOCKED BY"), Noun: "blocker"}
		for _, blocker := range r.Consolidation.BlockedBy {
			table.Add(blocker.Summary)
		}
		return table
	}
	return nil
}
