package scan

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// An autoscaler that repacks a pool evicts the pods of many workloads. This file makes one row of those that serve again.

// isByAutoscaler reports whether a finding is about the pods that an autoscaler removed with their nodes.
func isByAutoscaler(f report.Finding) bool {
	return slices.ContainsFunc(f.Removals, func(r report.Removal) bool {
		return r.Cause == f.Reason && (r.Actor == trace.Karpenter || r.Actor == trace.ClusterAutoscaler)
	})
}

func (r *row) isFinishedEviction() bool {
	return r.Code == report.WorkloadEvicted && r.Phase == report.PhaseOver && len(r.DownWorkloads) == 0 && isByAutoscaler(r.finding)
}

func (r *row) isTurnover() bool {
	return r.Code == report.HighTurnover || r.Code == report.NodesReplaced
}

// mergeFinishedEvictions merges the finished evictions of each pool into one row, which is that of its turnover unless they are more severe.
func mergeFinishedEvictions(rows []*row) []*row {
	for _, r := range rows {
		if r.isFinishedEviction() && r.pool != "" {
			r.Subject = report.Subject{Kind: "NodePool", Name: r.pool}
		}
	}
	rows = mergeByKey(rows, func(r *row) (string, report.Subject, bool) { return r.pool, report.Subject{}, r.isFinishedEviction() })
	absorbed := map[*row]bool{}
	for _, evicted := range rows {
		if !evicted.isFinishedEviction() {
			continue
		}
		i := slices.IndexFunc(rows, func(r *row) bool { return r.isTurnover() && r.Subject == evicted.Subject })
		if i < 0 {
			continue
		}
		if evicted.Severity.Rank() < rows[i].Severity.Rank() {
			evicted.Since = cmp.Or(rows[i].Since, evicted.Since)
			absorbed[rows[i]] = true
		} else {
			rows[i].takeWorkloadsOf(evicted)
			absorbed[evicted] = true
		}
	}
	return slices.DeleteFunc(rows, func(r *row) bool { return absorbed[r] })
}

// takeWorkloadsOf lets a filter by name or owner find the row of a pool, which stands for another.
func (r *row) takeWorkloadsOf(other *row) {
	r.Workloads = other.Workloads
	r.TopWorkloads = other.TopWorkloads
	for _, owner := range append([]string{other.Owner}, other.Owners...) {
		r.addOwner(owner)
	}
}
