package render

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// UndoText returns the instructions and the script that revert a fix. If there is no command, the script lists the edits as comments. Both
// are empty if u is nil.
func UndoText(u *report.Undo) (sentences, script string) {
	if u == nil {
		return "", ""
	}
	if u.Values != "" {
		return strings.Join(strings.Fields("Apply these values. "+u.Condition+" "+u.Manual+" "+u.Irreversible), " "), strings.TrimSuffix(u.Values, "\n")
	}
	script = u.Command
	if u.Command == "" && len(u.Edits) > 0 {
		var comments []string
		for _, e := range u.Edits {
			comments = append(comments, strings.TrimSpace(fmt.Sprintf("# %s: %s %s", e.Object, e.Type, e.Patch)))
		}
		sentences = "Restore the old values where you made the change."
		script = strings.Join(comments, "\n")
	}
	return strings.Join(strings.Fields(sentences+" "+u.Manual+" "+u.Condition+" "+u.Irreversible), " "), script
}

func (p *page) undo(indent, width int, u *report.Undo) {
	sentences, script := UndoText(u)
	label := "Undo"
	if sentences != "" {
		p.labelled(indent, label, width, p.palette.plain, sentences)
		label = ""
	}
	p.verbatim(indent, label, width, p.palette.command, script)
}

func markdownUndo(b *strings.Builder, label string, u *report.Undo) {
	if u == nil {
		return
	}
	sentences, script := UndoText(u)
	b.WriteString("\n" + strings.TrimSpace("**"+label+":** "+markdownText(sentences)) + "\n")
	writeCodeBlock(b, "sh", escapeLines(script))
}

func escapeLines(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(Escape(strings.TrimSuffix(line, "\n")) + "\n")
	}
	return b.String()
}
