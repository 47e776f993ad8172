package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// The lines that the tables of a scan take on a terminal. A pipe gets every problem, so that grep misses none.
const (
	maxDownLines = 6
	maxScanLines = 15
	maxKeptLines = 10
	minKeptLines = 3
)

const acceptedMark = " (accepted)"

// ScanOptions are how the table of a scan looks.
type ScanOptions struct {
	// Namespaces has their column even if all rows are in one.
	Namespaces bool
	// Summary, if set, takes the summary and the warnings, and the table has every row and no header.
	Summary io.Writer
	// Unfolded keeps a row for each resolved restart.
	Unfolded bool
	// Columns is the width for output that is not a terminal. With 0, it has every column at any length.
	Columns int
}

// ScanTable writes a scan as kubectl lists objects, with a summary and the next command below it.
func ScanTable(w io.Writer, r report.Report, o ScanOptions, s Style) error {
	if o.Summary != nil {
		return writeScanWithoutHeaders(w, r, o, s)
	}
	p := answerPage(s)
	down := ScanDown(r)
	if s.Width > 0 { // only a terminal limits the rows
		down = *down.First(maxDownLines)
	}
	p.scanDown(down)
	hasBlockerTable := len(r.Scan.KeptBy) > 0
	folded := resolvedRestarts(r.Scan.Rows)
	if o.Unfolded || len(folded) < 2 || r.Scan.Period != nil {
		folded = nil
	}
	shownElsewhere := func(row report.ScanRow) bool {
		return (hasBlockerTable && len(row.KeptBy) > 0) || (folded != nil && isResolvedRestart(row))
	}
	problems := problemsTable(r, o.Namespaces, countedReasons(r), shownElsewhere)
	if r.Scan.Period != nil {
		problems = periodTable(r, shownElsewhere)
	}
	hasMore := folded != nil || down.Omitted > 0 // whether rows or columns were omitted
	if rows := slices.DeleteFunc(slices.Clone(r.Scan.Rows), shownElsewhere); len(rows) > 0 {
		if s.Width > 0 {
			rows = keepEachCause(&problems, rows, maxScanLines-len(down.Rows))
		}
		hasMore = writeProblemRows(&p, problems, rows, cmp.Or(s.Width, o.Columns)) || hasMore
	}
	if folded != nil {
		p.prose(0, p.palette.faint, resolvedRestartsText(folded, r.ObservedAt.Time))
	}
	if len(problems.Rows)+len(folded) > 0 {
		p.blank()
	}
	if hasBlockerTable {
		kept := compose.ScanKept(r.Scan.KeptBy).First(max(minKeptLines, maxKeptLines-len(problems.Rows)-len(down.Rows)))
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
	if rows := slices.Concat(scanProtections(*r.Scan, maxKeptLines), scanNext(*r.Scan), scanSpecNotes(r), scanGaps(*r.Scan, false)); len(rows) > 0 {
		p.blank()
		writeRowsAroundAction(&p, rows)
	}
	p.incomplete(r, false)
	return p.flush(w)
}

// writeProblemRows writes each problem on one line, except that a name which leaves no room for the fix precedes its row. A width of 0 is
// unlimited. It reports whether rows or columns are left out.
func writeProblemRows(p *page, problems screen.Table, rows []report.ScanRow, width int) (hasMore bool) {
	dropEmptyColumns(&problems, "PODS", "LAST", "AGE", "FIX")
	for _, cells := range problems.Rows {
		for j := range cells {
			cells[j] = p.style.printable(cells[j])
		}
	}
	var above map[int]string
	dropped := false
	if width > 0 {
		above, dropped = fitProblems(&problems, width, slices.ContainsFunc(rows, hasOwnOwner))
	}
	t := table{gap: gap, rows: problems.Rows, above: above}
	for _, c := range problems.Columns {
		t.columns = append(t.columns, column{head: c.Head})
	}
	reason := problems.Index("REASON")
	for i, cells := range t.rows {
		cells[reason] = p.palette.ofScanRow(rows[i]).Render(cells[reason])
	}
	p.block(0, t, 0)
	p.plainLine(0, problems.Rest())
	return dropped || problems.Omitted > 0
}

func isResolvedRestart(row report.ScanRow) bool { return row.Over && row.Restarts > 0 }

func resolvedRestarts(rows []report.ScanRow) []report.ScanRow {
	return slices.DeleteFunc(slices.Clone(rows), func(row report.ScanRow) bool { return !isResolvedRestart(row) })
}

// resolvedRestartsText returns the line that stands for the rows of old restarts.
func resolvedRestartsText(rows []report.ScanRow, now time.Time) string {
	latest := slices.MaxFunc(rows, func(left, right report.ScanRow) int { return left.Last.Compare(right.Last.Time) })
	text := fmt.Sprintf("Resolved: restarts of %s and %d more", scanName(latest), len(rows)-1)
	if ago := age(now, latest.Last.Time); ago != none {
		text += ", last " + ago + " ago"
	}
	return text
}

// countedReasons returns the reason of each row with its number of kills, as in "OOMKilled x12".
func countedReasons(r report.Report) []string {
	reasons := distinctReasons(r)
	for i := range reasons {
		if episode := r.Scan.Rows[i].Episode; episode != nil {
			reasons[i] = strings.TrimSpace(reasons[i] + " " + episodeAmount(*episode))
		} else if kills := killsOfRow(r, i); kills > 0 {
			reasons[i] += fmt.Sprintf(" x%d", kills)
		}
	}
	return markAccepted(r, reasons)
}

// killsOfRow returns the number of kills that a row's finding states, or 0.
func killsOfRow(r report.Report, i int) uint64 {
	if i >= len(r.Findings) || r.Findings[i].Occurred == nil {
		return 0
	}
	return r.Findings[i].Occurred.Count
}

// writeScanWithoutHeaders writes each problem on one line with the same columns, for a script.
func writeScanWithoutHeaders(w io.Writer, r report.Report, o ScanOptions, s Style) error {
	problems := problemsTable(r, o.Namespaces, scanReasons(r), func(report.ScanRow) bool { return false })
	// Scripts count the columns, so an object that only keeps a node adds none.
	keepsNode := func(row report.ScanRow) bool { return row.ExplainedBy != "" || len(row.KeptBy) > 0 }
	others := problemsTable(r, o.Namespaces, scanReasons(r), keepsNode)
	for _, head := range []string{"NAMESPACE", "OWNER"} {
		if others.Index(head) < 0 {
			problems.Drop(head)
		}
	}
	problems.Drop("LAST")
	problems.Drop("RESTARTS")
	problems.Drop("FILE")
	if r.Scan.Period != nil {
		problems = periodTable(r, func(report.ScanRow) bool { return false })
	}
	t := tableOf(problems)
	for i := range t.columns {
		t.columns[i].head = ""
	}
	p := answerPage(s)
	p.block(0, t, 0)
	summary := answerPage(Style{Width: s.Width, Unicode: s.Unicode})
	summary.scanDown(ScanDown(r))
	summary.scanSummary(*r.Scan)
	summary.incomplete(r, false)
	return cmp.Or(p.flush(w), summary.flush(o.Summary))
}

// problemsTable returns the table of a scan's problems, without the rows that are shown elsewhere. It has a NAMESPACE column if
// the rows span several namespaces or namespaces is set, and an OWNER column if an owner differs from its namespace.
func problemsTable(r report.Report, namespaces bool, reasons []string, shownElsewhere func(report.ScanRow) bool) screen.Table {
	t := screen.Table{Noun: "row", Columns: screen.Columns("NAMESPACE", "NAME", "PODS", "REASON", "RESTARTS", "LAST", "AGE", "OWNER", "FILE", "FIX")}
	seen := map[string]bool{}
	hasOwners := false
	needsRestarts := false
	for i, row := range r.Scan.Rows {
		if shownElsewhere(row) {
			continue
		}
		namespace := row.Subject.Namespace
		if namespace != "" {
			seen[namespace] = true
			namespaces = namespaces || row.ExplainedBy != "" // the next command names only its node
		}
		isOnNode := row.Subject.Kind == "Node" && row.Owner != "" // the owner is then the only sign of the namespace
		hasOwners = hasOwners || isOnNode || hasOwnOwner(row)
		pods := none
		if row.Pods > 0 {
			pods = strconv.Itoa(row.Pods)
		}
		restarts := none
		if row.Restarts > 0 {
			restarts = strconv.Itoa(row.Restarts)
		}
		needsRestarts = needsRestarts || (row.Restarts > 1 && killsOfRow(r, i) == 0)
		last := none
		if row.Restarts > 0 || row.Last.After(row.Since.Time) {
			last = age(r.ObservedAt.Time, row.Last.Time)
		}
		t.Add(orNone(namespace), scanName(row), pods, reasons[i], restarts, last, age(r.ObservedAt.Time, row.Since.Time), withOthers(orNone(row.Owner), len(row.Owners)),
			orNone(row.Subject.File), orNone(row.Fix))
	}
	if needed := len(seen) > 1 || (namespaces && len(seen) > 0); !needed {
		t.Drop("NAMESPACE")
	}
	if !needsRestarts {
		t.Drop("RESTARTS")
	}
	dropEmptyColumns(&t, "FILE")
	if !hasOwners {
		t.Drop("OWNER")
	}
	return t
}

// dropEmptyColumns drops those of the named columns in which no row has a value.
func dropEmptyColumns(t *screen.Table, heads ...string) {
	for _, head := range heads {
		if i := t.Index(head); i >= 0 && !slices.ContainsFunc(t.Rows, func(cells []string) bool { return cells[i] != none }) {
			t.Drop(head)
		}
	}
}

func withOthers(name string, others int) string {
	if others <= 0 {
		return name
	}
	return fmt.Sprintf("%s (+%d)", name, others)
}

var shortKinds = map[string]string{"Deployment": "deploy", "StatefulSet": "sts", "DaemonSet": "ds", "ReplicaSet": "rs", "ReplicationController": "rc", pdbKind: "pdb"}

const pdbKind = "PodDisruptionBudget"

// typedName returns an object as TYPE/NAME.
func typedName(s report.Subject) string {
	return cmp.Or(shortKinds[s.Kind], lower(s.Kind)) + "/" + cmp.Or(s.Name, "<unknown>")
}

// scanName returns the TYPE/NAME argument that selects a scan row, followed by the number of other nodes or workloads in that row.
func scanName(row report.ScanRow) string {
	s := row.Subject
	name := typedName(s)
	switch s.Kind {
	case "ClusterAutoscaler": // no command takes it
		return cmp.Or(row.ExplainedBy, name)
	case "Node":
		return withOthers(name, row.Nodes-1)
	case "NodePool":
		return name
	}
	return withOthers(name, len(row.Workloads)-1)
}

func scanReasons(r report.Report) []string { return markAccepted(r, distinctReasons(r)) }

// distinctReasons returns the reason of each row. Rows of one subject that have the same title also name their container.
func distinctReasons(r report.Report) []string {
	type key struct {
		subject report.Subject
		title   string
	}
	rows := map[key]int{}
	reasons := make([]string, len(r.Scan.Rows))
	for i, row := range r.Scan.Rows {
		row.Over = row.Over && r.Scan.Period == nil // see scanFix
		reasons[i] = scanReason(row)
		rows[key{row.Subject, reasons[i]}]++
	}
	for i, row := range r.Scan.Rows {
		hasContainer := i < len(r.Findings) && r.Findings[i].Subject.Container != ""
		if hasContainer && rows[key{row.Subject, reasons[i]}] > 1 {
			reasons[i] += " (" + r.Findings[i].Subject.Container + ")"
		}
	}
	return reasons
}

func markAccepted(r report.Report, reasons []string) []string {
	for i, row := range r.Scan.Rows {
		if row.Accepted {
			reasons[i] += acceptedMark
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
