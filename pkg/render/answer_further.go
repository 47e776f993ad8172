package render

import (
	"slices"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// alsoTitle sets a further finding apart from the answer about the next subject.
const alsoTitle = "Also: "

// further writes the next causes, each by its headline and what helps. It returns notes for the node's other blockers, and the number
// of findings that it leaves out.
func (p *page) further(r report.Report, causes int) (notes []string, left int) {
	if r.Answer.More == 0 {
		return nil, 0
	}
	shown := 1
	lead := r.LeadIndex()
	for i, f := range r.Findings {
		switch {
		case i == lead || f.Severity == report.Info || f.Repeats:
			continue
		case f.Code.Has(report.Coverage): // it limits the answer, and is no second problem
			notes = append(notes, headlineOf(f))
		case shown < causes:
			shown++
			p.furtherFinding(f, r)
		case r.Kind == report.NodeReport && f.Code.Group() == report.GroupShrinking && f.Plays() == report.RoleCause:
			notes = append(notes, "Also blocked: "+headlineOf(f)) // a node stays until its last blocker is gone
		case r.Kind == report.BudgetReport && f.Subject.Kind == "NodePool": // the printed budgets may not work until that is fixed too
			notes = append(notes, alsoTitle+f.Heading()+": "+headlineOf(f))
		default:
			left++
		}
	}
	return notes, left
}

func (p *page) furtherFinding(f report.Finding, r report.Report) {
	p.blank()
	p.headline(alsoTitle+f.Heading(), p.shortSubject(f, r), headlineOf(f), f.Severity)
	if hasOwnFix(f, r) {
		p.labelled(2, "Fix", labelCells, p.palette.plain, f.Remedies[0].Summary)
		p.changes(2, labelCells, f.Remedies[0].Changes)
		p.labelled(2, "Warning", labelCells, p.palette.doubtful, essentialWarning(f.Remedies[0]))
	}
	p.list("Note", otherContainers(f.Alike, p.style))
}

// hasOwnFix is false for a consequence, whose root cause owns the fix, and for changes that the answer has shown.
func hasOwnFix(f report.Finding, r report.Report) bool {
	if len(f.Remedies) == 0 || f.Consequence || f.Remedies[0].NoChange {
		return false
	}
	changes := f.Remedies[0].Changes
	shown := r.Answer.Fix
	sameSubject := f.Subject == r.Findings[r.LeadIndex()].Subject
	repeats := shown != nil && len(changes) > 0 && slices.Equal(changes, shown.Changes)
	return !sameSubject || !repeats
}

// alsoAffected are the notes that name the other containers and pods with the same answer.
func alsoAffected(a report.Answer, r report.Report, others []report.Metadata, s Style) (notes []string) {
	if len(r.Findings) > 0 {
		notes = otherContainers(r.Findings[r.LeadIndex()].Alike, s)
	}
	if ofWorkload := len(r.Findings) > 0 && r.Findings[r.LeadIndex()].OfWorkload; len(others) > 0 && !ofWorkload {
		names, on := podNames(others)
		notes = append(notes, Also(a)+names+on)
	}
	return notes
}

// shortSubject omits the report's own subject if the headline then fits on one line.
func (p *page) shortSubject(f report.Finding, r report.Report) string {
	ofPool := r.Kind == report.BudgetReport && f.Subject.Kind == "NodePool" && f.Subject.Name == r.Metadata.Name
	if subject := findingSubject(f.Subject, r); subject != kindNoun(r) && !ofPool {
		return asKind(f.Subject.Kind, subject)
	}
	if lipgloss.Width(alsoTitle+f.Heading())+gap+lipgloss.Width(Escape(headlineOf(f))) <= p.style.Width {
		return ""
	}
	return asKind(f.Subject.Kind, lower(f.Subject.Kind)+" "+qualified(f.Subject.Namespace, f.Subject.Name))
}

// asKind restores the capitalization of NodePool and NodeClaim, as in the first line of an answer.
func asKind(kind, subject string) string {
	if rest, ok := strings.CutPrefix(subject, lower(kind)); ok && (kind == "NodePool" || kind == "NodeClaim") {
		return kind + rest
	}
	return subject
}

// otherContainers is a note that names the first few containers and the last, if there are any.
func otherContainers(containers []string, s Style) []string {
	const maxNamed = 4
	if len(containers) == 0 {
		return nil
	}
	text := "container " + containers[0]
	if len(containers) > 1 {
		text = countOf(len(containers), "container") + ": " + strings.Join(containers[:min(len(containers), maxNamed)], ", ")
	}
	if len(containers) > maxNamed {
		text += " " + s.ellipsis() + " " + containers[len(containers)-1]
	}
	return []string{"Also affects " + text}
}

func headlineOf(f report.Finding) string {
	if f.Headline != "" {
		return f.Headline
	}
	entry, _ := report.Lookup(f.Code)
	return entry.Title
}

// also returns a line of context: the headlines of the info findings that fit on it, or the first one wrapped. A headline about another
// object starts with its name.
func (p *page) also(r report.Report) (text string) {
	if len(r.Findings) == 0 {
		return ""
	}
	lead := r.LeadIndex()
	about := r.Findings[lead].Subject
	for i, f := range r.Findings {
		if i == lead || f.Repeats || !isContext(f) || i == removalsBeside(r) {
			continue
		}
		item := f.Headline
		if s := f.Subject; s.Name != r.Metadata.Name && lower(s.Kind) != kindNoun(r) && s.Name != about.Name {
			item = asKind(s.Kind, findingSubject(s, r)) + ": " + item
		} else if about.Container != "" && s.Container != "" && s.Container != about.Container {
			item = s.Container + ": " + strings.TrimPrefix(item, s.Container+" ")
		}
		if more := text + "; " + item; text == "" {
			text = item
		} else if 2+labelCells+lipgloss.Width(Escape(more)) <= p.style.Width {
			text = more
		}
	}
	return text
}

// isContext reports whether a finding is background information that has a headline. The footer shows missing data.
func isContext(f report.Finding) bool {
	return f.Severity == report.Info && f.Code != report.EvidenceMissing && f.Headline != ""
}
