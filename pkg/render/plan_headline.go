package render

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// stepsHeadline leads with what the settings alone save. total and after describe all steps together.
func stepsHeadline(plan *report.Plan, total, after string) string {
	owners := len(slices.DeleteFunc(slices.Clone(plan.Steps), func(step report.PlanStep) bool { return !step.NeedsOwner }))
	settings := len(plan.Steps) - owners
	verb := func(steps int, word string) string {
		if steps == 1 {
			return word + "s"
		}
		return word
	}
	all := func(steps string) string {
		return fmt.Sprintf("%s %s %s and %s %s.", steps, verb(len(plan.Steps), "save"), total, verb(len(plan.Steps), "leave"), after)
	}
	switch {
	case owners == 0:
		return all(planCount(settings, "configuration change"))
	case plan.SettingsSave == nil || plan.OwnersSave == nil:
		return all(planCount(owners, "step")) + " Ask the workloads' owners first."
	}
	return fmt.Sprintf("%s %s %s. %s, worth %s, %s the consent of the workloads' owners. All steps leave %s.", planCount(settings, "configuration change"), verb(settings, "save"),
		monthlyOrCPUs(*plan.SettingsSave), planCount(owners, "more step"), monthlyOrCPUs(*plan.OwnersSave), verb(owners, "need"), after)
}

func monthlyOrCPUs(size report.PlanSize) string {
	if size.HourlyCost == nil && size.PricedCost == nil {
		return planMoney(size)
	}
	return planMoney(size) + "/month"
}
