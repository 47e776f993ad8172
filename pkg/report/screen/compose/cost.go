package compose

import (
	"math"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// UnrequestedName names the row with the part of the nodes' price that no pod requests.
const UnrequestedName = "<unrequested>"

// CostCell formats a monthly cost, or "?". lacksPods makes it a lower bound, as an unpriced pod does.
func CostCell(cost report.OwnerCost, lacksPods bool) string {
	switch {
	case cost.HourlyCost == nil:
		return "?"
	case lacksPods || cost.UnpricedPods > 0:
		return ">=" + Monthly(*cost.HourlyCost)
	}
	return Monthly(*cost.HourlyCost)
}

// UnrequestedCell formats the monthly cost of what no pod requests.
func UnrequestedCell(cost report.NodesCost) string {
	return CostCell(report.OwnerCost{HourlyCost: &cost.Unrequested}, cost.UnpricedNodes > 0)
}

// ChangeCell formats how the monthly cost changed, or "?".
func ChangeCell(cost report.OwnerCost) string {
	if cost.Growth == nil || cost.Growth.HourlyCost == nil {
		return "?"
	}
	hourly := *cost.Growth.HourlyCost
	switch dollars := math.Round(hourly * report.HoursPerMonth); {
	case dollars == 0:
		return "-"
	case dollars > 0:
		return "+" + Monthly(hourly)
	}
	return Monthly(hourly)
}
