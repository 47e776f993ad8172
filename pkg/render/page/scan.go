package page

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// maxDetailedRows bounds the rows of a scan that are shown in full, to keep the page small enough for a ticket.
const maxDetailedRows = 100

// writeScan writes a scan: its summary, the table of problems, and a collapsed section with the facts, fix and evidence of each.
func (w *writer) writeScan(r report.Report, v render.View) {
	rows := v.Scan()
	w.Open(markup.Article, markup.ID.Is(w.prefix), markup.LabelledBy.Is(w.prefix+"-answer"))
	w.Open(markup.Header, markup.Class.Is("answer"))
	w.Open(markup.Heading(w.level-1), markup.ID.Is(w.prefix+"-answer"))
	w.Put(markup.Span, render.Scanned(*r.Scan), markup.Class.Is("headline"))
	w.Shut()
	w.writeSubject(r, v)
	w.writeFailedReads(r)
	w.writeScreenTable(new(render.ScanDown(r)), "Workloads without a Ready pod")
	if slices.ContainsFunc(r.Scan.Rows, func(row report.ScanRow) bool { return len(row.KeptBy) == 0 }) {
		w.writeProblemsTable(r, rows)
		w.writePeriod(r, rows)
	}
	w.writeScreenTable(new(compose.ScanKept(r.Scan.KeptBy)), "What keeps nodes, and what its fix saves")
	w.writeRows("fix", screen.Row{Label: screen.Next, Command: r.Scan.Next})
	w.writeUnreadFiles(r.Scan.NotRead)
	w.writeRows("", screen.Missing.Row(strings.TrimSpace(render.Unmeasured(*r.Scan)+" "+r.Scan.Missing)))
	w.writeRows("", compose.NotChecked(screen.Missing, r.Scan.Skipped...)...)
	w.Shut()
	if len(rows) > 0 {
		w.writeProblemDetails(r, v, rows)
	}
	w.writeGaps(r.Gaps, w.level)
	w.Shut()
}

func (w *writer) writeProblemDetails(r report.Report, v render.View, rows []render.ScanLine) {
	w.openSection("further", "Fixes and evidence")
	for i := range rows[:min(len(rows), maxDetailedRows)] {
		w.writeScanRow(r, v, rows[i], i)
	}
	if left := len(rows) - maxDetailedRows; left > 0 {
		w.Put(markup.P, "Only the table shows the last "+countOf(left, "problem")+".", markup.Class.Is("remark"))
	}
	w.Shut()
}

// writeProblemsTable writes the table of a scan's problems, except the scale-down blockers, which have their own table.
func (w *writer) writeProblemsTable(r report.Report, rows []render.ScanLine) {
	heads := []string{"Name", "Affects", "Reason", render.TimeHeading(*r.Scan)}
	hasOwners := slices.ContainsFunc(rows, func(row render.ScanLine) bool { return row.Owner != "" })
	if hasOwners {
		heads = append(heads, "Owner")
	}
	w.openProblemsTable(append(heads, "Fix")...)
	for i, row := range rows {
		if len(r.Scan.Rows[i].KeptBy) > 0 {
			continue
		}
		w.Open(markup.TR)
		w.writeProblemName(row.Subject, i, i < maxDetailedRows)
		w.Put(markup.TD, row.Affected)
		w.Open(markup.TD)
		w.Put(markup.Span, row.State, markup.Class.Is("state "+severityClass(r.Scan.Rows[i].Severity)))
		w.Shut()
		w.Put(markup.TD, row.Since, markup.Class.Is("figure"))
		if hasOwners {
			w.Put(markup.TD, cmp.Or(row.Owner, r.Scan.Rows[i].Owner))
		}
		w.Put(markup.TD, row.Fix)
		w.Shut()
	}
	w.Shut()
	w.Shut()
	w.Shut()
}

// openProblemsTable opens a scrolling box, a table and its body. The caller closes all three.
func (w *writer) openProblemsTable(heads ...string) {
	w.Open(markup.Div, markup.Class.Is("scroll"), markup.Role.Is("group"), markup.TabIndex.Of(0), markup.Label.Is("Causes"))
	w.Open(markup.Table, markup.Class.Is("facts causes"))
	w.Put(markup.Caption, "Problems", markup.Class.Is("unseen"))
	w.Open(markup.THead)
	w.Open(markup.TR)
	for _, head := range heads {
		w.Put(markup.TH, head, markup.Scope.Is("col"))
	}
	w.Shut()
	w.Shut()
	w.Open(markup.TBody)
}

// writeProblemName writes the first cell of a row, which links to the section of problem i if there is one.
func (w *writer) writeProblemName(name string, i int, hasSection bool) {
	w.Open(markup.TH, markup.Scope.Is("row"))
	if hasSection {
		w.Open(markup.Link, markup.To(w.problemID(i)))
		w.Text(name)
		w.Shut()
	} else {
		w.Text(name)
	}
	w.Shut()
}

func (w *writer) problemID(i int) string { return w.prefix + "-cause" + strconv.Itoa(i+1) }

// writeScanRow writes a collapsed section with the facts, fix and evidence of scan row i. Its ID is on an inner element, so that a link to
// it expands the section.
func (w *writer) writeScanRow(r report.Report, v render.View, line render.ScanLine, i int) {
	row := r.Scan.Rows[i]
	shown := compose.ScanRow(row)
	w.openProblem(shown.Title, severityClass(row.Severity), joinWithColon(shown.Subject, shown.Headline))
	w.Open(markup.Div, markup.Class.Is("cause"), markup.ID.Is(w.problemID(i)))
	w.writeRows("", append(shown.Facts, screen.Detail.Row("affects "+line.AffectedInFull))...)
	w.writeRows("fix", shown.Action...)
	w.writeFinding(r.Findings[i], v)
	w.Shut()
	w.Shut()
}

func (w *writer) writeUnreadFiles(files []report.UnreadFile) {
	if len(files) > 0 {
		w.writeRows("", compose.UnreadFiles(files, true)...)
	}
}
