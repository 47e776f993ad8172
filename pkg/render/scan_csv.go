package render

import (
	"cmp"
	"encoding/csv"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ScanCSV writes a line for each row of a scan, below the names of the columns.
func ScanCSV(w io.Writer, r report.Report) error {
	out := csv.NewWriter(w)
	heads := []string{"severity", "code", "kind", "namespace", "name", "owner", "pods", "down", "nodes", "since", "last", "what", "headline", "fix", "command", "downWorkloads"}
	if r.Scan.Period != nil {
		heads = append(heads, "phase", "count", "throttledSeconds", "fullAt")
	}
	_ = out.Write(heads)
	for _, row := range r.Scan.Rows {
		var command []string // as it is pasted, on several lines
		fix := row.Fix
		if row.Answer.Fix != nil {
			fix += warningText(". ", row.Answer.Fix.Cautions.String())
			for line := range strings.SplitSeq(row.Answer.Fix.Command, "\n") {
				command = append(command, Escape(line))
			}
		}
		cells := []string{string(row.Severity), string(row.Code), row.Subject.Kind, row.Subject.Namespace, row.Subject.Name, row.Owner,
			strconv.Itoa(row.Pods), strconv.Itoa(row.Down), strconv.Itoa(row.Nodes), formatRFC3339(row.Since.Time), formatRFC3339(row.Last.Time),
			row.Answer.State, row.Answer.Headline, fix}
		for i, cell := range cells {
			cells[i] = escapeFormula(Escape(cell))
		}
		cells = append(cells, escapeFormula(strings.Join(command, "\n")), escapeFormula(downNames(row.DownWorkloads)))
		if r.Scan.Period != nil {
			episode := cmp.Or(row.Episode, &report.Episode{})
			cells = append(cells, string(row.Phase), countOrEmpty(episode.Count), countOrEmpty(episode.ThrottledSeconds), formatRFC3339(episode.FullAt.Time))
		}
		_ = out.Write(cells)
	}
	out.Flush()
	return out.Error()
}

func countOrEmpty(count int) string {
	if count == 0 {
		return ""
	}
	return strconv.Itoa(count)
}

func formatRFC3339(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return at.UTC().Format(time.RFC3339)
}

// escapeFormula prefixes a CSV cell with an apostrophe if a spreadsheet would interpret it as a formula.
func escapeFormula(text string) string {
	if text != "" && strings.ContainsAny(text[:1], "=+-@") {
		return "'" + text
	}
	return text
}
