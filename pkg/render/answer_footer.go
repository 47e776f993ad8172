package render

import (
	"cmp"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// footer ends an answer with its notes, the next step and the evidence. left is the number of findings that the screen leaves out.
func (p *page) footer(a report.Answer, notes []string, left int, terse bool) {
	if text := uncheckedFixNote(a); text != "" {
		notes = append([]string{text}, notes...)
	}
	if left > 0 {
		notes = append(notes, "-o wide shows "+countOf(left, "more finding"))
	}
	p.list("Note", notes)
	p.nextStep(a, terse)
	p.proof(a)
}

// nextStep writes at most one step that gets more evidence, and the missing data that no command gets.
func (p *page) nextStep(a report.Answer, terse bool) {
	recordsFirst := a.Record != nil && a.Record.Decides && a.Fix != nil
	switch {
	case a.Unread != "" && a.UnreadCommand == "":
		p.list("Missing", []string{p.missingText(a, "", terse)})
		if !recordsFirst {
			p.runOffer(a.Record, true)
		}
	case recordsFirst:
		p.list("Missing", []string{a.Unread})
	case a.Unread != "": // the data that exist already come before a wait for the next run
		label := "Next"
		if a.Fix != nil && FixLabel(*a.Fix, a.State) == label { // the fix is the next step
			label = "Missing"
		}
		p.list(label, []string{p.missingText(a, ". To read, run:", terse)})
		p.command(a.UnreadCommand)
	default:
		p.runOffer(a.Record, terse)
	}
}

// missingText names the missing data, followed by end. A terse one has only the action, or is cut to one line.
func (p *page) missingText(a report.Answer, end string, terse bool) string {
	if !terse {
		return a.Unread + end
	}
	return cmp.Or(a.UnreadAction, p.firstLine(a.Unread, len(end))) + end
}

// firstLine cuts a text to what fits beside a label, with some cells to spare.
func (p *page) firstLine(text string, spare int) string {
	room := p.room(2+labelCells) - spare
	if lipgloss.Width(Escape(text)) <= room {
		return text
	}
	return strings.TrimRight(wrap(text, room-len("..."))[0], ".,:;") + p.style.ellipsis()
}

// uncheckedFixNote says why a fix that could have been checked was not. It is "" for any other fix.
func uncheckedFixNote(a report.Answer) string {
	if a.Fix == nil || a.Fix.Check == nil {
		return ""
	}
	switch c := a.Fix.Check; {
	case c.Outcome != report.NotChecked, c.Reason == report.NotSimulated:
		return ""
	case c.ByServer():
		return strings.TrimSpace("Fix only partly checked. " + c.Detail)
	case c.Unrecorded:
		return "the fix is not checked against LimitRanges, which were not recorded"
	default:
		return strings.TrimSpace("Fix not checked. " + c.Detail)
	}
}

// list writes texts below one label, each from a new line.
func (p *page) list(label string, texts []string) {
	var lines []string
	for _, text := range texts {
		lines = append(lines, wrap(Escape(text), p.room(2+labelCells))...)
	}
	p.lines(2, label, labelCells, p.palette.plain, lines)
}

// EvidenceText returns an answer's confidence and sources. An answer that only reports missing data has no confidence.
func EvidenceText(a report.Answer) string {
	sources := strings.TrimSpace(a.Proof)
	unchecked := a.State == report.EvidenceMissing.State() && (a.Code == "" || a.Code.Role() == report.RoleUnknown)
	provesGap := a.Confidence == report.Proven && a.Code.Has(report.Coverage) && a.Code.Role() == report.RoleUnknown
	if unchecked || provesGap {
		if sources == "" {
			return "none"
		}
		return sources
	}
	text := string(a.Confidence)
	if a.CauseConfidence != "" && a.CauseConfidence.Rank() > a.Confidence.Rank() {
		if a.Confidence == report.Proven {
			text = "the " + symptomOf(a) + " is proven and its cause is " + string(a.CauseConfidence)
		} else {
			text += ", with a " + string(a.CauseConfidence) + " cause"
		}
	}
	if sources == "" {
		return text
	}
	return text + ", from " + sources
}

// symptomOf names what happened, as opposed to why.
func symptomOf(a report.Answer) string {
	switch {
	case (report.Finding{Code: a.Code, State: a.State}).Category() == report.CategoryOOMKill:
		return "kill"
	case a.Code.Has(report.Throttling):
		return "throttling"
	}
	return "problem"
}

// ShownCode is the code beside the evidence. One that would contradict the headline, such as node-healthy below "Pod problems",
// is left to the other formats.
func ShownCode(a report.Answer) string {
	if a.State == report.StateFixed || a.Code == report.NothingHappened || a.Reason == report.PodsInTrouble {
		return ""
	}
	return string(a.Code)
}

// sharesLine reports whether the evidence and the code fit on one line.
func sharesLine(a report.Answer, width int) bool {
	return lipgloss.Width(EvidenceText(a))+gap+len(ShownCode(a)) <= width
}

// withTwoSources drops the third source of the evidence, unless a remark follows it.
func withTwoSources(a report.Answer) report.Answer {
	if sources := strings.Split(a.Proof, ", "); len(sources) == 3 && !strings.ContainsRune(a.Proof, ';') {
		a.Proof = strings.Join(sources[:2], ", ")
	}
	return a
}

// proof is the last line of an answer: its evidence, and the code for explain finding.
func (p *page) proof(a report.Answer) {
	width := max(minTextCells, p.style.Width-2-labelCells)
	if short := withTwoSources(a); !sharesLine(a, width) && sharesLine(short, width) {
		a = short
	}
	lines := wrap(Escape(EvidenceText(a)), width)
	label := "Evidence"
	for i, line := range lines {
		lines[i] = pad(label, labelCells, false) + line
		label = ""
	}
	code := Escape(ShownCode(a))
	room := p.style.Width - 2
	switch n := len(lines); {
	case n > 0 && lipgloss.Width(lines[n-1])+gap+lipgloss.Width(code) <= room:
		lines[n-1] = strings.TrimRight(pad(lines[n-1], room-lipgloss.Width(code), false)+code, " ")
	case code != "":
		lines = append(lines, pad(code, room, true))
	}
	for _, line := range lines {
		p.line(2, p.palette.faint, line)
	}
}
