package compose

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

var riskNames = map[report.Risk]string{report.PodsMove: "pods move", report.ClusterSetting: "all pools", report.LowerRequests: "requests",
	report.Scheduling: "scheduling", report.NewPDB: "new PDB", report.WeakerPDB: "weaker PDB", report.Downtime: "downtime", report.Protection: "evictions",
	report.Interruptions: "spot"}

// PlanSteps returns a table of all steps of a plan. A step names up to maxChanges of its changes, and counts the others.
func PlanSteps(plan *report.Plan, maxChanges int) screen.Table {
	saves := "SAVES"
	if IsPriced(plan.Now) {
		saves = "SAVES/MO"
	}
	table := screen.Table{Noun: "step",
		Columns: []screen.Column{{Head: "STEP"}, {Head: "CHANGE", Wraps: true}, {Head: "NODES", Right: true}, {Head: saves, Right: true}, {Head: "RISK"}}}
	for i, step := range plan.Steps {
		table.Add(strconv.Itoa(i+1), stepChanges(step, maxChanges), strconv.Itoa(-step.Saves.Nodes), Cost(step.Saves), stepRisk(step))
	}
	return table
}

// stepChanges returns the description of a plan step. It lists up to maxChanges changes and counts the rest.
func stepChanges(step report.PlanStep, maxChanges int) string {
	changes := slices.Clone(step.Changes)
	if amounts := requestsOfOneContainer(step.Requests); amounts != "" && len(changes) > 0 { // lower requests are the last change of a step
		changes[len(changes)-1] += " (" + amounts + ")"
	}
	if hours := changedPeriod(step); hours != "" && len(changes) == 1 {
		changes[0] += " (" + hours + ")"
	}
	if len(changes) > maxChanges {
		changes = append(changes[:maxChanges], fmt.Sprintf("and %d more", len(changes)-maxChanges))
	}
	return strings.Join(changes, "; ")
}

// requestsOfOneContainer lists the old and new amounts, or returns "" if the requests are of several containers.
func requestsOfOneContainer(requests []report.PlanRequest) string {
	var parts []string
	for _, request := range requests {
		if request.Workload != requests[0].Workload || request.Container != requests[0].Container {
			return ""
		}
		parts = append(parts, fmt.Sprintf("%s %s → %s", request.Resource, request.From, request.To))
	}
	return strings.Join(parts, ", ")
}

// changedPeriod returns the period of the week in which a step changes a budget. It returns "" unless the step changes exactly one limited
// period.
func changedPeriod(step report.PlanStep) string {
	if len(step.Budgets) != 1 || len(step.Budgets[0].Week) != 1 || step.Budgets[0].Week[0].When == "always" {
		return ""
	}
	return periodText(step.Budgets[0].Week[0])
}

func stepRisk(step report.PlanStep) string {
	if step.Warnings.Has(report.CautionDataLoss) {
		return "data loss"
	}
	return riskNames[step.Risk]
}

// PlanUsage compares what the pods use with what they request. It is empty if their usage was not read.
func PlanUsage(requests *report.PlanRequests) string {
	if requests == nil || requests.Used == nil {
		return ""
	}
	used := requests.Used
	requested := requests.Requested
	cpus := Rounded(used.CPUs) + " CPUs (none requested)"
	if requested.CPUs > 0 {
		cpus = fmt.Sprintf("%s of %s requested CPUs (%.0f%%)", Rounded(used.CPUs), Rounded(requested.CPUs), 100*used.CPUs/requested.CPUs)
	}
	memory := RoundedBytes(used.MemoryBytes) + " (none requested)"
	if requested.MemoryBytes > 0 {
		share := float64(used.MemoryBytes) / float64(requested.MemoryBytes)
		memory = fmt.Sprintf("%s of %s (%.0f%%)", RoundedBytes(used.MemoryBytes), RoundedBytes(requested.MemoryBytes), 100*share)
	}
	text := cpus + ", " + memory
	if requests.Peaks {
		text += " at the peak"
	}
	if requests.Unmeasured > 0 {
		text += fmt.Sprintf("; unmeasured pods: %d", requests.Unmeasured)
	}
	return text
}

// WholePlan returns the screen of a plan with all steps, times and notes. The caller prints the commands, warnings and gaps after it.
func WholePlan(plan *report.Plan) screen.Screen {
	full := screen.Screen{Title: "Plan", Table: new(PlanSteps(plan, math.MaxInt))}
	if short := plan.Screen; short != nil {
		full.Title = short.Title
		full.Headline = short.Headline
		full.Evidence = short.Evidence
		full.EvidenceInFull = short.EvidenceInFull
		full.Facts = rowsLabelled(short.Facts, screen.Nodes)
		full.Notes = rowsLabelled(short.Notes, screen.Also)
		if len(plan.Steps) == 0 || plan.Diff != nil {
			full.Action = withAllDiffObjects(short.Action, plan.Diff)
		}
	}
	for _, later := range plan.Later {
		at := later.At.UTC().Format(time.RFC3339)
		full.Facts = append(full.Facts, screen.When.Row(fmt.Sprintf("%d (%s) at %s, when %s", later.Settled.Nodes, CostPerMonth(later.Settled), at, later.Summary)))
	}
	if usage := usageWithSource(plan.Requests); usage != "" {
		full.Facts = append(full.Facts, screen.Usage.Row(usage))
	}
	if len(plan.Prices) > 0 {
		full.Facts = append(full.Facts, screen.Detail.Row(priceSources(plan.Prices)))
	}
	if len(plan.NoSaving) > 0 {
		full.Notes = append(full.Notes, screen.Note.Row("Removing the protection of "+strings.Join(plan.NoSaving, ", ")+" would not free another node."))
	}
	if plan.Bounded {
		full.Notes = append(full.Notes, screen.Note.Row(SearchStopped))
	}
	return full
}

// SearchStopped is the note on a plan whose search reached its limit of effort.
const SearchStopped = "The search stopped at its limit. Run it again after these steps, or for one pool."

func rowsLabelled(rows []screen.Row, label screen.Label) []screen.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(row screen.Row) bool { return row.Label != label })
}

// usageWithSource returns [PlanUsage] followed by its source. If the usage was not measured, it returns only the requests.
func usageWithSource(requests *report.PlanRequests) string {
	switch {
	case requests == nil || requests.Requested == report.PlanAmount{}:
		return ""
	case requests.Used == nil:
		return fmt.Sprintf("not read; the pods request %s CPUs and %s", Rounded(requests.Requested.CPUs), RoundedBytes(requests.Requested.MemoryBytes))
	}
	return PlanUsage(requests) + "; source: " + requests.Source
}
