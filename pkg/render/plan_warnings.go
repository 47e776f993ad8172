package render

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// planWarnings returns the cautions in the order of the steps, up to limit of each kind, as one paragraph. With -f, each has a line of its own.
func planWarnings(r report.Report, limit int) []string {
	lines := planApplied(r)
	if r.Plan.Applied != nil {
		for _, step := range r.Plan.Steps {
			lines = append(lines, step.Cautions...)
		}
		return lines
	}
	if line := planWarning(r.Plan.Steps, limit); line != "" {
		lines = append(lines, line)
	}
	return lines
}

// planWarning gives each text once, behind the steps that have it.
func planWarning(steps []report.PlanStep, limit int) string {
	var cautions report.Cautions
	var parts []string
	numbers, ofKind := map[report.Caution][]string{}, map[report.CautionKind]int{}
	for i, step := range steps {
		for _, c := range step.Warnings {
			if numbers[c] == nil {
				if ofKind[c.Kind]++; ofKind[c.Kind] <= limit {
					cautions = append(cautions, c)
				}
			}
			numbers[c] = append(numbers[c], strconv.Itoa(i+1))
		}
	}
	for i, c := range cautions {
		if of := numbers[c]; i == 0 || !slices.Equal(of, numbers[cautions[i-1]]) {
			parts = append(parts, map[bool]string{false: "Step ", true: "Steps "}[len(of) > 1]+strings.Join(of, ", ")+":")
		}
		parts = append(parts, c.Text)
	}
	if len(numbers) > len(cautions) {
		parts = append(parts, fmt.Sprintf("And %d more (-o wide).", len(numbers)-len(cautions)))
	}
	return strings.Join(parts, " ")
}

func planGaps(r report.Report) (lines []string) {
	for _, g := range r.Gaps {
		line := g.Costs + "."
		if g.Fix != "" {
			line += " Needs: " + g.Fix + "."
		}
		lines = append(lines, strings.ToUpper(line[:1])+line[1:])
	}
	return lines
}

func planApplied(r report.Report) (lines []string) {
	if a := r.Plan.Applied; a != nil {
		for _, d := range a.Drift {
			lines = append(lines, planDrift(d, r))
		}
		if len(a.Pending) > 0 {
			lines = append(lines, fmt.Sprintf("%s would stay Pending: %s.", planCount(len(a.Pending), "pod"), planSome(a.Pending)))
		}
	}
	return lines
}

func planDrift(d report.PlanDrift, r report.Report) string {
	text := fmt.Sprintf("NodePool %s: %s would drift (%s).", d.NodePool, planCount(len(d.Nodes), "node"), strings.Join(d.Fields, ", "))
	switch {
	case d.AtOnce == 0:
		return text + " Its budgets allow no replacement for Drifted within a week."
	case d.Starts.After(r.ObservedAt.Time):
		return text + fmt.Sprintf(" Its budgets allow %d at a time from %s: %s.", d.AtOnce, rfc3339(d.Starts), planCount(d.Batches, "round"))
	case d.Remaining == len(d.Nodes):
		return text + " None would be replaced: each is blocked, or has no replacement."
	}
	text += fmt.Sprintf(" Its budgets allow %d at a time: %s.", d.AtOnce, planCount(d.Batches, "round"))
	if d.Remaining > 0 {
		text += fmt.Sprintf(" %d of them would stay drifted: blocked, or without a replacement.", d.Remaining)
	}
	return text
}
