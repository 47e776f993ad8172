package render

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	answerWidth    = 80 // if the output is not a terminal
	maxCauses      = 3  // that are shown; the others are counted
	barCells       = 20 // of a bar on a screen of answerWidth, less on a narrow one
	labelCells     = 10
	minTextCells   = 16 // cells that a text beside a picture needs
	screenLines    = 24 // of one with further causes
	maxAnswerLines = 15 // of an answer with one cause on a screen of answerWidth
)

// Answer writes each report on one screen: the lead cause with its figures and fix, the headlines of two more causes, notes, and missing
// data.
func Answer(w io.Writer, reports []report.Report, s Style) error {
	p := answerPage(s)
	for i, r := range reports {
		if i > 0 {
			p.blank()
		}
		p.answer(r)
	}
	return p.flush(w)
}

func answerPage(s Style) page {
	if s.Width <= 0 {
		s.Width = answerWidth
	}
	return page{style: s, palette: newPalette(s.Color)}
}

// answer writes a report's answer, and names the other pods that share it.
func (p *page) answer(r report.Report, others ...report.Metadata) {
	if r.Answer == nil {
		p.prose(0, p.palette.strong, kindNoun(r)+" "+qualified(r.Metadata.Namespace, r.Metadata.Name)+": nothing is known")
		return
	}
	text := p.fitted(*r.Answer, r, others)
	if fix := r.Answer.Fix; hasYAML(fix) && p.style.Width >= answerWidth && p.rows(text) > screenLines {
		a, short := *r.Answer, *fix
		short.YAML, short.Summary = "", fix.Summary+" For the YAML, add -o patch."
		a.Fix = &short
		text = p.fitted(a, r, others)
	}
	p.out.WriteString(text)
}

func hasYAML(fix *report.Fix) bool { return fix != nil && fix.YAML != "" }

// lineBudget is how many lines an answer should take at most.
func lineBudget(a report.Answer, r report.Report) int {
	hasTable := r.Pool != nil || r.Verification != nil
	if a.More > 0 || hasTable || hasYAML(a.Fix) {
		return screenLines
	}
	lines := maxAnswerLines
	if a.Fix == nil {
		return lines
	}
	if a.Fix.Cautions.Has(report.CautionRollout, report.CautionNoUndo) { // so common that it displaces no figure
		lines += 2
	}
	if a.Fix.Verify != "" {
		lines++
	}
	return min(lines, screenLines)
}

// fitted is an answer without the rows that make it too long for a screen.
func (p *page) fitted(a report.Answer, r report.Report, others []report.Metadata) string {
	for causes := maxCauses; ; {
		q := page{style: p.style, palette: p.palette}
		q.answerWith(a, r, others, causes)
		text := q.out.String()
		overflows := p.rows(text) > screenLines
		withinBudget := strings.Count(text, "\n") <= lineBudget(a, r) && !overflows
		fits := p.style.Width < answerWidth || withinBudget
		drop := leastImportant(a.Figures, overflows)
		// Rows are dropped in this order. The cause, the fix and its warning never are.
		switch {
		case fits:
		case overflows && a.Fix != nil && a.Fix.Verify != "":
			fix := *a.Fix
			fix.Verify, a.Fix = "", &fix
			continue
		case a.More > 0 && causes > 1:
			causes--
			continue
		case drop >= 0 && (len(a.Figures) > minFigures || overflows):
			a.Figures = slices.Delete(slices.Clone(a.Figures), drop, drop+1)
			continue
		case (r.Pool != nil || overflows) && slices.ContainsFunc(a.Figures, isStrip): // all of them, because half a map misleads
			a.Figures = slices.DeleteFunc(slices.Clone(a.Figures), isStrip)
			continue
		case r.Pool != nil && len(r.Pool.Causes) > 0:
			pool := *r.Pool
			pool.Causes, r.Pool = nil, &pool
			continue
		default:
			text = withoutBlankLines(text, p.rows(text)-screenLines)
		}
		return text
	}
}

// withoutBlankLines removes the last n blank lines. If there are fewer, the text cannot fit anyway and keeps them all.
func withoutBlankLines(text string, n int) string {
	if strings.Count(text, "\n\n") < n {
		return text
	}
	for range n {
		at := strings.LastIndex(text, "\n\n")
		text = text[:at] + text[at+1:]
	}
	return text
}

func isStrip(f report.Figure) bool { return f.Marks != "" }

// rows counts the rows that a text takes on the terminal, which wraps the words of a command that are too long for a line.
func (p *page) rows(text string) (rows int) {
	for line := range strings.Lines(text) {
		rows += max(1, (lipgloss.Width(strings.TrimSuffix(line, "\n"))+p.style.Width-1)/p.style.Width)
	}
	return rows
}

// minFigures stay as long as the answer fits the screen: the measurement and the cause.
const minFigures = 2

