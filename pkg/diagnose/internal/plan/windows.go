package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// validateSchedules returns an error if a chosen cron schedule is not the schedule of any NodePool disruption budget.
func validateSchedules(pools map[string]*karpenter.NodePool, chosen []string) error {
	known := map[string]bool{}
	for _, pool := range pools {
		for _, b := range pool.Disruption().Budgets {
			if b.Schedule != nil {
				known[*b.Schedule] = true
			}
		}
	}
	for _, schedule := range chosen {
		if !known[schedule] {
			return fmt.Errorf("no disruption budget has the schedule %.80q; the NodePools have %.80q", schedule, slices.Sorted(maps.Keys(known)))
		}
	}
	return nil
}
