package render

import (
	"io"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// The limits of the part of a scan's Markdown that is not folded, so that it fits a chat message.
const (
	// maxPostedLines leaves two of 25 lines for the title of the fold.
	maxPostedLines = 23
	maxPostedDown  = 10
	// minPostedTable is the number of lines that the notes leave for the problems.
	minPostedTable = 9
	// tableFrame is the number of lines of a table before its first row.
	tableFrame = 3
)

// ScanMarkdown writes a scan for a chat or a ticket: the cluster, the time, what is down and the first rows. The rest is folded.
func ScanMarkdown(w io.Writer, r report.Report) error {
	var b strings.Builder
	b.WriteString("**" + markdownText(scanTitle(r)) + "**\n\n" + markdownText(Scanned(*r.Scan)) + "\n")
	if lines := Incomplete(r.Incomplete, true); len(lines) > 0 {
		b.WriteString("\n> " + markdownText(strings.Join(lines, " ")) + "\n")
	}
	markdownRow(&b, downSummary(r))
	room := maxPostedLines - lineCount(&b)
	tables := []screen.Table{markdownProblems(r), compose.ScanKept(r.Scan.KeptBy)}
	reserved := 0
	for _, t := range tables {
		if len(t.Rows) > 0 {
			reserved = min(reserved+tableFrame+len(t.Rows), minPostedTable)
		}
	}
	var notes, folded strings.Builder
	for _, row := range slices.Concat(scanNext(*r.Scan), scanSpecNotes(r), scanGaps(*r.Scan, len(r.Scan.Rows) == 0), scanProtections(*r.Scan, len(r.Scan.Protected))) {
		var note strings.Builder
		markdownNote(&note, row)
		if folded.Len() == 0 && lineCount(&notes)+lineCount(&note) <= room-reserved {
			notes.WriteString(note.String())
		} else {
			folded.WriteString(note.String())
		}
	}
	var cut strings.Builder
	problems := slices.DeleteFunc(slices.Clone(r.Scan.Rows), func(row report.ScanRow) bool { return len(row.KeptBy) > 0 })
	for i, t := range tables {
		lines := maxPostedLines - lineCount(&b) - lineCount(&notes)
		first := t.First(max(lines-tableFrame, 1))
		if i == 0 {
			first = new(t)
			keepEachCause(first, problems, max(lines-tableFrame, 1))
		}
		if !writeFirstRows(&b, t, *first, lines) {
			writeMarkdownTable(&cut, tableOf(t))
		}
	}
	b.WriteString(notes.String())
	if len(r.Scan.Rows)+folded.Len() > 0 {
		b.WriteString("\n<details><summary>Details and fixes</summary>\n" + cut.String() + folded.String())
		writeCodeBlock(&b, "text", scanDetails(r))
		b.WriteString("\n</details>\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// markdownNote is markdownRow, but writes a row that has only a short command on one line.
func markdownNote(b *strings.Builder, row screen.Row) {
	if row.Text != "" || row.Command == "" || strings.ContainsAny(row.Command, "`\n") {
		markdownRow(b, row)
		return
	}
	b.WriteString("\n**" + row.Name() + ":** `" + Escape(row.Command) + "`\n")
}

func lineCount(b *strings.Builder) int { return strings.Count(b.String(), "\n") }

// scanTitle names the cluster and the time of a scan, as far as the input has them.
func scanTitle(r report.Report) string {
	title := "Scan"
	if r.Scan.Context != "" {
		title += " of cluster " + r.Scan.Context
	}
	if !r.ObservedAt.IsZero() {
		title += " at " + r.ObservedAt.UTC().Format("2006-01-02 15:04 UTC")
	}
	return title
}

// downSummary names the first workloads that are down, with their causes. It is empty if there are none.
func downSummary(r report.Report) screen.Row {
	if len(r.Scan.Down) == 0 {
		return screen.Row{}
	}
	reasons := downReasons(r)
	var entries []string
	for _, down := range r.Scan.Down[:min(len(r.Scan.Down), maxPostedDown)] {
		entries = append(entries, downName(down)+" ("+reasons[down.Subject]+")")
	}
	if more := len(r.Scan.Down) - maxPostedDown; more > 0 {
		entries = append(entries, "and "+countOf(more, "more workload"))
	}
	return screen.Down.Row(strings.Join(entries, ", "))
}

// writeFirstRows writes a table if it fits a number of lines, and reports whether it did. Otherwise it writes the shortened one, first.
func writeFirstRows(b *strings.Builder, t, first screen.Table, lines int) (isWhole bool) {
	rows := lines - tableFrame
	if len(t.Rows) == 0 || len(t.Rows) <= rows {
		writeMarkdownTable(b, tableOf(t))
		return true
	}
	if rows > 1 {
		first.Rows = append(slices.Clone(first.Rows), []string{first.Rest()})
		writeMarkdownTable(b, tableOf(first))
	}
	return false
}

// scanDetails returns each row in full, with the rest of what is down and the advice for what was not checked.
func scanDetails(r report.Report) string {
	if len(r.Scan.Rows) == 0 {
		return ""
	}
	p := answerPage(Style{Unicode: true})
	if len(r.Scan.Down) > maxPostedDown {
		p.scanDown(ScanDown(r))
	}
	for i := range r.Scan.Rows {
		p.scanRow(r, i)
		p.blank()
	}
	writeRowsAroundAction(&p, scanGaps(*r.Scan, true))
	return p.out.String()
}

// markdownProblems returns the table of a scan's problems, except the scale-down blockers, which have their own table.
func markdownProblems(r report.Report) screen.Table {
	t := screen.Table{Noun: "row", Columns: screen.Columns("Name", "Affects", "Reason", TimeHeading(*r.Scan), "Owner", "Fix")}
	hasOwners := false
	for i, line := range scanLines(r) {
		if row := r.Scan.Rows[i]; len(row.KeptBy) == 0 {
			t.Add(line.Subject, line.Affected, line.State, line.Since, withOthers(orNone(row.Owner), len(row.Owners)), line.Fix)
			hasOwners = hasOwners || line.Owner != ""
		}
	}
	if !hasOwners {
		t.Drop("Owner")
	}
	return t
}
