package page

import (
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// proof is all that is known, folded: each finding with its evidence, then the paths that
// were shortened and what could not be read.
func (d *writer) proof(r report.Report, v render.View) {
	if len(r.Findings)+len(r.Gaps) == 0 {
		return
	}
	d.Open(markup.Section, markup.Class.Is("proof"))
	d.Put(markup.Heading(d.level), "Findings and evidence")
	for _, f := range r.Findings {
		d.finding(f, v)
	}
	if paths := v.Paths(); len(paths) > 0 {
		d.fold("Full paths", "")
		d.Open(markup.DL, markup.Class.Is("paths"))
		for _, p := range paths {
			d.Put(markup.DT, p.Label)
			d.Put(markup.DD, p.Directory)
		}
		d.Shut()
		d.Shut()
	}
	d.Shut()
	d.gaps(r.Gaps, d.level)
}

// fold begins a part that is opened by its summary.
func (d *writer) fold(summary, remark string) {
	d.Open(markup.Details)
	d.Open(markup.Summary)
	d.Text(summary)
	if remark != "" {
		d.Put(markup.Span, " "+remark, markup.Class.Is("remark"))
	}
	d.Shut()
}

func (d *writer) finding(f report.Finding, v render.View) {
	d.Open(markup.Details, markup.Class.Is("finding"))
	d.Open(markup.Summary)
	d.Put(markup.Span, string(f.Severity), markup.Class.Is("severity "+severityClass(f.Severity)))
	d.Text(" " + sentence(v.Subject(f), render.HeadlineOf(f)) + " ")
	d.Put(markup.Span, string(f.Code), markup.Class.Is("code"))
	d.Text(" ")
	d.Put(markup.Span, render.ConfidenceText(f.Confidence, f.CauseConfidence), markup.Class.Is("remark"))
	d.Shut()
	d.Put(markup.P, f.Summary)
	d.evidence(v.Evidence(f), string(f.Code))
	if f.Arithmetic != "" {
		d.labelled("Arithmetic", f.Arithmetic)
	}
	for _, m := range f.Remedies {
		d.remedy(m)
	}
	d.Shut()
}

func (d *writer) evidence(exhibits []render.Exhibit, code string) {
	if len(exhibits) == 0 {
		return
	}
	d.Open(markup.Table, markup.Class.Is("evidence"))
	d.Put(markup.Caption, "Evidence for "+code, markup.Class.Is("unseen"))
	d.Open(markup.THead)
	d.Open(markup.TR)
	for _, head := range []string{"Field", "Value", "Source"} {
		d.Put(markup.TH, head, markup.Scope.Is("col"))
	}
	d.Shut()
	d.Shut()
	d.Open(markup.TBody)
	for _, x := range exhibits {
		d.Open(markup.TR)
		d.Put(markup.TH, x.Field, markup.Scope.Is("row"))
		d.Open(markup.TD)
		d.Put(markup.Code, x.Value)
		if x.Means != "" {
			d.Put(markup.Div, x.Means, markup.Class.Is("means"))
		}
		d.Shut()
		d.Put(markup.TD, x.Origin, markup.Class.Is("origin"))
		d.Shut()
	}
	d.Shut()
	d.Shut()
}

func (d *writer) remedy(m report.Remedy) {
	d.fixOf(m)
	if m.Effect != "" {
		d.labelled("Effect", m.Effect)
	}
	if m.Patch != "" {
		d.fold("As a patch", "")
		d.command(m.Patch)
		d.Shut()
	}
}

// gaps lists the missing data, its impact, and how to get it.
func (d *writer) gaps(gaps []report.Gap, level int) {
	if len(gaps) == 0 {
		return
	}
	d.Open(markup.Section, markup.Class.Is("gaps"))
	d.Put(markup.Heading(level), "Missing data")
	d.fold(counted(len(gaps), "source")+" could not be read", "")
	d.Open(markup.DL)
	for _, g := range gaps {
		d.Put(markup.DT, g.Wanted)
		d.Open(markup.DD)
		d.Put(markup.P, g.Reason)
		if g.Costs != "" {
			d.labelled("Impact", g.Costs)
		}
		if g.Fix != "" {
			d.labelled("Fix", g.Fix)
		}
		d.Shut()
	}
	d.Shut()
	d.Shut()
	d.Shut()
}

// tables are facts in rows, each named by its first columns.
func (d *writer) tables(tables []render.Table, name string) {
	for i, t := range tables {
		title := t.Title
		if title == "" {
			title = name
		}
		d.Open(markup.Div, markup.Class.Is("scroll"), markup.Role.Is("group"), markup.TabIndex.Of(0), markup.Label.Is(title+", table "+strconv.Itoa(i+1)))
		d.Open(markup.Table, markup.Class.Is("facts"))
		d.Open(markup.Caption)
		d.Text(title)
		if t.Remark != "" {
			d.Put(markup.Span, " "+t.Remark, markup.Class.Is("remark"))
		}
		d.Shut()
		d.Open(markup.THead)
		d.Open(markup.TR)
		for c, head := range t.Heads {
			d.Put(markup.TH, head, markup.Scope.Is("col"), figureClass(t, c))
		}
		d.Shut()
		d.Shut()
		d.Open(markup.TBody)
		for _, row := range t.Rows {
			d.Open(markup.TR)
			for c, cell := range row {
				if c == 0 {
					d.Put(markup.TH, cell, markup.Scope.Is("row"))
					continue
				}
				d.Put(markup.TD, cell, figureClass(t, c))
			}
			d.Shut()
		}
		d.Shut()
		d.Shut()
		d.Shut()
	}
}

func figureClass(t render.Table, column int) markup.Attribute {
	if column < len(t.Figures) && t.Figures[column] {
		return markup.Class.Is("figure")
	}
	return markup.Attribute{}
}
