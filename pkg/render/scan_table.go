package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The lines that the two tables of a scan take on a terminal. A pipe gets every problem, so that grep misses none.
const (
	maxScanLines = 15
	maxKeptLines = 10
	minKeptLines = 3
)

// ScanOptions are how the table of a scan looks.
type ScanOptions struct {
	// Namespaces has their column even if all rows are in one.
	Namespaces bool
	// Summary, if set, takes the summary and the warnings, and the table has every row and no header.
	Summary io.Writer
}

// ScanTable writes a scan as kubectl lists objects, with a summary and the next command below it.
func ScanTable(w io.Writer, r report.Report, o ScanOptions, s Style) error {
	if o.Summary != nil {
		return writeScanWithoutHeaders(w, r, o, s)
	}
	p := answerPage(s)
	hasBlockerTable := len(r.Scan.KeptBy) > 0
	problems := problemsTable(r, o.Namespaces, !hasBlockerTable)
	hasMore := false // whether rows or columns were omitted
	if len(problems.Rows) > 0 {
		if s.Width > 0 { // only a terminal limits the rows
			problems = *problems.First(maxScanLines)
		}
		dropEmptyColumns(&problems, "PODS", "AGE", "FIX")
		dropped := dropColumnsToFit(&problems, p.style, "AGE", "PODS")
		hasMore = dropped || problems.Omitted > 0
		writeTableAt(&p, &problems, 0)
		p.blank()
	}
	if hasBlockerTable {
		kept := compose.ScanKept(r.Scan.KeptBy).First(max(minKeptLines, maxKeptLines-len(problems.Rows)))
		dropEmptyColumns(kept, "SAVES")
		hasMore = hasMore || kept.Omitted > 0
		writeTableAt(&p, kept, 0)
		p.blank()
	}
	summary := Scanned(*r.Scan)
	if hasMore {
		summary += "; more in -o wide"
	}
	p.prose(0, p.palette.strong, summary)
	if rows := append(scanNext(*r.Scan), scanGaps(*r.Scan)...); len(rows) > 0 {
		p.blank()
		writeRows(&p, rows...)
	}
	p.incomplete(r, false)
	return p.flush(w)
}

// writeScanWithoutHeaders writes each problem on one line with the same columns, for a script.
func writeScanWithoutHeaders(w io.Writer, r report.Report, o ScanOptions, s Style) error {
	t := tableOf(problemsTable(r, o.Namespaces, true))
	for i := range t.columns {
		t.columns[i].head = ""
	}
	p := answerPage(s)
	p.block(0, t, 0)
	summary := answerPage(Style{Width: s.Width, Unicode: s.Unicode})
	summary.scanSummary(*r.Scan)
	summary.incomplete(r, false)
	return cmp.Or(p.flush(w), summary.flush(o.Summary))
}

// problemsTable returns the table of a scan's problems, including scale-down blockers if withBlockers is set. It has a NAMESPACE column if
// the rows span several namespaces or namespaces is set, and an OWNER column if an owner differs from its namespace.
func problemsTable(r report.Report, namespaces, withBlockers bool) screen.Table {
	t := screen.Table{Noun: "row", Columns: screen.Columns("NAMESPACE", "NAME", "PODS", "REASON", "AGE", "OWNER", "FIX")}
	seen := map[string]bool{}
	hasOwners := false
	reasons := scanReasons(r)
	for i, row := range r.Scan.Rows {
		if len(row.KeptBy) > 0 && !withBlockers {
			continue
		}
		namespace := row.Subject.Namespace
		if namespace != "" {
			seen[namespace] = true
		}
		hasOwners = hasOwners || (row.Owner != "" && row.Owner != namespace)
		pods := none
		if row.Pods > 0 {
			pods = strconv.Itoa(row.Pods)
		}
		t.Add(orNone(namespace), scanName(row), pods, reasons[i], age(r.ObservedAt.Time, row.Since.Time), withOthers(orNone(row.Owner), len(row.Owners)), orNone(row.Fix))
	}
	if needed := len(seen) > 1 || (namespaces && len(seen) > 0); !needed {
		t.Drop("NAMESPACE")
	}
	if !hasOwners {
		t.Drop("OWNER")
	}
	return t
}

// dropEmptyColumns drops those of the named columns in which no row has a value.
func dropEmptyColumns(t *screen.Table, heads ...string) {
	for _, head := range heads {
		if i := t.Index(head); !slices.ContainsFunc(t.Rows, func(cells []string) bool { return cells[i] != none }) {
			t.Drop(head)
		}
	}
}

// dropColumnsToFit drops the named columns in order until each row fits on one line. If dropping all of them is not enough, it leaves the
// table unchanged. It reports whether it dropped any.
func dropColumnsToFit(t *screen.Table, s Style, heads ...string) bool {
	fits := func(t *screen.Table) bool {
		whole := layOutTable(t, Style{Unicode: s.Unicode}, 0)
		whole.width = s.Width
		return whole.roomToWrap() >= whole.widths[whole.wrapping]
	}
	narrower := *t
	for _, head := range heads {
		if !fits(&narrower) {
			narrower.Drop(head)
		}
	}
	if !fits(&narrower) || len(narrower.Columns) == len(t.Columns) {
		return false
	}
	*t = narrower
	return true
}

func withOthers(name string, others int) string {
	if others <= 0 {
		return name
	}
	return fmt.Sprintf("%s (+%d)", name, others)
}

var shortKinds = map[string]string{"Deployment": "deploy", "StatefulSet": "sts", "DaemonSet": "ds", "ReplicaSet": "rs", "ReplicationController": "rc"}

// scanName returns the TYPE/NAME argument for explaining a scan row, followed by the number of other nodes or workloads in that row.
func scanName(row report.ScanRow) string {
	s := row.Subject
	name := cmp.Or(row.ExplainedBy, cmp.Or(shortKinds[s.Kind], lower(s.Kind))+"/"+cmp.Or(s.Name, "<unknown>"))
	switch s.Kind {
	case "Node":
		return withOthers(name, row.Nodes-1)
	case "NodePool":
		return name
	}
	return withOthers(name, len(row.Workloads)-1)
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
