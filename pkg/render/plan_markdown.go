package render

import (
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
	if r.Plan.Applied != nil {
		b.WriteString("**" + markdownText(planHeadline(r)) + "**\n")
		markdownChange(&b, r, paragraphs)
	} else {
		markdownWholePlan(&b, r)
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
