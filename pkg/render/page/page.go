// Package page writes reports as one HTML file that a person opens from a ticket: the
// answer first, then pictures, then the proof folded, and the data themselves as a bundle
// that `--from` opens again. It asks for nothing from elsewhere, and reads the same without its one script. Like the
// other forms of a report it decides nothing: it computes the layout alone.
package page

import (
	_ "embed"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

//go:embed page.css
var sheet string

// Options say what a page has beside its reports.
type Options struct {
	// Selection is what the reports are the worst of; nil where each was asked for.
	Selection *report.Selection
	// Bundle is what they were made from; nil where a page has none.
	Bundle *Bundle
}

// writer is a document and the current position in it.
type writer struct {
	*markup.Writer
	// level is that of the headings below a report's own.
	level int
	// prefix makes element IDs unique across reports.
	prefix string
}

// Write writes one page of all reports. Equal reports and bundles give equal bytes.
func Write(w io.Writer, reports []report.Report, o Options) error {
	sections := sectionsOf(reports, o.Selection)
	writer := &writer{Writer: markup.New(w, pageTitle(sections, o.Selection), markup.Sheet(sheet)), level: 2}
	writer.Open(markup.Main)
	if len(sections) != 1 {
		writer.writeContents(sections, o.Selection)
		writer.level = 3
	} else if o.Selection != nil { // no header, because the answer has the page's only <h1>
		writer.Open(markup.Div, markup.Class.Is("selection"))
		writer.writeSelection(*o.Selection, o.Selection.Of+": ")
		writer.Shut()
	}
	for i, s := range sections {
		writer.prefix = "r" + strconv.Itoa(i+1)
		writer.writeReport(s)
	}
	writer.writeUnexplained(o.Selection)
	if o.Selection != nil {
		writer.writeUnreadFiles(o.Selection.NotRead)
	}
	writer.Shut()
	writer.writeBundle(o.Bundle)
	return writer.Close()
}

// section is a report that is shown, and the pods that have the same findings.
type section struct {
	report.Report
	alsoAffected []report.Metadata
}

// sectionsOf returns a section for each report or, for a selection, for the first report of each verdict. Budget reports are sorted with
// the most severe first.
func sectionsOf(reports []report.Report, selection *report.Selection) []section {
	var out []section
	if selection == nil {
		if !slices.ContainsFunc(reports, func(r report.Report) bool { return r.Kind != report.BudgetReport }) {
			reports = compose.WorstFirst(reports)
		}
		for _, r := range reports {
			out = append(out, section{Report: r})
		}
		return out
	}
	// The reports are ordered by verdict, with one for each pod. The section of a verdict shows its first pod and names the others.
	next := 0
	for _, v := range selection.Verdicts {
		if next >= len(reports) {
			break
		}
		otherPods := v.Pods[min(1, len(v.Pods)):]
		out = append(out, section{Report: reports[next], alsoAffected: otherPods})
		next += max(len(v.Pods), 1)
	}
	return out
}

func allBudgets(sections []section) bool {
	return !slices.ContainsFunc(sections, func(s section) bool { return s.Kind != report.BudgetReport })
}

// pageTitle returns the title of a page, from its selection or its reports.
func pageTitle(sections []section, selection *report.Selection) string {
	switch {
	case selection != nil:
		return selection.Of
	case len(sections) > 1 && allBudgets(sections):
		return "Disruption budgets of " + countOf(len(sections), "NodePool")
	case len(sections) != 1:
		return strconv.Itoa(len(sections)) + " reports"
	case sections[0].Scan != nil:
		return render.Scanned(*sections[0].Scan)
	case sections[0].Review != nil:
		return sections[0].Review.Screen.Title
	case sections[0].Plan != nil:
		return "Plan: " + render.ViewOf(sections[0].Report).Plan().Headline
	case sections[0].Answer != nil:
		return sections[0].Answer.Heading() + ": " + sections[0].Answer.Subject
	}
	return render.ViewOf(sections[0].Report).Name()
}

// writeContents writes the header of a page about a selection or several reports.
func (w *writer) writeContents(sections []section, selection *report.Selection) {
	w.Open(markup.Header, markup.Class.Is("contents"))
	w.Put(markup.H1, pageTitle(sections, selection))
	if selection != nil {
		w.writeSelection(*selection, "")
	}
	if len(sections) > 1 {
		w.writeLinks(sections)
	}
	w.Shut()
}

// writeSelection writes prefix followed by how many pods were selected and how many of them are explained.
func (w *writer) writeSelection(selection report.Selection, prefix string) {
	of := countOf(selection.Pods, "pod")
	if selection.Partial {
		of += " in the bundle, which does not include all pods"
	}
	of += "; " + strconv.Itoa(selection.Explained) + " explained"
	if len(selection.NotExplained) > 0 {
		of += ", the least healthy according to " + selection.JudgedBy
	}
	w.Put(markup.P, prefix+of+".")
	if selection.Refused != "" {
		w.Put(markup.P, "New pods are rejected: "+selection.Refused)
	}
}

// writeLinks writes a link to each report, with its headline.
func (w *writer) writeLinks(sections []section) {
	w.Open(markup.Nav, markup.Label.Is("Reports"))
	w.Open(markup.UL)
	for i, s := range sections {
		w.Open(markup.LI)
		w.Open(markup.Link, markup.To("r"+strconv.Itoa(i+1)))
		if a := s.Answer; a != nil {
			w.Put(markup.Span, a.Heading(), markup.Class.Is("state "+toneClass(compose.Report(s.Report), severity(s.Report))))
			w.Text(" " + joinWithColon(compose.Report(s.Report).Subject, a.Headline))
		} else {
			w.Text(render.ViewOf(s.Report).Name())
		}
		w.Shut()
		w.Shut()
	}
	w.Shut()
	w.Shut()
}

// writeReport writes one report: a scan, a plan, or an answer with its other problems, facts and evidence.
func (w *writer) writeReport(s section) {
	v := render.ViewOf(s.Report)
	if s.Scan != nil {
		w.writeScan(s.Report, v)
		return
	}
	if s.Upgrade != nil && s.Answer != nil {
		w.writeUpgrade(s.Report, v)
		return
	}
	if s.Review != nil {
		w.writeReview(s.Report, v)
		return
	}
	if s.Plan != nil {
		w.writePlan(s.Report, v)
		return
	}
	w.Open(markup.Article, markup.ID.Is(w.prefix), markup.LabelledBy.Is(w.prefix+"-answer"))
	w.writeAnswer(s, v)
	w.writeOtherProblems(v)
	w.writeFacts(s.Report, v)
	w.writeFindings(s.Report, v)
	w.Shut()
}

// writeUnexplained writes the states of the selected pods that have no report, and the selection's gaps.
func (w *writer) writeUnexplained(s *report.Selection) {
	if s == nil || len(s.NotExplained)+len(s.Gaps) == 0 {
		return
	}
	w.Open(markup.Section, markup.Class.Is("rest"))
	if len(s.NotExplained) > 0 {
		w.Put(markup.H2, "Not explained")
		var parts []string
		for _, state := range s.NotExplained {
			parts = append(parts, strconv.Itoa(state.Pods)+" "+state.State)
		}
		w.Put(markup.P, strings.Join(parts, ", "))
	}
	w.writeGaps(s.Gaps, 2)
	w.Shut()
}

func severity(r report.Report) string {
	if len(r.Findings) == 0 {
		return string(report.Info)
	}
	return severityClass(r.Findings[r.LeadIndex()].Severity)
}

// severityClass returns the CSS class for a severity. An unknown severity is styled as info.
func severityClass(s report.Severity) string {
	if s.Rank() >= len(report.Severities()) {
		return string(report.Info)
	}
	return string(s)
}

func joinWithColon(subject, rest string) string {
	switch {
	case subject == "":
		return rest
	case rest == "":
		return subject
	}
	return subject + ": " + rest
}

func countOf(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}
