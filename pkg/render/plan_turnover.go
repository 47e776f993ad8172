package render

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// planTurnover says which pools the plan leaves alone.
func planTurnover(plan *report.Plan, c change.Connection) []string {
	if len(plan.Turnover) == 0 {
		return nil
	}
	var pools []string
	for _, t := range plan.Turnover {
		pools = append(pools, fmt.Sprintf("%s (%s)", t.NodePool, t.Reason))
	}
	withheld := "Steps that add evictions there are withheld."
	kind := "NodePool"
	if plan.Turnover[0].NodeGroup {
		kind = "node group"
	}
	if plan.Applied != nil {
		withheld = "The forecast does not include it."
	}
	return []string{fmt.Sprintf("High turnover in %s %s. %s For the fix, run: %s", kind, planSome(pools), withheld, c.Apply(change.Plugin("explain", "nodepool", plan.Turnover[0].NodePool).String()))}
}
