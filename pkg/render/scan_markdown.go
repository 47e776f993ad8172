package render

import (
	"io"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ScanMarkdown writes the table of a scan for a ticket, with each row in full folded below it.
func ScanMarkdown(w io.Writer, r report.Report) error {
	var b strings.Builder
	b.WriteString("**" + markdownText(Scanned(*r.Scan)) + "**\n")
	markdownIncomplete(&b, r)
	if len(r.Scan.Rows) > 0 {
		b.WriteString("\n| Name | Affects | Reason | Age | Fix |\n|---|---|---|---|---|\n")
	}
	reasons := scanReasons(r)
	for i, row := range r.Scan.Rows {
		b.WriteString("|")
		for _, cell := range []string{rowSubject(row), affectedCount(row), reasons[i], age(r.ObservedAt.Time, row.Since.Time), row.Fix} {
			b.WriteString(" " + markdownText(cell) + " |")
		}
		b.WriteString("\n")
	}
	if len(r.Scan.Rows) > 0 {
		p := answerPage(Style{Unicode: true})
		for i := range r.Scan.Rows {
			if i > 0 {
				p.blank()
			}
			p.scanRow(r, i)
		}
		b.WriteString("\n<details><summary>Details and fixes</summary>\n")
		fence(&b, "text", p.out.String())
		b.WriteString("\n</details>\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}
