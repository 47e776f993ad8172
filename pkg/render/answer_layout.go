package render

import (
	"strings"

	"charm.land/lipgloss/v2"

	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// writeScreen writes a screen's title, facts, table, action, notes and evidence. It omits nothing, regardless of the terminal's height.
func writeScreen(p *page, s screen.Screen) {
	writeTitle(p, s)
	if len(s.Facts) > 0 {
		p.blank()
		writeRows(p, s.Facts...)
	}
	writeTable(p, s.Table)
	if len(s.Action) > 0 {
		p.blank()
		writeRows(p, s.Action...)
	}
	if s.Evidence != "" {
		p.blank()
		writeRows(p, s.Notes...)
		writeEvidence(p, s)
	}
}

// writeTitle writes the title, subject and headline on one line if they fit. Otherwise the subject, or else the headline, is placed beside
// the title if it fits, and the rest goes below.
func writeTitle(p *page, s screen.Screen) {
	title := p.style.printable(s.Title)
	subject := p.style.printable(s.Subject)
	headline := p.style.printable(s.Headline)
	fits := func(text string) bool { return text != "" && p.fits(lipgloss.Width(title)+gap+lipgloss.Width(text)) }
	beside := ""
	var below []string
	switch whole := strings.Trim(subject+": "+headline, ": "); {
	case fits(whole):
		beside = whole
	case fits(subject):
		beside = subject
		below = []string{headline}
	case fits(headline):
		beside = headline
		below = []string{subject}
	default:
		below = []string{subject, headline}
	}
	p.out.WriteString(p.palette.title(s.Tone).Render(title))
	if beside != "" {
		p.out.WriteString(strings.Repeat(" ", gap) + p.palette.strong.Render(beside))
	}
	p.blank()
	for _, text := range below {
		for _, line := range wrap(text, p.room(rowIndent)) {
			p.line(rowIndent, p.palette.strong, line)
		}
	}
}

// evidenceLines returns the text of the evidence row, followed by the hint about -o wide. It prefers one line that leaves space for the
// finding code, with the full evidence or else with its short form. Otherwise it wraps the full evidence to room cells.
func evidenceLines(s screen.Screen, style Style, room int) []string {
	code := Escape(s.Code)
	withHint := func(evidence string) string { return style.printable(strings.TrimSuffix(evidence+"; "+s.More, "; ")) }
	for _, evidence := range []string{s.EvidenceInFull, s.Evidence} {
		if line := withHint(evidence); fitsWithCode(line, code, room) {
			return []string{line}
		}
	}
	lines := wrap(style.printable(s.EvidenceInFull), room)
	if last := len(lines) - 1; last > 0 && fitsWithCode(withHint(lines[last]), code, room) {
		lines[last] = withHint(lines[last])
		return lines
	}
	return append(lines, wrap(style.printable(s.More), room)...)
}

// fitsWithCode reports whether a text and the finding code fit side by side in room cells, where 0 is unlimited.
func fitsWithCode(text, code string, room int) bool {
	return room == 0 || lipgloss.Width(strings.TrimSpace(text+strings.Repeat(" ", gap)+code)) <= room
}

// writeEvidence writes the last row of an answer, with the finding code aligned to the right. The code gets its own line if it does not fit
// beside the text.
func writeEvidence(p *page, s screen.Screen) {
	room := p.room(rowIndent + labelCells)
	code := Escape(s.Code)
	lines := evidenceLines(s, p.style, room)
	last := len(lines) - 1
	codeFits := fitsWithCode(lines[last], code, room)
	if codeFits {
		lines[last] = trimRight(pad(lines[last]+strings.Repeat(" ", gap), room-lipgloss.Width(code), false) + code)
	}
	p.lines(rowIndent, screen.Evidence.String(), labelCells, p.palette.faint, lines)
	if !codeFits {
		p.line(rowIndent, p.palette.faint, pad(code, labelCells+room, true))
	}
}
