package render

import (
	"io"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PlanMarkdown writes a PlanReport for a pull request or a ticket.
func PlanMarkdown(w io.Writer, r report.Report) error {
	var b strings.Builder
	if r.Plan.Applied != nil {
		markdownChange(&b, r)
	} else {
		markdownWholePlan(&b, r)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func writeMarkdownTable(b *strings.Builder, t table) {
	if len(t.rows) == 0 {
		return
	}
	var head strings.Builder
	head.WriteString("\n|")
	var rule strings.Builder
	rule.WriteString("|")
	for _, c := range t.columns {
		head.WriteString(" " + c.head + " |")
		rule.WriteString(map[bool]string{false: "---|", true: "--:|"}[c.figure])
	}
	b.WriteString(head.String() + "\n" + rule.String() + "\n")
	for _, row := range t.rows {
		b.WriteString("|")
		for i := range t.columns {
			b.WriteString(" " + markdownText(cell(row, i)) + " |")
		}
		b.WriteString("\n")
	}
}
