package render

import (
	"cmp"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// Review writes a ReviewReport: its table, and what to do. A wide one also has each fix with its commands, and then their undo. Without
// headers, it writes only the rows of the table.
func Review(w io.Writer, r report.Report, o TopOptions, s Style) error {
	review := r.Review
	if !o.Headers {
		list := &page{style: s, palette: newPalette(s.Color)}
		writeTopTable(list, new(reviewTable(compose.ReviewTable(review, o.Wide), s)), o)
		return list.flush(w)
	}
	p := answerPage(s)
	writeTitle(&p, *review.Screen)
	p.blank()
	below := answerPage(s)
	writeRows(&below, review.Screen.Action...)
	below.blank()
	writeRows(&below, review.Screen.Notes...)
	writeEvidence(&below, *review.Screen)
	below.incomplete(r, o.Wide)

	const linesAroundRows = 3 // the head, the count of what is left out, and a blank line
	room := reviewHeight - linesAroundRows - strings.Count(p.out.String()+below.out.String(), "\n")
	writeReviewTable(&p, review, o, s, max(room, minReviewRows))
	p.blank()
	p.out.WriteString(below.out.String())
	if o.Wide {
		writeReviewFixes(&p, review)
		p.gaps(r.Gaps)
	}
	return p.flush(w)
}

// In a terminal, the default screen of a review has reviewHeight lines, unless that would leave its table less than minReviewRows.
const (
	reviewHeight  = 24
	minReviewRows = 2
)

// writeReviewTable writes as much of the table as a terminal has room for. A pipe gets every row and column.
func writeReviewTable(p *page, review *report.Review, o TopOptions, s Style, maxRows int) {
	list := &page{style: s, palette: newPalette(s.Color)}
	if o.Wide || s.Width <= 0 {
		writeTopTable(list, new(reviewTable(compose.ReviewTable(review, o.Wide), s)), o)
		p.out.WriteString(list.out.String())
		return
	}
	short, rest := compose.ShortReviewTable(review, maxRows)
	t := reviewTable(short, s)
	t.gap = 2
	t.dropEmpty()
	columns := len(t.columns)
	sortedBy := cmp.Or(map[string]string{"cost": costHead, "cpu": "P99", "memory": "PEAK"}[o.SortedBy], strings.ToUpper(o.SortedBy))
	for _, head := range []string{"P99", "PEAK", "CHANGE", "PODS", costHead, "CONTAINER"} {
		if i := slices.IndexFunc(t.columns, func(c column) bool { return c.head == head }); i >= 0 && head != sortedBy && t.width() > s.Width {
			t.drop(i)
		}
	}
	list.block(0, t, 0)
	p.out.WriteString(list.out.String())
	switch dropped := len(t.columns) < columns; {
	case rest != "" && dropped:
		p.prose(0, p.palette.faint, rest+"; all rows and columns in -o wide")
	case rest != "":
		p.prose(0, p.palette.faint, rest+"; all rows in -o wide")
	case dropped:
		p.prose(0, p.palette.faint, droppedColumnsText)
	}
}

func reviewTable(composed *screen.Table, s Style) table {
	t := tableOf(*composed)
	for _, row := range t.rows {
		for i, text := range row {
			if !s.Unicode {
				row[i] = strings.ReplaceAll(text, "→", "->")
			}
		}
	}
	return t
}

func writeReviewFixes(p *page, review *report.Review) {
	fixes := review.Fixes
	if leftOut := compose.LeftOutOfReview(review); !leftOut.IsEmpty() {
		p.blank()
		writeRows(p, leftOut)
	}
	for i, fix := range fixes {
		p.section("FIX "+strconv.Itoa(i+1), "")
		writeRows(p, compose.FixOf(fix.Remedy).Rows()...)
	}
	for i, fix := range fixes {
		writeUndoSection(p, "TO UNDO FIX "+strconv.Itoa(i+1), fix.Remedy.Undo)
	}
}

// ReviewMarkdown writes a ReviewReport for a ticket. The fixes and the reasons are folded.
func ReviewMarkdown(w io.Writer, r report.Report) error {
	var b strings.Builder
	review := r.Review
	s := *review.Screen
	s.More = ""
	b.WriteString("**" + markdownText(s.Title) + "**\n")
	if s.Headline != "" {
		b.WriteString("\n" + markdownText(s.Headline) + "\n")
	}
	writeMarkdownTable(&b, tableOf(*compose.ReviewTable(review, false)))
	markdownAction(&b, s)
	if leftOut := compose.LeftOutOfReview(review); !leftOut.IsEmpty() {
		markdownRow(&b, leftOut)
	}
	markdownIncomplete(&b, r)
	if len(review.Fixes) > 0 {
		writeCollapsed(&b, "The commands, and their undo", func() {
			for _, fix := range review.Fixes {
				for _, row := range compose.FixOf(fix.Remedy).Rows() {
					markdownRow(&b, row)
				}
				markdownUndo(&b, "Undo", fix.Remedy.Undo)
			}
		})
	}
	writeCollapsed(&b, "All containers, and why their requests stay", func() { writeMarkdownTable(&b, tableOf(*compose.ReviewTable(review, true))) })
	_, err := io.WriteString(w, b.String())
	return err
}

// ReviewCSV writes a line for each container of a review.
func ReviewCSV(w io.Writer, review *report.Review, headers bool) error {
	rows := review.Rows
	if review.Cost != nil {
		rows = append(slices.Clip(rows), report.ReviewRow{Name: compose.UnrequestedName, HourlyCost: &review.Cost.Unrequested})
	}
	return writeCSV(w, rows, headers, func(line *csvRow, row *report.ReviewRow) {
		line.addText("namespace", row.Namespace)
		line.addText("kind", row.Kind)
		line.addText("name", row.Name)
		line.addText("container", row.Container)
		line.add("pods", strconv.Itoa(row.Pods))
		line.addReviewSize("cpu", "p99", "millicores", row.CPU)
		line.addReviewSize("memory", "peak", "bytes", row.Memory)
		fillCost(line, row.OwnerCost)
	})
}

func (r *csvRow) addReviewSize(resource, used, unit string, size report.ReviewSize) {
	r.add(resource+"_request_"+unit, csvNumber(size.Request))
	r.add(resource+"_limit_"+unit, csvNumber(size.Limit))
	r.add(resource+"_"+used+"_"+unit, csvNumber(size.Used))
	r.add(resource+"_supported_"+unit, csvNumber(size.Supported))
	r.add(resource+"_new_request_"+unit, csvNumber(size.To))
	r.addText(resource+"_reason", string(size.Reason))
	r.add(resource+"_covered_seconds", csvNumber(&size.CoveredSeconds))
}
