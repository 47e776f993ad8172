package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	answerWidth = 80 // if the output is not a terminal
	maxCauses   = 3  // that are shown; the others are counted
	screenLines = 24 // if the terminal's height is less, or not known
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
	p.out.WriteString(p.fitted(r, others))
	p.removals(r)
	p.noteRemovals(r)
}

// layout is how much of an answer's optional parts is shown.
type layout struct {
	causes int
	// context is the note with background findings, and poolMaps are a NodePool's calendars and table of causes.
	context, poolMaps, poolCauses bool
	// terse cuts each missing source to one line.
	terse bool
	// noNotes and noMaps drop the figures that are only remarks or pictures.
	noNotes, noMaps bool
}

// layouts go from the whole answer to the shortest. None drops what the fix rests on: figures, changes, steps, warnings and Verify.
var layouts = []layout{
	{causes: maxCauses, context: true, poolMaps: true, poolCauses: true},
	{causes: maxCauses, poolMaps: true, poolCauses: true},
	{causes: 2, poolMaps: true, poolCauses: true},
	{causes: 1, poolMaps: true, poolCauses: true},
	{causes: 1, poolCauses: true},
	{causes: 1, poolCauses: true, terse: true},
	{causes: 1, terse: true},
}

// lastResorts are used without blank lines, and only if the answer then fits.
var lastResorts = []layout{
	{causes: 1, terse: true},
	{causes: 1, terse: true, noNotes: true},
	{causes: 1, terse: true, noNotes: true, noMaps: true},
}

func (p *page) height() int { return max(p.style.Height, screenLines) }

// fitted is the answer in the first layout that fits the screen. If none does, the screen scrolls.
func (p *page) fitted(r report.Report, others []report.Metadata) (text string) {
	height := p.height()
	if r.Kind == report.BudgetReport {
		if table := p.rows(p.out.String()); table < height/2 { // a short table shares the screen with the answer
			height -= table
		}
	}
	in := func(l layout) string {
		page := page{style: p.style, palette: p.palette}
		page.answerWith(r, others, l)
		return page.out.String()
	}
	for _, l := range layouts {
		text = in(l)
		if p.style.Width < answerWidth || p.rows(text) <= height {
			return text
		}
	}
	for _, l := range lastResorts {
		short := in(l)
		short = withoutBlankLines(short, p.rows(short)-height)
		if p.rows(short) <= height {
			return short
		}
	}
	return text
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

func isStrip(f report.Figure) bool { return f.Marks != "" && f.Kind != report.FigureRun }

func isNote(f report.Figure) bool { return f.Kind == report.FigureNote }

// rows counts the rows that a text takes on the terminal, which wraps the words of a command that are too long for a line.
func (p *page) rows(text string) (rows int) {
	for line := range strings.Lines(text) {
		rows += max(1, (lipgloss.Width(strings.TrimSuffix(line, "\n"))+p.style.Width-1)/p.style.Width)
	}
	return rows
}

func (p *page) answerWith(r report.Report, others []report.Metadata, l layout) {
	a := *r.Answer
	if r.HasReadError() {
		a.Unread = "" // it is named below
	}
	if l.noNotes {
		a.Figures = slices.DeleteFunc(slices.Clone(a.Figures), isNote)
		if a.Record != nil && !a.Record.Decides {
			a.Record = nil
		}
	}
	if l.noMaps || (r.Pool != nil && !l.poolMaps) { // all of them, because half a map misleads
		a.Figures = slices.DeleteFunc(slices.Clone(a.Figures), isStrip)
	}
	if a.Fix != nil && r.Kind != report.BudgetReport {
		a.Fix = new(withoutBudgetFields(*a.Fix))
	}
	p.headline(a.Heading(), a.Subject, a.Headline, leadSeverity(r))
	if figures := FiguresOf(a); len(figures) > 0 {
		p.blank()
		p.figures(figures)
	}
	listed := l.poolCauses && !a.Code.Has(report.Churn) && p.poolCauses(r)
	blocked := p.nodeBlockers(r)
	writeTable(p, a.Table)
	if a.Fix != nil {
		p.blank()
		p.fix(a)
	}
	if hidden := !l.poolCauses && r.Pool != nil; (listed || hidden) && a.Fix != nil {
		p.nextPlan(r)
	}
	rest := page{style: p.style, palette: p.palette}
	blockers, left := rest.further(r, l.causes)
	notes := append(alsoAffected(a, r, others, p.style), blockers...)
	if context := p.also(r); context != "" && l.context {
		notes = append(notes, context)
	}
	hasBody := listed || blocked || a.Fix != nil || len(FiguresOf(a)) > 0
	if hasBody || a.More > 0 {
		p.blank()
	}
	p.footer(a, notes, left, l.terse)
	p.out.WriteString(rest.out.String())
	p.incomplete(r, false)
}

// FiguresOf are the figures of an answer below its status. The uptime shares the row of the time at which it ended.
func FiguresOf(a report.Answer) (rows []report.Figure) {
	if a.Status != "" {
		rows = append(rows, report.FigureStatus.Row(a.Status))
	}
	for _, f := range a.Figures {
		if last := len(rows) - 1; f.Kind == report.FigureUptime && last >= 0 && rows[last].Kind == report.FigureKilled && rows[last].Marks == "" {
			rows[last].Text += "; uptime " + f.Text
			continue
		}
		rows = append(rows, f)
	}
	return rows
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
	return pictureOf(screen.Row{Share: f.Share, Marks: f.Marks}, p.style)
}

func (p *page) blocks(text string) string { return blocks(text, p.style) }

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
		if !p.repeatsRemovals(list.Items[next]) {
			if i > 0 {
				p.blank()
			}
			p.answer(list.Items[next], v.Pods[min(1, len(v.Pods)):]...)
		}
		next += max(len(v.Pods), 1)
	}
	of := fmt.Sprintf("%s: %s", sel.Of, countOf(sel.Pods, "pod"))
	switch {
	case len(sel.NotExplained) > 0:
		of += fmt.Sprintf(", of which the worst %d according to %s are explained (--max-pods)", sel.Explained, sel.JudgedBy)
	case sel.Explained < sel.Pods:
		of += fmt.Sprintf(", %d explained", sel.Explained)
	}
	// One answer names all its pods. Counting them again must not push the verdict off the screen, which also has a notice and the prompt.
	const countAndPrompt = 4
	repeats := len(sel.Verdicts) == 1 && sel.Explained == sel.Pods && len(sel.NotExplained) == 0
	if crowded := repeats && p.rows(p.out.String())+countAndPrompt > p.height(); !crowded && (sel.Pods != 1 || sel.Explained != 1) {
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
