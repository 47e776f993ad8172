package page

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// maxListedRows bounds the table above the action. The others are folded.
const maxListedRows = 12

// writeAnswer writes the content of the default screen in the same order, with all commands. What that screen omits follows in collapsed
// sections.
func (w *writer) writeAnswer(s section, v render.View) {
	shown := screen.Screen{Title: report.TitleOf("not known"), Subject: v.Name()}
	if s.Answer != nil {
		shown = compose.Whole(s.Report)
	}
	tone := toneClass(shown, severity(s.Report))
	w.Open(markup.Header, markup.Class.Is("answer "+tone))
	w.writeHeading(shown, tone)
	w.writeRows("", append(slices.Clip(shown.Facts), sameFindingsRow(s))...)
	if s.Answer != nil && s.Answer.Table != nil {
		w.writeScreenTable(s.Answer.Table.First(maxListedRows), shown.Title)
	}
	if s.Kind == report.BudgetReport {
		w.writeBudgetTimelines(v.Calendar(), s.Zone)
	}
	w.writeRows("fix", shown.Action...)
	w.writeRows("", append(slices.Clip(shown.Notes), evidenceRow(shown))...)
	w.writeFailedReads(s.Report)
	w.writeSubject(s.Report, v)
	w.Shut()
	if s.Answer != nil {
		w.writeAnswerDetails(s.Report)
	}
}

// sameFindingsRow returns a row that names the other pods with the findings of a report. The row is empty if there are none, or if the lead
// is about the whole workload.
func sameFindingsRow(s section) screen.Row {
	ofWorkload := len(s.Findings) > 0 && s.Findings[s.LeadIndex()].OfWorkload
	if len(s.alsoAffected) == 0 || ofWorkload || s.Answer == nil {
		return screen.Row{}
	}
	var names []string
	for _, pod := range s.alsoAffected {
		name := strings.TrimPrefix(pod.Namespace+"/"+pod.Name, "/")
		if pod.Node != "" {
			name += " on " + pod.Node
		}
		names = append(names, name)
	}
	return screen.Pods.Row(render.Also(*s.Answer) + strings.Join(names, ", "))
}

// writeAnswerDetails writes, in collapsed sections, the table rows, facts, gaps, checks and alternatives that the default screen omits, and
// the undo.
func (w *writer) writeAnswerDetails(r report.Report) {
	answer := *r.Answer
	rows := slices.Concat(compose.OmittedFacts(answer), compose.MissingRows(r))
	if compose.AdvisesFix(answer) && answer.Fix.Check != nil {
		rows = append(rows, compose.CheckRow(answer.Fix.Check))
	}
	w.Open(markup.Div, markup.Class.Is("folds"))
	if table := answer.Table; table != nil && len(table.Rows) > maxListedRows {
		w.openDetails("All "+countOf(len(table.Rows), table.Noun), "")
		w.writeScreenTable(table, "All rows")
		w.Shut()
	}
	if len(rows) > 0 {
		w.openDetails("More facts and checks", "")
		w.writeRows("", rows...)
		w.Shut()
	}
	w.writeUndo(compose.UndoOf(answer))
	if alternatives := compose.Alternatives(r); len(alternatives) > 0 {
		w.openDetails("Instead:", alternatives[0].Summary)
		for _, fix := range alternatives {
			w.writeFix(fix)
		}
		w.Shut()
	}
	w.Shut()
}

// writeFix writes a fix in full, even if the answer advises something else.
func (w *writer) writeFix(fix compose.WholeFix) {
	w.writeRows("fix", fix.Rows()...)
	w.writeUndo(fix.Undo)
}

// writeOtherProblems writes a collapsed section for each problem other than the lead, with its first fix.
func (w *writer) writeOtherProblems(v render.View) {
	findings := v.Further()
	if len(findings) == 0 {
		return
	}
	w.openSection("further", "Other problems")
	for _, f := range findings {
		w.openProblem(f.Heading(), severityClass(f.Severity), joinWithColon(v.Subject(f), render.HeadlineOf(f)))
		w.Put(markup.P, f.Summary)
		if len(f.Remedies) > 0 && !f.Consequence {
			w.writeFix(compose.FixOf(f.Remedies[0]))
		}
		w.Shut()
	}
	w.Shut()
}

// openProblem opens a collapsed <details> element whose summary is a problem's title and headline. The caller closes it.
func (w *writer) openProblem(title, tone, headline string) {
	w.Open(markup.Details, markup.Class.Is("problem "+tone))
	w.Open(markup.Summary)
	w.Put(markup.Span, title, markup.Class.Is("state "+tone))
	w.Text(" " + headline)
	w.Shut()
}

// writeFailedReads writes a paragraph for each error among the report's failed reads.
func (w *writer) writeFailedReads(r report.Report) {
	for _, line := range render.FailedReads(r, true) {
		w.Put(markup.P, line, markup.Class.Is("remark"))
	}
}

func (w *writer) writeNote(label, text string) {
	w.Open(markup.P, markup.Class.Is("note"))
	w.Put(markup.Strong, label)
	w.Text(" " + text)
	w.Shut()
}

// writeSubject writes the report's subject, its time and the component versions.
func (w *writer) writeSubject(r report.Report, v render.View) {
	parts := []string{v.Name()}
	add := func(prefix, text string) {
		if text != "" {
			parts = append(parts, prefix+text)
		}
	}
	if r.Metadata.Node != r.Metadata.Name {
		add("node ", r.Metadata.Node)
	}
	if r.Resources != nil {
		add("", r.Resources.QOSClass)
	}
	add("kubelet ", r.Versions.Kubelet)
	add("kernel ", r.Versions.Kernel)
	add("", r.Versions.ContainerRuntime)
	add("Karpenter ", r.Versions.Karpenter)
	add("replayed with ", strings.TrimSuffix(r.Versions.Replay, " rules"))
	w.Open(markup.P, markup.Class.Is("about"))
	if !r.ObservedAt.IsZero() {
		w.Text("As of ")
		w.writeTime(r.ObservedAt)
		w.Text(" · ")
	}
	w.Text(strings.Join(parts, " · "))
	w.Shut()
}

func (w *writer) writeTime(t metav1.Time) {
	w.Put(markup.Time, t.UTC().Format("2006-01-02 15:04:05")+" UTC", markup.DateTime.Is(t.UTC().Format("2006-01-02T15:04:05Z")))
}

// writeUndo writes how to revert a fix. It is collapsed, so that its command is not mistaken for the fix.
func (w *writer) writeUndo(u *report.Undo) {
	if u == nil {
		return
	}
	sentences, script := render.UndoText(u)
	w.openDetails("Undo", "")
	if sentences != "" {
		w.Put(markup.P, sentences)
	}
	w.writeCommand(script)
	w.Shut()
}

func capitalize(word string) string {
	if word == "" {
		return ""
	}
	return strings.ToUpper(word[:1]) + word[1:]
}
