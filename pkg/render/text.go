package render

import (
	"io"
	"strings"
	"unicode/utf8"

	"charm.land/lipgloss/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Text writes the output of -o wide. For each report, that is the whole answer and its undo, its proof, the alternatives and other
// problems, and last what could not be read. Several reports are separated by a rule.
func Text(w io.Writer, reports []report.Report, s Style) error {
	p := page{style: s, palette: newPalette(s.Color)}
	for i, r := range reports {
		if i > 0 {
			p.blank()
			p.rule()
		}
		writeWideReport(&p, r, "")
	}
	return p.flush(w)
}

func ruleWidth(width int) int {
	if width <= 0 {
		return 80
	}
	return min(width, maxProse)
}

// page collects lines. No line ends in a blank.
type page struct {
	style   Style
	palette palette
	paths   paths
	// explained: the report has said what absent means.
	explained bool
	// shownBy has the finding under which each source, field and value of the report was written.
	shownBy map[[3]string]*report.Finding
	out     strings.Builder
}

func (p *page) flush(w io.Writer) error {
	text := p.out.String()
	if !p.style.Unicode {
		text = asciiSigns.Replace(text)
	}
	_, err := io.WriteString(w, text)
	return err
}

// asciiSigns are those of our own arithmetic and sentences. Names and messages keep what
// else they hold.
var asciiSigns = strings.NewReplacer("−", "-", "×", "x", "≥", ">=", "≤", "<=", "→", "->", "µ", "u", "…", "...", "²", "^2", "⌊", "floor(", "⌋", ")", "–", "-")

func (p *page) blank() { p.out.WriteByte('\n') }

// line writes one line of escaped text in one style; blank text writes none.
func (p *page) line(indent int, style lipgloss.Style, text string) {
	if text = trimRight(text); text == "" {
		return
	}
	p.out.WriteString(strings.Repeat(" ", indent))
	p.out.WriteString(style.Render(text))
	p.out.WriteByte('\n')
}

// room is the width left for prose behind an indent: 0 is unlimited.
func (p *page) room(indent int) int {
	if p.style.prose() == 0 {
		return 0
	}
	const least = 8
	return max(least, p.style.prose()-indent)
}

// prose writes text of the report, wrapped.
func (p *page) prose(indent int, style lipgloss.Style, text string) {
	for _, line := range wrap(Escape(text), p.room(indent)) {
		p.line(indent, style, line)
	}
}

// labelled writes text of the report, wrapped, behind a label that takes width
// cells.
func (p *page) labelled(indent int, label string, width int, style lipgloss.Style, text string) {
	p.lines(indent, label, width, style, wrap(Escape(text), p.room(indent+width)))
}

func (p *page) lines(indent int, label string, width int, style lipgloss.Style, lines []string) {
	for i, line := range lines {
		switch {
		case i == 0:
			p.out.WriteString(strings.Repeat(" ", indent))
			p.out.WriteString(p.palette.faint.Render(label))
			if line != "" {
				p.out.WriteString(strings.Repeat(" ", width-lipgloss.Width(label)))
				p.out.WriteString(style.Render(line))
			}
			p.blank()
		case line == "":
			p.blank()
		default:
			p.line(indent+width, style, line)
		}
	}
}

// part is a piece of a heading, escaped.
type part struct {
	text  string
	style lipgloss.Style
}

// heading writes parts with separators, on as many lines as they need; lines
// after the first are indented. lead stands before the parts of the first.
func (p *page) heading(lead string, indent int, parts []part) {
	separator := p.style.separator()
	p.out.WriteString(lead)
	cells := lipgloss.Width(lead)
	first := true
	for _, part := range parts {
		text := strings.TrimSpace(part.text)
		if text == "" {
			continue
		}
		width := lipgloss.Width(text)
		switch {
		case first:
		case p.style.prose() > 0 && cells+lipgloss.Width(separator)+width > p.style.prose():
			p.out.WriteByte('\n')
			p.out.WriteString(strings.Repeat(" ", indent))
			cells = indent
		default:
			p.out.WriteString(p.palette.faint.Render(separator))
			cells += lipgloss.Width(separator)
		}
		p.out.WriteString(part.style.Render(text))
		cells += width
		first = false
	}
	p.blank()
}

// section opens a block of the report with its name and a remark.
func (p *page) section(name, remark string) {
	p.blank()
	p.out.WriteString(p.palette.strong.Render(name))
	if remark != "" {
		p.out.WriteString("  " + p.palette.faint.Render(remark))
	}
	p.blank()
}

// kindNoun gives the kind of thing that a report is about, escaped.
func kindNoun(r report.Report) string {
	if r.Verification != nil {
		return lower(r.Verification.Kind)
	}
	return lower(strings.TrimSuffix(string(r.Kind), "Report"))
}

// lower escapes a kind and writes it as prose does.
func lower(kind string) string {
	if !utf8.ValidString(kind) {
		return Escape(kind)
	}
	return Escape(strings.ToLower(kind))
}

// qualified gives namespace/name, escaped.
func qualified(namespace, name string) string {
	if name == "" {
		name = "<unknown>"
	}
	if namespace != "" {
		name = namespace + "/" + name
	}
	return Escape(name)
}

func rfc3339(t metav1.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }
