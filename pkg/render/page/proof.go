package page

import (
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// writeFindings writes each finding with its evidence in a collapsed section, then the full form of abbreviated paths, and the gaps.
func (w *writer) writeFindings(r report.Report, v render.View) {
	if len(r.Findings)+len(r.Gaps) == 0 {
		return
	}
	w.Open(markup.Section, markup.Class.Is("proof"))
	w.Put(markup.Heading(w.level), "Findings and evidence")
	for _, f := range r.Findings {
		w.writeFinding(f, v)
	}
	if paths := v.Paths(); len(paths) > 0 {
		w.openDetails("Full paths", "")
		w.Open(markup.DL, markup.Class.Is("paths"))
		for _, p := range paths {
			w.Put(markup.DT, p.Label)
			w.Put(markup.DD, p.Directory)
		}
		w.Shut()
		w.Shut()
	}
	w.Shut()
	w.writeGaps(r.Gaps, w.level)
}

// openDetails opens a collapsed <details> element and writes its summary. The caller closes it.
func (w *writer) openDetails(summary, remark string) {
	w.Open(markup.Details)
	w.Open(markup.Summary)
	w.Text(summary)
	if remark != "" {
		w.Put(markup.Span, " "+remark, markup.Class.Is("remark"))
	}
	w.Shut()
}

func (w *writer) writeFinding(f report.Finding, v render.View) {
	w.Open(markup.Details, markup.Class.Is("finding"))
	w.Open(markup.Summary)
	w.Put(markup.Span, string(f.Severity), markup.Class.Is("severity "+severityClass(f.Severity)))
	w.Text(" " + joinWithColon(v.Subject(f), render.HeadlineOf(f)) + " ")
	w.Put(markup.Span, string(f.Code), markup.Class.Is("code"))
	w.Text(" ")
	w.Put(markup.Span, render.ConfidenceText(f.Confidence, f.CauseConfidence), markup.Class.Is("remark"))
	w.Shut()
	w.Put(markup.P, f.Summary)
	w.writeEvidence(v.Evidence(f), string(f.Code))
	if f.Arithmetic != "" {
		w.writeNote("Arithmetic", f.Arithmetic)
	}
	for _, remedy := range f.Remedies {
		w.writeRemedy(remedy)
	}
	w.Shut()
}

func (w *writer) writeEvidence(exhibits []render.Exhibit, code string) {
	if len(exhibits) == 0 {
		return
	}
	w.Open(markup.Table, markup.Class.Is("evidence"))
	w.Put(markup.Caption, "Evidence for "+code, markup.Class.Is("unseen"))
	w.Open(markup.THead)
	w.Open(markup.TR)
	for _, head := range []string{"Field", "Value", "Source"} {
		w.Put(markup.TH, head, markup.Scope.Is("col"))
	}
	w.Shut()
	w.Shut()
	w.Open(markup.TBody)
	for _, exhibit := range exhibits {
		w.Open(markup.TR)
		w.writeRowHead(exhibit.Field)
		w.Open(markup.TD)
		w.Put(markup.Code, exhibit.Value)
		if exhibit.Means != "" {
			w.Put(markup.Div, exhibit.Means, markup.Class.Is("means"))
		}
		w.Shut()
		w.Put(markup.TD, exhibit.Origin, markup.Class.Is("origin"))
		w.Shut()
	}
	w.Shut()
	w.Shut()
}

func (w *writer) writeRemedy(remedy report.Remedy) {
	w.writeFix(compose.FixOf(remedy))
	if remedy.Patch != "" {
		w.openDetails("As a patch", "")
		w.writeCommand(remedy.Patch)
		w.Shut()
	}
}

// writeGaps lists the missing data, its impact, and how to get it.
func (w *writer) writeGaps(gaps []report.Gap, level int) {
	if len(gaps) == 0 {
		return
	}
	w.Open(markup.Section, markup.Class.Is("gaps"))
	w.Put(markup.Heading(level), "Missing data")
	w.openDetails(countOf(len(gaps), "source")+" could not be read", "")
	w.Open(markup.DL)
	for _, g := range gaps {
		w.Put(markup.DT, g.Wanted)
		w.Open(markup.DD)
		w.Put(markup.P, g.Reason)
		if g.Costs != "" {
			w.writeNote("Impact", g.Costs)
		}
		if g.Fix != "" {
			w.writeNote("Fix", g.Fix)
		}
		w.Shut()
	}
	w.Shut()
	w.Shut()
	w.Shut()
}

// writeTables writes scrollable HTML tables whose first column is the row header. name is the caption of a table without a title.
func (w *writer) writeTables(tables []render.Table, name string) {
	for i, t := range tables {
		title := t.Title
		if title == "" {
			title = name
		}
		w.Open(markup.Div, markup.Class.Is("scroll"), markup.Role.Is("group"), markup.TabIndex.Of(0), markup.Label.Is(title+", table "+strconv.Itoa(i+1)))
		w.Open(markup.Table, markup.Class.Is("facts"))
		w.Open(markup.Caption)
		w.Text(title)
		if t.Remark != "" {
			w.Put(markup.Span, " "+t.Remark, markup.Class.Is("remark"))
		}
		w.Shut()
		w.Open(markup.THead)
		w.Open(markup.TR)
		for c, head := range t.Heads {
			w.Put(markup.TH, head, markup.Scope.Is("col"), figureClass(t, c))
		}
		w.Shut()
		w.Shut()
		w.Open(markup.TBody)
		for _, row := range t.Rows {
			w.Open(markup.TR)
			for c, cell := range row {
				if c == 0 {
					w.writeRowHead(cell)
					continue
				}
				w.Put(markup.TD, cell, figureClass(t, c))
			}
			w.Shut()
		}
		w.Shut()
		w.Shut()
		w.Shut()
	}
}

// writeRowHead writes the first cell of a row. An empty one is no header, because a screen reader would announce it for each cell.
func (w *writer) writeRowHead(text string) {
	if text == "" {
		w.Put(markup.TD, "")
		return
	}
	w.Put(markup.TH, text, markup.Scope.Is("row"))
}

func figureClass(t render.Table, column int) markup.Attribute {
	if column < len(t.Figures) && t.Figures[column] {
		return markup.Class.Is("figure")
	}
	return markup.Attribute{}
}
