package render

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxScanRows is how many rows of a scan fill a screen; -o wide has the others.
const maxScanRows = 18

// ScanOptions are how the table of a scan looks.
type ScanOptions struct {
	// Namespaces has their column even if all rows are in one.
	Namespaces bool
	// Summary, if set, takes the summary and the warnings, and the table has every row and no header.
	Summary io.Writer
}

// ScanTable writes a scan as kubectl lists objects, with a summary below it.
func ScanTable(w io.Writer, r report.Report, o ScanOptions, s Style) error {
	p := answerPage(s)
	if o.Summary != nil {
		t := scanTable(r, o.Namespaces, true)
		for i := range t.columns {
			t.columns[i].head = ""
		}
		p.block(0, t, 0)
		summary := answerPage(Style{Width: s.Width, Unicode: s.Unicode})
		summary.scanSummary(*r.Scan)
		summary.incomplete(r, false)
		return cmp.Or(p.flush(w), summary.flush(o.Summary))
	}
	t := scanTable(r, o.Namespaces, false)
	left := 0
	if s.Width > 0 && len(t.rows) > maxScanRows {
		left = len(t.rows) - maxScanRows
		t.rows = t.rows[:maxScanRows]
	}
	if len(t.rows) > 0 {
		if s.Width >= answerWidth { // a narrower terminal would be left with the names alone
			t.fit(s.Width, "AGE", "PODS", "FIX")
		}
		p.folded(t, s.Width)
		if left > 0 {
			p.line(0, p.palette.plain, countOf(left, "more row")+": use -o wide")
		}
		p.blank()
	}
	p.keptBy(r)
	p.scanSummary(*r.Scan)
	p.incomplete(r, false)
	return p.flush(w)
}

func scanTable(r report.Report, namespaces, withBlockers bool) table {
	t := table{gap: gap, columns: []column{{head: "NAMESPACE", wide: "namespace"}, {head: "NAME"}, {head: "PODS"}, {head: "REASON"}, {head: "AGE"}, {head: "OWNER", wide: "owner"}, {head: "FIX"}}}
	first := ""
	reasons := scanReasons(r)
	for i, row := range r.Scan.Rows {
		if len(row.KeptBy) > 0 && !withBlockers {
			continue
		}
		if row.Owner != "" && row.Owner != row.Subject.Namespace {
			t.columns[len(t.columns)-2].wide = ""
		}
		namespace := row.Subject.Namespace
		first = cmp.Or(first, namespace)
		if namespace != "" && (namespaces || namespace != first) {
			t.columns[0].wide = ""
		}
		owner := orNone(Escape(row.Owner))
		if n := len(row.Owners); n > 0 {
			owner += fmt.Sprintf(" (+%d)", n)
		}
		pods := none
		if row.Pods > 0 {
			pods = strconv.Itoa(row.Pods)
		}
		t.add(orNone(Escape(namespace)), scanName(row), pods, Escape(reasons[i]), age(r.ObservedAt.Time, row.Since.Time), owner, orNone(Escape(row.Fix)))
	}
	t.narrow("")
	return t
}

var shortKinds = map[string]string{"Deployment": "deploy", "StatefulSet": "sts", "DaemonSet": "ds", "ReplicaSet": "rs", "ReplicationController": "rc"}

// scanName is the TYPE/NAME that explain takes, and how many other nodes or workloads share the row.
func scanName(row report.ScanRow) string {
	s := row.Subject
	name := cmp.Or(shortKinds[s.Kind], lower(s.Kind)) + "/" + Escape(cmp.Or(s.Name, "<unknown>"))
	others := len(row.Workloads) - 1
	switch s.Kind {
	case "Node":
		others = row.Nodes - 1
	case "NodePool":
		others = 0
	}
	if others > 0 {
		name += fmt.Sprintf(" (+%d)", others)
	}
	return name
}

// scanReasons returns the reason of each row. Rows of one subject that have the same title also name their container.
func scanReasons(r report.Report) []string {
	type key struct {
		subject report.Subject
		title   string
	}
	rows := map[key]int{}
	for _, row := range r.Scan.Rows {
		rows[key{row.Subject, scanReason(row)}]++
	}
	reasons := make([]string, len(r.Scan.Rows))
	for i, row := range r.Scan.Rows {
		reasons[i] = scanReason(row)
		hasContainer := i < len(r.Findings) && r.Findings[i].Subject.Container != ""
		if hasContainer && rows[key{row.Subject, reasons[i]}] > 1 {
			reasons[i] += " (" + r.Findings[i].Subject.Container + ")"
		}
	}
	return reasons
}

func scanReason(row report.ScanRow) string {
	if row.Over {
		return row.Answer.Heading() + " (resolved)"
	}
	if row.Answer.Heading() == "ContainerCreating" && row.Answer.Reason != "" { // a status that names no problem
		return string(row.Answer.Reason)
	}
	return row.Answer.Heading()
}

// folded writes a table for a terminal of some width, 0 for none. A cell that would pass the edge continues on an
// indented line, and one very long cell does not widen its column for the other rows.
func (p *page) folded(t table, width int) {
	if width <= 0 {
		p.block(0, t, 0)
		return
	}
	heads := make([]string, len(t.columns))
	widths := make([]int, len(t.columns))
	for i, c := range t.columns {
		heads[i] = c.head
		widths[i] = len(c.head)
		for _, row := range t.rows {
			if w := lipgloss.Width(row[i]); w <= width/2 {
				widths[i] = max(widths[i], w)
			}
		}
	}
	style := p.palette.strong
	for _, row := range append([][]string{heads}, t.rows...) {
		line := ""
		for i, text := range row {
			if i > 0 && lipgloss.Width(line+text) > width {
				p.line(0, style, line)
				line = strings.Repeat(" ", gap)
			}
			line += pad(text, widths[i], false) + strings.Repeat(" ", t.gap)
		}
		p.line(0, style, line)
		style = p.palette.plain
	}
}
