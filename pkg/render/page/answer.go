package page

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// answer writes the headline, the key figures and the fix.
func (w *writer) answer(s section, v render.View) {
	w.Open(markup.Header, markup.Class.Is("answer "+severity(s.Report)))
	w.Open(markup.Heading(w.level-1), markup.ID.Is(w.prefix+"-answer"))
	a := s.Answer
	if a == nil {
		w.Put(markup.Span, report.TitleOf("not known"), markup.Class.Is("state "+severity(s.Report)))
		w.Text(" ")
		w.Put(markup.Span, v.Name(), markup.Class.Is("subject"))
		w.Shut()
		w.subject(s.Report, v)
		w.Shut()
		return
	}
	w.Put(markup.Span, a.Heading(), markup.Class.Is("state "+severity(s.Report)))
	w.Text(" ")
	w.Put(markup.Span, a.Subject, markup.Class.Is("subject"))
	if a.Headline != "" {
		w.Put(markup.Span, ": ", markup.Class.Is("colon"))
		w.Put(markup.Span, a.Headline, markup.Class.Is("headline"))
	}
	w.Shut()
	w.figures(render.FiguresOf(*a))
	if a.Fix != nil {
		w.fix(*a.Fix, a.Action)
	}
	if ofWorkload := len(s.Findings) > 0 && s.Findings[s.LeadIndex()].OfWorkload; len(s.alsoAffected) > 0 && !ofWorkload {
		w.Open(markup.P, markup.Class.Is("so-too"))
		w.Put(markup.Strong, render.Also(*a))
		var names []string
		for _, pod := range s.alsoAffected {
			name := strings.TrimPrefix(pod.Namespace+"/"+pod.Name, "/")
			if pod.Node != "" {
				name += " on " + pod.Node
			}
			names = append(names, name)
		}
		w.Text(strings.Join(names, ", "))
		w.Shut()
	}
	w.incomplete(s.Report)
	if a.Unread != "" && !s.HasReadError() {
		w.labelled("Missing", a.Unread)
		w.command(a.UnreadCommand)
	}
	if o := a.Record; o != nil {
		w.labelled("Next", "To see "+o.Shows+", record the next run:")
		w.command(o.Command)
	}
	if a.Proof != "" {
		w.labelled("Evidence", render.EvidenceText(*a))
	}
	if code := render.ShownCode(*a); code != "" {
		w.Put(markup.P, code, markup.Class.Is("code"))
	}
	w.subject(s.Report, v)
	w.Shut()
}

// incomplete names the failed reads.
func (w *writer) incomplete(r report.Report) {
	for _, line := range render.Incomplete(r.Incomplete, true) {
		w.Put(markup.P, line, markup.Class.Is("remark"))
	}
}

func (w *writer) labelled(label, text string) {
	w.Open(markup.P, markup.Class.Is("note"))
	w.Put(markup.Strong, label)
	w.Text(" " + text)
	w.Shut()
}

// subject writes the report's subject, its time and the component versions.
func (w *writer) subject(r report.Report, v render.View) {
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
		w.moment(r.ObservedAt)
		w.Text(" · ")
	}
	w.Text(strings.Join(parts, " · "))
	w.Shut()
}

func (w *writer) moment(t metav1.Time) {
	w.Put(markup.Time, t.UTC().Format("2006-01-02 15:04:05")+" UTC", markup.DateTime.Is(t.UTC().Format("2006-01-02T15:04:05Z")))
}

// fix is what to do, with a command that one click selects.
func (w *writer) fix(f report.Fix, action report.Action) {
	label := compose.ActionLabel(action).String()
	w.Open(markup.Div, markup.Class.Is("fix"))
	if f.Safer != "" {
		w.labelled(label, f.Safer)
		label = "Instead"
	}
	if f.Summary != "" {
		w.labelled(label, f.Summary)
	}
	for _, row := range render.ChangeRows(f.Changes) {
		w.labelled("Changes", row.Field+": "+row.Values)
	}
	for _, row := range render.ChangeRows(render.WeekChanges(f.Week)) {
		w.labelled("Week", row.Field+": "+row.Values)
	}
	w.command(render.ResultYAML(f))
	if text := render.UncheckedText(f.Check); text != "" {
		w.labelled(render.UncheckedLabel, text)
	}
	for _, step := range render.StepsOf(f) {
		if step.Label != "" {
			w.labelled(step.Label, step.Text)
		}
		w.command(step.Command)
		w.command(strings.TrimSuffix(step.YAML, "\n"))
	}
	if caution := strings.TrimSpace(f.Caution + " " + render.ForbiddenText(f.Check)); caution != "" {
		w.labelled("Warning", caution)
	}
	if f.Check != nil && (f.Check.Reason != report.NotSimulated || f.Check.ByServer()) {
		w.labelled("Checked", render.CheckText(*f.Check))
	}
	if f.Verify != "" {
		w.labelled("Verify", render.VerifyText(f))
		w.command(f.Verify)
	}
	for _, other := range f.Instead {
		w.labelled("Instead", other)
	}
	for _, reading := range f.Readings {
		w.labelled("Instead", reading.Manual)
		w.command(reading.Command)
	}
	w.undo(f.Undo)
	w.Shut()
}

// fixOf is [writer.fix] for a remedy of a finding.
func (w *writer) fixOf(remedy report.Remedy) { w.fix(remedy.AsFix(), "") }

// undo is folded, so that its command is not taken for the fix.
func (w *writer) undo(u *report.Undo) {
	if u == nil {
		return
	}
	sentences, script := render.UndoText(u)
	w.fold("Undo", "")
	if sentences != "" {
		w.Put(markup.P, sentences)
	}
	w.command(script)
	w.Shut()
}

func (w *writer) command(command string) {
	if command == "" {
		return
	}
	w.Open(markup.Pre, markup.Class.Is("command"))
	w.Open(markup.Code)
	w.Lines(command)
	w.Shut()
	w.Shut()
}

// further are the other causes, each with its fix.
func (w *writer) further(v render.View) {
	findings := v.Further()
	if len(findings) == 0 {
		return
	}
	w.Open(markup.Section, markup.Class.Is("further"))
	w.Put(markup.Heading(w.level), "Other problems")
	for _, f := range findings {
		w.Open(markup.Div, markup.Class.Is("cause"))
		w.Open(markup.Heading(w.level + 1))
		w.Put(markup.Span, f.Heading(), markup.Class.Is("state "+severityClass(f.Severity)))
		w.Text(" " + sentence(v.Subject(f), render.HeadlineOf(f)))
		w.Shut()
		if len(f.Remedies) > 0 && !f.Consequence {
			w.fixOf(f.Remedies[0])
		}
		w.Shut()
	}
	w.Shut()
}

func capital(word string) string {
	if word == "" {
		return ""
	}
	return strings.ToUpper(word[:1]) + word[1:]
}
