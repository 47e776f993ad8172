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
			comments = append(comments, strings.TrimSpace(fmt.Sprintf("# %s: %s %s", e.Object, e.Type, string(e.Patch))))
		}
		sentences = "Restore the old values where you made the change."
		script = strings.Join(comments, "\n")
	}
	return strings.Join(strings.Fields(sentences+" "+u.Manual+" "+u.Condition+" "+u.Irreversible), " "), script
}

// writeUndoSection writes an undo, set apart from its fix. It writes nothing if u is nil.
func writeUndoSection(p *page, title string, u *report.Undo) {
	if u != nil {
		p.section(title, "commented out; save it before you make the change")
		writeUndo(p, "", u)
	}
}

// writeUndo writes an undo as comments, so that a paste of the whole output does not run it. Commands are not wrapped, so that each has
// only one # to remove.
func writeUndo(p *page, leadIn string, u *report.Undo) {
	const mark = "# "
	sentences, script := UndoText(u)
	for _, line := range wrap(p.style.printable(strings.TrimSpace(leadIn+" "+sentences)), p.room(blockIndent+len(mark))) {
		p.line(blockIndent, p.palette.faint, mark+line)
	}
	for line := range strings.Lines(escapeLines(script)) {
		p.line(blockIndent, p.palette.plain, mark+strings.TrimPrefix(line, mark))
	}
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
