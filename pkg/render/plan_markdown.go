package render

import (
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PlanMarkdown writes a PlanReport for a pull request or a ticket.
func PlanMarkdown(w io.Writer, r report.Report) error {
	var b strings.Builder
	paragraphs := func(prefix string, lines []string) {
		for _, line := range lines {
			b.WriteString("\n" + prefix + markdownText(line) + "\n")
		}
	}
	plan := r.Plan
	b.WriteString("**" + markdownText(planHeadline(r)) + "**\n")
	if plan.Applied != nil {
		markdownChange(&b, r, paragraphs)
		_, err := io.WriteString(w, b.String())
		return err
	}
	paragraphs("", planOutlook(r))
	planTable(&b, planPools(plan))
	planTable(&b, planSteps(plan, math.MaxInt, planAll.changes))
	paragraphs("", planUsage(plan.Requests, true))
	planTable(&b, planIdle(plan, planAll.workloads, true))
	paragraphs("", planResult(r, true))
	paragraphs("**Warning:** ", append(planWarnings(r, planAll.warnings), planGaps(r)...))
	markdownIncomplete(&b, r)
	for i, step := range plan.Steps {
		planTable(&b, planLowered(step))
		for _, block := range [][2]string{{"sh", step.Command}, {"yaml", ManualBlock(step)}, {"yaml", BudgetsBlock(step)}} {
			if block[1] != "" {
				fence(&b, block[0], fmt.Sprintf("# Step %d\n%s", i+1, strings.TrimSuffix(escapeLines(block[1]), "\n")))
			}
		}
		markdownUndo(&b, fmt.Sprint("Undo of step ", i+1), step.Undo)
	}
	if len(plan.Kept) > 0 {
		b.WriteString("\n<details><summary>Why the other nodes stay</summary>\n")
		planTable(&b, planKept(plan))
		b.WriteString("\n</details>\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// markdownChange is the comment on a pull request: all that a reviewer must read, with the tables folded.
func markdownChange(b *strings.Builder, r report.Report, paragraphs func(prefix string, lines []string)) {
	paragraphs("", planOutlook(r))
	paragraphs("**Warning:** ", planWarnings(r, planAll.warnings))
	markdownIncomplete(b, r)
	paragraphs("**Note:** ", planGaps(r))
	b.WriteString("\n<details><summary>What was checked</summary>\n")
	planTable(b, planSteps(r.Plan, math.MaxInt, planAll.changes))
	planTable(b, planPools(r.Plan))
	paragraphs("", planResult(r, true))
	planTable(b, planKept(r.Plan))
	b.WriteString("\n</details>\n")
}

func planTable(b *strings.Builder, t table) {
	if len(t.rows) == 0 {
		return
	}
	head := "\n|"
	rule := "|"
	for _, c := range t.columns {
		head = head + " " + c.head + " |"
		rule = rule + map[bool]string{false: "---|", true: "--:|"}[c.figure]
	}
	b.WriteString(head + "\n" + rule + "\n")
	for _, row := range t.rows {
		b.WriteString("|")
		for i := range t.columns {
			b.WriteString(" " + markdownText(cell(row, i)) + " |")
		}
		b.WriteString("\n")
	}
}