// leastImportant is the index of the figure to drop first, or -1. The first figure, essential ones and the rows of a map stay.
// So do bars that are compared with each other, unless the screen overflows.
func leastImportant(figures []report.Figure, overflows bool) int {
	drop := -1
	for i, f := range figures {
		if i == 0 || f.Essential() {
			continue
		}
		partOfMap := isStrip(f) && (len(figures) > 2 || isStrip(figures[0]))
		comparedBar := f.Share != nil && figures[i-1].Share != nil
		if partOfMap || (comparedBar && !overflows) {
			continue
		}
		if drop < 0 || f.Rank() >= figures[drop].Rank() {
			drop = i
		}
	}
	return drop
}

func (p *page) answerWith(a report.Answer, r report.Report, others []report.Metadata, causes int) {
	p.headline(a.Heading(), a.Subject, a.Headline, leadSeverity(r))
	if figures := FiguresOf(a); len(figures) > 0 {
		p.blank()
		p.figures(figures)
	}
	listed := !a.Code.Has(report.Churn) && p.poolCauses(r)
	if a.Fix != nil {
		p.blank()
		p.fix(a)
	}
	if listed && a.Fix != nil {
		p.nextPlan(r)
	}
	rest := page{style: p.style, palette: p.palette}
	blockers, left := rest.further(r, causes)
	notes := append(alsoAffected(a, r, others, p.style), blockers...)
	// Context gives way where the cause and its fix fill the screen.
	draft := page{style: p.style, palette: p.palette}
	draft.footer(a, notes, left)
	whole := p.out.String() + "\n" + draft.out.String() + rest.out.String()
	lines := strings.Count(whole, "\n")
	if a.Fix != nil && a.Fix.Verify != "" && a.More == 0 { // it displaces nothing
		lines--
	}
	contextFits := lines < maxAnswerLines || (a.More > 0 && p.rows(whole)+2 <= screenLines) // it can take two lines
	if context := p.also(r); context != "" && contextFits {
		notes = append(notes, context)
	}
	hasBody := listed || a.Fix != nil || len(FiguresOf(a)) > 0
	if hasBody || a.More > 0 {
		p.blank()
	}
	p.footer(a, notes, left)
	p.out.WriteString(rest.out.String())
}

// FiguresOf are the figures of an answer below its status.
func FiguresOf(a report.Answer) []report.Figure {
	if a.Status == "" {
		return a.Figures
	}
	return append([]report.Figure{report.FigureStatus.Row(a.Status)}, a.Figures...)
}

func leadSeverity(r report.Report) report.Severity {
	if len(r.Findings) == 0 {
		return report.Info
	}
	return r.Findings[r.LeadIndex()].Severity
}

// headline writes the title, subject and headline on one line if they fit. Otherwise the headline, and a long subject, get lines of their
// own.
func (p *page) headline(title, subject, headline string, severity report.Severity) {
	word := Escape(title)
	rest := Escape(subject)
	switch {
	case subject == "":
		rest = Escape(headline)
	case headline != "":
		rest += ": " + Escape(headline)
	}
	p.out.WriteString(p.palette.severity(severity).Render(word))
	room := p.style.Width - lipgloss.Width(word) - gap
	if lipgloss.Width(rest) <= room {
		p.out.WriteString(strings.Repeat(" ", gap) + p.palette.strong.Render(rest))
		p.blank()
		return
	}
	if name := Escape(subject); name != "" && lipgloss.Width(name) <= room {
		p.out.WriteString(strings.Repeat(" ", gap) + p.palette.strong.Render(name))
		subject = ""
	}
	p.blank()
	p.prose(2, p.palette.strong, subject)
	p.prose(2, p.palette.strong, headline)
}

// figures writes one row per figure: its name, a bar or marks, and its text, which moves below the picture if it does not fit. Marks wider
// than the screen are omitted, because half a map or half a day would mislead.
func (p *page) figures(figures []report.Figure) {
	label := labelCells
	widest := 0
	for _, f := range figures {
		label = max(label, lipgloss.Width(Escape(f.Name))+1)
		widest = max(widest, lipgloss.Width(p.picture(f)))
	}
	fits := p.style.Width <= 0 || 2+label+widest <= p.style.Width
	for _, f := range figures {
		picture := p.picture(f)
		text := f.Text
		if f.Marks != "" {
			if !fits {
				continue
			}
			text = p.blocks(text)
		}
		p.figure(label, widest, Escape(f.Label()), picture, Escape(text))
	}
}

func (p *page) figure(label, widest int, name, picture, text string) {
	head := pad(name, label, false)
	if picture == "" {
		p.hanging(head, text)
		return
	}
	beside := head + pad(picture, widest+gap, false)
	if room := p.style.Width - 2 - lipgloss.Width(beside); p.style.Width <= 0 || room >= min(minTextCells, lipgloss.Width(text)) {
		p.hanging(beside, text)
		return
	}
	p.line(2, p.palette.plain, head+picture)
	p.hanging(strings.Repeat(" ", labelCells), text)
}

