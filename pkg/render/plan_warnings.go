package render

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// planWarnings returns one line for each kind of caution, with up to limit texts. With -f, each caution has a line of its own.
func planWarnings(r report.Report, limit int) []string {
	if r.Plan.Applied != nil {
		return changeOf(r).warnings
	}
	return planStepWarnings(r.Plan.Steps, limit)
}

// planStepWarnings gives each text once, behind the steps that have it and in their order. It shows at most limit of each kind.
func planStepWarnings(steps []report.PlanStep, limit int) (lines []string) {
	var cautions []report.Caution
	numbers := map[report.Caution][]string{}
	for i, step := range steps {
		for _, c := range step.Warnings {
			if numbers[c] == nil {
				cautions = append(cautions, c)
			}
			numbers[c] = append(numbers[c], strconv.Itoa(i+1))
		}
	}
	shown := map[report.CautionKind]int{}
	lineOf := map[string]int{}
	hidden := 0
	for _, c := range cautions {
		shown[c.Kind]++
		if shown[c.Kind] > limit {
			hidden++
			continue
		}
		of := map[bool]string{false: "Step ", true: "Steps "}[len(numbers[c]) > 1] + strings.Join(numbers[c], ", ") + ":"
		if _, begun := lineOf[of]; !begun {
			lineOf[of] = len(lines)
			lines = append(lines, of)
		}
		lines[lineOf[of]] += " " + c.Text
	}
	if hidden > 0 {
		lines[len(lines)-1] += fmt.Sprintf(" And %d more (-o wide).", hidden)
	}
	return lines
}

func planGaps(r report.Report) (lines []string) {
	for _, g := range r.Gaps {
		line := g.Costs + "."
		if failed := g.Failure == report.FailureUnreadable || g.Failure == report.FailureTimeout; g.Fix != "" && (!failed || !r.HasReadError()) {
			line += " Needs: " + g.Fix + "."
		}
		lines = append(lines, strings.ToUpper(line[:1])+line[1:])
	}
	return lines
}
