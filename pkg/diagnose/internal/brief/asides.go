package brief

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// chooseAsides fills in the alternative and the note, within [screen.MaxAsides]. A warning is never left out, and what limits the answer
// comes before an alternative.
func chooseAsides(brief *screen.Brief, r report.Report) {
	answer := r.Answer
	room := screen.MaxAsides
	if answer.Fix != nil && compose.HasAside(*answer.Fix) {
		room--
	}
	limits, others := notesOf(r)
	if len(limits) > 0 {
		brief.Note = limits[0]
		room--
	}
	alternatives, all := alternativesOf(r)
	shown := 0
	if len(alternatives) > 0 && room > 0 {
		brief.Instead = alternatives[0]
		shown++
		room--
	}
	if len(limits) == 0 && len(others) > 0 && room > 0 {
		brief.Note = others[0]
	}
	if !brief.Note.IsEmpty() {
		shown++
	}
	if note, ok := reservedCPUsNote(r); ok && len(limits) > 0 && room > 0 {
		brief.Also = slices.Insert(brief.Also, 0, note)
		shown++
	}
	brief.HasMore = brief.HasMore || shown < all+len(limits)+len(others)
}

// reservedCPUsNote returns the note that pods run on reserved CPUs. A gap does not displace it, because those who reserve CPUs expect
// the opposite.
func reservedCPUsNote(r report.Report) (screen.Row, bool) {
	i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.ReservedInSharedPool && f.Headline != "" })
	if i < 0 || i == r.LeadIndex() || !isAllClear(r.Answer) {
		return screen.Row{}, false
	}
	return screen.Note.Row(withSubject(r.Findings[i], r)), true
}

// notesOf returns the candidates for the Note or Missing row, the most important first. limits say how far the answer holds.
func notesOf(r report.Report) (limits, others []screen.Row) {
	answer := r.Answer
	if offer := runOfferOf(answer); answer.Record != nil && answer.Record.Decides {
		limits = append(limits, offer)
	} else {
		others = append(others, offer)
	}
	for _, finding := range furtherFindings(r) {
		if finding.Code.Has(report.Coverage) {
			limits = append(limits, screen.Note.Row(headlineOf(finding)))
		}
	}
	if isAllClear(answer) {
		limits = append(limits, gapOf(r))
	} else {
		others = slices.Insert(others, 0, gapOf(r))
	}
	if answer.Action != report.ActionFix { // background does not change a fix
		others = append(others, contextNotes(r)...)
	}
	return slices.DeleteFunc(limits, screen.Row.IsEmpty), slices.DeleteFunc(others, screen.Row.IsEmpty)
}

// contextNotes returns a note for each finding that is background information.
func contextNotes(r report.Report) (notes []screen.Row) {
	for i, finding := range r.Findings {
		isContext := finding.Severity == report.Info && finding.Headline != "" && len(finding.Removals) == 0
		isUnchecked := finding.Code.Has(report.Coverage) && finding.Code.Role() == report.RoleUnknown
		isGap := isUnchecked || finding.Code == report.PriceUnknown
		if i != r.LeadIndex() && isContext && !isGap && !finding.Repeats {
			notes = append(notes, screen.Note.Row(withSubject(finding, r)))
		}
	}
	return notes
}

// alternativesOf returns the alternatives that a screen can show whole, and how many the fix has in all.
func alternativesOf(r report.Report) (complete []string, all int) {
	fix := r.Answer.Fix
	if fix == nil {
		return nil, 0
	}
	all = len(fix.Instead) + len(fix.Readings)
	if fix.Safer != "" { // the fix itself is the alternative
		return nil, all
	}
	summaries := slices.Clone(fix.Instead)
	for _, reading := range fix.Readings {
		summaries = append(summaries, strings.TrimRight(reading.Manual, ":.")+".")
	}
	for _, summary := range summaries {
		if text := withHarm(summary, r); fitsInstead(text) {
			complete = append(complete, text)
		}
	}
	return complete, all
}

// fitsInstead reports whether an alternative is short enough for the screen. It may have two sentences, and a third if all fit three rows.
func fitsInstead(text string) bool {
	sentences := countSentences(text)
	return sentences <= 2 || (sentences == 3 && utf8.RuneCountInString(text) <= 3*rowCells)
}

// withHarm returns the summary of an alternative with the warnings that it does not state itself.
func withHarm(summary string, r report.Report) string {
	text := summary
	for _, remedy := range leadOf(r).Remedies {
		if !remedy.Alternative || remedy.Summary != summary {
			continue
		}
		for _, caution := range remedy.Cautions {
			if isHarm(caution) && !strings.Contains(text, caution.Text) {
				text = check.Sentences(text, caution.Text)
			}
		}
	}
	return text
}

func isHarm(caution report.Caution) bool {
	harms := []report.CautionKind{report.CautionDataLoss, report.CautionRestart, report.CautionAvailability}
	return caution.Routine == "" && !caution.Implied && slices.Contains(harms, caution.Kind)
}

func countSentences(text string) int { return strings.Count(text, ". ") + 1 }