// hanging writes lead and then text, wrapped with a hanging indent.
func (p *page) hanging(lead, text string) {
	width := lipgloss.Width(lead)
	lines := wrap(text, max(minTextCells, p.style.Width-2-width))
	if len(lines) == 0 {
		lines = []string{""}
	}
	for i, line := range lines {
		if i > 0 {
			lead = strings.Repeat(" ", width)
		}
		p.line(2, p.palette.plain, lead+line)
	}
}

func (p *page) picture(f report.Figure) string {
	if f.Share != nil {
		return bar(*f.Share, min(barCells, max(barCells/4, p.style.Width*barCells/answerWidth)), p.style.Unicode)
	}
	return p.blocks(Escape(f.Marks))
}

// blocks draws full cells where the terminal can.
func (p *page) blocks(text string) string {
	if !p.style.Unicode {
		return text
	}
	return strings.ReplaceAll(text, "#", "█")
}

// bar fills cells in proportion to share, and at least one if share is above zero.
func bar(share float64, cells int, unicode bool) string {
	if math.IsNaN(share) {
		share = 0
	}
	share = min(max(share, 0), 1)
	full := int(share * float64(cells))
	if share > 0 {
		full = max(full, 1)
	}
	marks := [2]string{"#", "."}
	if unicode {
		marks = [2]string{"█", "·"}
	}
	return strings.Repeat(marks[0], full) + strings.Repeat(marks[1], cells-full)
}

// fix writes the fix of an answer that has one. After a fix that worked, it is only a next step.
func (p *page) fix(a report.Answer) {
	f, label := a.Fix, "Fix"
	if a.State == report.StateFixed {
		label = "Next"
	}
	summary := f.Summary
	if f.Investigates && !strings.HasSuffix(summary, ":") {
		summary += " To investigate:"
	}
	p.labelled(2, label, labelCells, p.palette.plain, summary)
	for _, line := range commandLines(f.Command, p.style.commandWidth(4)) {
		p.line(4, p.palette.command, Escape(line))
	}
	for line := range strings.Lines(f.YAML) {
		p.line(4, p.palette.command, Escape(strings.TrimSuffix(line, "\n")))
	}
	p.labelled(2, "Warning", labelCells, p.palette.doubtful, strings.TrimSpace(f.Caution+" "+ForbiddenText(f.Check)))
	if f.Check != nil && f.Check.Reason != report.NotSimulated && f.Check.Outcome != report.NotChecked {
		p.labelled(2, "Checked", labelCells, p.palette.plain, CheckText(*f.Check))
	}
	if f.Verify == "" || lipgloss.Width(f.Verify) <= p.style.Width-2-labelCells {
		p.verbatim(2, "Verify", labelCells, p.palette.command, f.Verify)
		return
	}
	p.labelled(2, "Verify", labelCells, p.palette.plain, "Afterwards, run:")
	for _, line := range commandLines(f.Verify, p.style.commandWidth(4)) {
		p.line(4, p.palette.command, Escape(line))
	}
}

func (s Style) ellipsis() string {
	if s.Unicode {
		return "…"
	}
	return "..."
}

// SelectionAnswer writes one answer for each group of pods with the same verdict, and counts the pods.
func SelectionAnswer(w io.Writer, list report.List, s Style) error {
	p := answerPage(s)
	sel := list.Selection
	next := 0
	for i, v := range sel.Verdicts {
		if next >= len(list.Items) {
			break
		}
		if i > 0 {
			p.blank()
		}
		p.answer(list.Items[next], v.Pods[min(1, len(v.Pods)):]...)
		next += max(len(v.Pods), 1)
	}
	of := fmt.Sprintf("%s: %s", sel.Of, countOf(sel.Pods, "pod"))
	switch {
	case len(sel.NotExplained) > 0:
		of += fmt.Sprintf(", of which the worst %d according to %s are explained (--max-pods)", sel.Explained, sel.JudgedBy)
	case sel.Explained < sel.Pods:
		of += fmt.Sprintf(", %d explained", sel.Explained)
	}
	if sel.Pods != 1 || sel.Explained != 1 { // the answer has named an only pod
		p.blank()
		p.prose(0, p.palette.faint, of)
	}
	alreadyShown := slices.ContainsFunc(list.Items, func(r report.Report) bool { return r.Answer != nil && r.Answer.Code == report.PodNotCreated })
	if sel.Refused != "" && !alreadyShown {
		p.blank()
		p.prose(0, p.palette.plain, "New pods are rejected: "+sel.Refused)
	}
	return p.flush(w)
}

// Also introduces the other pods that have the same answer.
func Also(a report.Answer) string {
	switch a.Role {
	case report.RoleHealthy:
		return "Also healthy, with other figures: "
	case report.RoleUnknown, report.RoleContext:
		return "The same answer applies to "
	}
	return "Also affects "
}
