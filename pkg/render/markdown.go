package render

import (
	"bytes"
	"io"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Markdown writes each answer for a ticket or a chat, with the whole report folded
// below it.
func Markdown(w io.Writer, reports []report.Report) error {
	var b strings.Builder
	for i, r := range reports {
		if i > 0 {
			b.WriteString("\n---\n\n")
		}
		if a := r.Answer; a != nil {
			b.WriteString("**" + markdownText(a.Heading()) + "** " + markdownText(a.Subject+": "+a.Headline) + "\n")
			p := answerPage(Style{Unicode: true})
			p.figures(FiguresOf(*a))
			fence(&b, "text", p.out.String())
			if a.Fix != nil {
				markdownFix(&b, *a)
			}
			b.WriteString("\n**Evidence:** " + markdownText(strings.TrimSpace(EvidenceText(*a)+" "+bracketed(ShownCode(*a)))) + "\n")
		}
		markdownIncomplete(&b, r)
		var whole bytes.Buffer
		if err := Text(&whole, []report.Report{r}, Style{Width: maxProse, Unicode: true}); err != nil {
			return err
		}
		b.WriteString("\n<details><summary>All findings and evidence</summary>\n")
		fence(&b, "text", whole.String())
		b.WriteString("\n</details>\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func markdownFix(b *strings.Builder, a report.Answer) {
	labelled := func(label, text string) {
		if text != "" {
			b.WriteString("\n**" + label + ":** " + markdownText(text) + "\n")
		}
	}
	f := a.Fix
	label := FixLabel(*a.Fix, a.State)
	if f.Safer != "" {
		labelled(label, f.Safer)
		label = "Instead"
	}
	labelled(label, f.Summary)
	fence(b, "text", strings.Join(changeLines(f.Changes, 0), "\n"))
	fence(b, "text", strings.Join(changeLines(WeekChanges(f.Week), 0), "\n"))
	fence(b, "yaml", escapeLines(ResultYAML(*f)))
	labelled("Warning", f.Caution)
	labelled(UncheckedLabel, UncheckedText(f.Check))
	for _, step := range StepsOf(*f) {
		labelled(step.Label, step.Text)
		var lines []string
		for _, line := range commandLines(step.Command, 0) { // the reader's shell is not known
			lines = append(lines, Escape(line)+"\n")
		}
		fence(b, "sh", strings.Join(lines, ""))
		fence(b, "yaml", escapeLines(step.YAML))
	}
	if c := f.Check; c != nil {
		labelled("Checked", strings.TrimSpace(CheckText(*c)+" "+ForbiddenText(c)))
	}
	if f.Verify != "" {
		labelled("Verify", VerifyText(*f))
		fence(b, "sh", escapeLines(f.Verify))
	}
	for _, reading := range f.Readings {
		labelled("Instead", reading.Manual)
		fence(b, "sh", escapeLines(reading.Command))
	}
	markdownUndo(b, "Undo", f.Undo)
	for _, other := range f.Instead {
		labelled("Instead", other)
	}
}

// fence writes a block of code that no line of it can end.
func fence(b *strings.Builder, language, text string) {
	if strings.TrimSpace(text) == "" {
		return
	}
	marks := "```"
	for strings.Contains(text, marks) {
		marks += "`"
	}
	b.WriteString("\n" + marks + language + "\n" + strings.TrimRight(text, "\n") + "\n" + marks + "\n")
}

// markdownText is text that Markdown shows as it is.
func markdownText(text string) string {
	return strings.NewReplacer(`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "<", "&lt;", ">", "&gt;", "#", `\#`, "|", `\|`, "~", `\~`, "@", "&#64;").
		Replace(Escape(text))
}

// Names writes what was asked about as kubectl does with -o name.
func Names(w io.Writer, reports []report.Report) error {
	for _, r := range reports {
		if _, err := io.WriteString(w, kindNoun(r)+"/"+Escape(r.Metadata.Name)+"\n"); err != nil {
			return err
		}
	}
	return nil
}

func bracketed(text string) string {
	if text == "" {
		return ""
	}
	return "(" + text + ")"
}
