package review

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// The columns by which AddCosts sorts.
const (
	byCost   = "cost"
	byChange = "change"
)

func subjectOfRow(row *report.ReviewRow) workload.Subject {
	return workload.Subject{Kind: row.Kind, Namespace: row.Namespace, Name: row.Name}
}

// AddCosts gives the first shown row of each workload its cost and growth from a table of the same workloads. One that is gone gets a row
// without a container.
func (r *Review) AddCosts(table report.Top) {
	r.Cost = table.Cost
	r.GrowthSince = table.GrowthSince
	r.lacksPrices = slices.ContainsFunc(table.Gaps, func(gap report.Gap) bool { return gap.Wanted == scaledown.MetricsFile })
	firstRows := map[workload.Subject]int{}
	for i := range slices.Backward(r.Rows) {
		if r.Rows[i].IsBrief {
			firstRows[subjectOfRow(&r.Rows[i])] = i
		}
	}
	costs := map[workload.Subject]report.OwnerCost{}
	for _, owner := range table.Workloads {
		subject := workload.Subject{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name}
		costs[subject] = owner.OwnerCost
		if i, isReviewed := firstRows[subject]; isReviewed {
			r.Rows[i].OwnerCost = owner.OwnerCost
			if r.Rows[i].Memory.Reason == sizes.Unconfirmed { // the same server has the history of its requests
				r.Rows[i].Growth = nil
			}
		} else if owner.HourlyCost != nil || owner.Growth != nil {
			row := report.ReviewRow{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name, Pods: owner.Pods, IsBrief: true, OwnerCost: owner.OwnerCost}
			if owner.Pods == 0 {
				row.CPU.Remark = "gone"
			}
			r.Rows = append(r.Rows, row)
		}
	}
	if column := r.options.SortBy; column == byCost || column == byChange {
		slices.SortStableFunc(r.Rows, func(left, right report.ReviewRow) int {
			return cmp.Compare(sortValue(costs[subjectOfRow(&right)], column), sortValue(costs[subjectOfRow(&left)], column))
		})
	}
}

// sortValue returns the hourly cost or its change. Without prices, the change is that of the CPU requests.
func sortValue(cost report.OwnerCost, column string) float64 {
	switch {
	case column == byCost && cost.HourlyCost != nil:
		return *cost.HourlyCost
	case column == byCost || cost.Growth == nil:
		return 0
	case cost.Growth.HourlyCost == nil:
		return float64(cost.Growth.CPU)
	}
	return *cost.Growth.HourlyCost
}
