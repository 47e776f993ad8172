package page

import (
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxDetailedRows bounds the rows of a scan that are shown in full, to keep the page small enough for a ticket.
const maxDetailedRows = 100

// scan is a table of causes, the worst first, and below it each with its figures, its fix and its proof.
func (w *writer) scan(r report.Report, v render.View) {
	rows := v.Scan()
	w.Open(markup.Article, markup.ID.Is(w.prefix), markup.LabelledBy.Is(w.prefix+"-answer"))
	w.Open(markup.Header, markup.Class.Is("answer"))
	w.Open(markup.Heading(w.level-1), markup.ID.Is(w.prefix+"-answer"))
	w.Put(markup.Span, render.Scanned(*r.Scan), markup.Class.Is("headline"))
	w.Shut()
	w.subject(r, v)
	w.incomplete(r)
	if text := render.Unmeasured(*r.Scan); text != "" {
		w.Put(markup.P, text, markup.Class.Is("remark"))
	}
	w.Shut()
	if len(rows) > 0 {
		w.causes(r, rows)
	}
	for i := range rows[:min(len(rows), maxDetailedRows)] {
		w.rowDetails(r, v, rows[i], i)
	}
	if left := len(rows) - maxDetailedRows; left > 0 {
		w.Put(markup.P, "Only the table shows the last "+counted(left, "problem")+".", markup.Class.Is("remark"))
	}
	w.gaps(r.Gaps, w.level)
	w.Shut()
}

func (w *writer) causes(r report.Report, rows []render.ScanLine) {
	w.Open(markup.Div, markup.Class.Is("scroll"), markup.Role.Is("group"), markup.TabIndex.Of(0), markup.Label.Is("Causes"))
	w.Open(markup.Table, markup.Class.Is("facts causes"))
	w.Put(markup.Caption, "Problems", markup.Class.Is("unseen"))
	w.Open(markup.THead)
	w.Open(markup.TR)
	for _, head := range []string{"Name", "Affects", "Reason", "Age", "Fix"} {
		w.Put(markup.TH, head, markup.Scope.Is("col"))
	}
	w.Shut()
	w.Shut()
	w.Open(markup.TBody)
	for i, row := range rows {
		w.Open(markup.TR)
		w.Open(markup.TH, markup.Scope.Is("row"))
		if i < maxDetailedRows {
			w.Open(markup.Link, markup.To(w.cause(i)))
			w.Text(row.Who)
			w.Shut()
		} else {
			w.Text(row.Who)
		}
		w.Shut()
		w.Put(markup.TD, row.Hurts)
		w.Open(markup.TD)
		w.Put(markup.Span, row.State, markup.Class.Is("state "+severityClass(r.Scan.Rows[i].Severity)))
		w.Shut()
		w.Put(markup.TD, row.Since, markup.Class.Is("figure"))
		w.Put(markup.TD, row.Fix)
		w.Shut()
	}
	w.Shut()
	w.Shut()
	w.Shut()
}

func (w *writer) cause(i int) string { return w.prefix + "-cause" + strconv.Itoa(i+1) }

// rowDetails writes a row in full.
func (w *writer) rowDetails(r report.Report, v render.View, line render.ScanLine, i int) {
	row := r.Scan.Rows[i]
	w.Open(markup.Section, markup.Class.Is("cause"), markup.ID.Is(w.cause(i)))
	w.Open(markup.Heading(w.level))
	w.Put(markup.Span, row.Answer.Heading(), markup.Class.Is("state "+severityClass(row.Severity)))
	w.Text(" " + sentence(row.Answer.Subject, row.Answer.Headline))
	w.Shut()
	w.figures(row.Answer.Figures)
	w.labelled("Affects", line.Whom)
	if f := row.Answer.Fix; f != nil {
		w.fix(*f, row.Answer.Action)
	}
	w.finding(r.Findings[i], v)
	w.Shut()
}
