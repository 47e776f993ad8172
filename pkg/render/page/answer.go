package page

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// answer writes the headline, the key figures and the fix.
func (d *writer) answer(s section, v render.View) {
	d.Open(markup.Header, markup.Class.Is("answer "+severity(s.Report)))
	d.Open(markup.Heading(d.level-1), markup.ID.Is(d.prefix+"-answer"))
	a := s.Answer
	if a == nil {
		d.Put(markup.Span, report.TitleOf("not known"), markup.Class.Is("state "+severity(s.Report)))
		d.Text(" ")
		d.Put(markup.Span, v.Name(), markup.Class.Is("subject"))
		d.Shut()
		d.subject(s.Report, v)
		d.Shut()
		return
	}
	d.Put(markup.Span, a.Heading(), markup.Class.Is("state "+severity(s.Report)))
	d.Text(" ")
	d.Put(markup.Span, a.Subject, markup.Class.Is("subject"))
	if a.Headline != "" {
		d.Put(markup.Span, ": ", markup.Class.Is("colon"))
		d.Put(markup.Span, a.Headline, markup.Class.Is("headline"))
	}
	d.Shut()
	d.figures(render.FiguresOf(*a))
	if a.Fix != nil {
		d.fix(*a.Fix, a.State)
	}
	if ofWorkload := len(s.Findings) > 0 && s.Findings[s.LeadIndex()].OfWorkload; len(s.alsoAffected) > 0 && !ofWorkload {
		d.Open(markup.P, markup.Class.Is("so-too"))
		d.Put(markup.Strong, render.Also(*a))
		var names []string
		for _, pod := range s.alsoAffected {
			name := strings.TrimPrefix(pod.Namespace+"/"+pod.Name, "/")
			if pod.Node != "" {
				name += " on " + pod.Node
			}
			names = append(names, name)
		}
		d.Text(strings.Join(names, ", "))
		d.Shut()
	}
	d.incomplete(s.Report)
	if a.Unread != "" && !s.HasReadError() {
		d.labelled("Missing", a.Unread)
		d.command(a.UnreadCommand)
	}
	if o := a.Record; o != nil {
		d.labelled("Next", "To see "+o.Shows+", record the next run:")
		d.command(o.Command)
	}
	if a.Proof != "" {
		d.labelled("Evidence", render.EvidenceText(*a))
	}
	if code := render.ShownCode(*a); code != "" {
		d.Put(markup.P, code, markup.Class.Is("code"))
	}
	d.subject(s.Report, v)
	d.Shut()
}

// incomplete names the failed reads.
func (d *writer) incomplete(r report.Report) {
	for _, line := range render.Incomplete(r.Incomplete, true) {
		d.Put(markup.P, line, markup.Class.Is("remark"))
	}
}

func (d *writer) labelled(label, text string) {
	d.Open(markup.P, markup.Class.Is("note"))
	d.Put(markup.Strong, label)
	d.Text(" " + text)
	d.Shut()
}

// subject writes the report's subject, its time and the component versions.
func (d *writer) subject(r report.Report, v render.View) {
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
	d.Open(markup.P, markup.Class.Is("about"))
	if !r.ObservedAt.IsZero() {
		d.Text("As of ")
		d.moment(r.ObservedAt)
		d.Text(" · ")
	}
	d.Text(strings.Join(parts, " · "))
	d.Shut()
}

func (d *writer) moment(t metav1.Time) {
	d.Put(markup.Time, t.UTC().Format("2006-01-02 15:04:05")+" UTC", markup.DateTime.Is(t.UTC().Format("2006-01-02T15:04:05Z")))
}

// fix is what to do, with a command that one click selects.
func (d *writer) fix(f report.Fix, state string) {
	label := render.FixLabel(f, state)
	d.Open(markup.Div, markup.Class.Is("fix"))
	if f.Safer != "" {
		d.labelled(label, f.Safer)
		label = "Instead"
	}
	if f.Summary != "" {
		d.labelled(label, f.Summary)
	}
	for _, row := range render.ChangeRows(f.Changes) {
		d.labelled("Changes", row.Field+": "+row.Values)
	}
	for _, row := range render.ChangeRows(render.WeekChanges(f.Week)) {
		d.labelled("Week", row.Field+": "+row.Values)
	}
	d.command(render.ResultYAML(f))
	if text := render.UncheckedText(f.Check); text != "" {
		d.labelled(render.UncheckedLabel, text)
	}
	for _, step := range render.StepsOf(f) {
		if step.Label != "" {
			d.labelled(step.Label, step.Text)
		}
		d.command(step.Command)
		d.command(strings.TrimSuffix(step.YAML, "\n"))
	}
	if caution := strings.TrimSpace(f.Caution + " " + render.ForbiddenText(f.Check)); caution != "" {
		d.labelled("Warning", caution)
	}
	if f.Check != nil && (f.Check.Reason != report.NotSimulated || f.Check.ByServer()) {
		d.labelled("Checked", render.CheckText(*f.Check))
	}
	if f.Verify != "" {
		d.labelled("Verify", render.VerifyText(f))
		d.command(f.Verify)
	}
	for _, other := range f.Instead {
		d.labelled("Instead", other)
	}
	for _, reading := range f.Readings {
		d.labelled("Instead", reading.Manual)
		d.command(reading.Command)
	}
	d.undo(f.Undo)
	d.Shut()
}

// fixOf is [writer.fix] for a remedy of a finding.
func (d *writer) fixOf(m report.Remedy) { d.fix(m.AsFix(), "") }

// undo is folded, so that its command is not taken for the fix.
func (d *writer) undo(u *report.Undo) {
	if u == nil {
		return
	}
	sentences, script := render.UndoText(u)
	d.fold("Undo", "")
	if sentences != "" {
		d.Put(markup.P, sentences)
	}
	d.command(script)
	d.Shut()
}

func (d *writer) command(command string) {
	if command == "" {
		return
	}
	d.Open(markup.Pre, markup.Class.Is("command"))
	d.Open(markup.Code)
	d.Lines(command)
	d.Shut()
	d.Shut()
}

// further are the other causes, each with its fix.
func (d *writer) further(v render.View) {
	findings := v.Further()
	if len(findings) == 0 {
		return
	}
	d.Open(markup.Section, markup.Class.Is("further"))
	d.Put(markup.Heading(d.level), "Other problems")
	for _, f := range findings {
		d.Open(markup.Div, markup.Class.Is("cause"))
		d.Open(markup.Heading(d.level + 1))
		d.Put(markup.Span, f.Heading(), markup.Class.Is("state "+severityClass(f.Severity)))
		d.Text(" " + sentence(v.Subject(f), render.HeadlineOf(f)))
		d.Shut()
		if len(f.Remedies) > 0 && !f.Consequence {
			d.fixOf(f.Remedies[0])
		}
		d.Shut()
	}
	d.Shut()
}

func capital(word string) string {
	if word == "" {
		return ""
	}
	return strings.ToUpper(word[:1]) + word[1:]
}
