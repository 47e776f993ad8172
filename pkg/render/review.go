package render

import (
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// Review writes a ReviewReport: its table, and what to do. A wide one also has each fix with its commands, and then their undo. Without
// headers, it writes only the rows of the table.
func Review(w io.Writer, r report.Report, o TopOptions, s Style) error {
	review := r.Review
	list := &page{style: s, palette: newPalette(s.Color)}
	t := reviewTable(review, o.Wide, s)
	if !o.Headers {
		writeTopTable(list, &t, o)
		return list.flush(w)
	}
	p := answerPage(s)
	writeTitle(&p, *review.Screen)
	p.blank()
	dropped := writeTopTable(list, &t, o, "PODS", "P99", "PEAK", "CHANGE", costHead)
	p.out.WriteString(list.out.String())
	if dropped {
		p.prose(0, p.palette.faint, droppedColumnsText)
	}
	p.blank()
	writeRows(&p, review.Screen.Action...)
	p.blank()
	writeRows(&p, review.Screen.Notes...)
	writeEvidence(&p, *review.Screen)
	p.incomplete(r, o.Wide)
	if o.Wide {
		writeReviewFixes(&p, review.Fixes)
		p.gaps(r.Gaps)
	}
	return p.flush(w)
}

func reviewTable(review *report.Review, wide bool, s Style) table {
	t := tableOf(*compose.ReviewTable(review, wide))
	for _, row := range t.rows {
		for i, text := range row {
			if !s.Unicode {
				row[i] = strings.ReplaceAll(text, "→", "->")
			}
		}
	}
	return t
}

func writeReviewFixes(p *page, fixes []report.ReviewFix) {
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
	writeMarkdownTable(&b, tableOf(*compose.ReviewTable(review, false)))
	markdownAction(&b, s)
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
