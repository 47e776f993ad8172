package compose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// Whole returns the screen of an answer with the commands, changes and warnings that the default screen leaves to -o wide. It adds no
// commands if the answer advises against running them. Alternatives are left to [Alternatives].
func Whole(r report.Report) screen.Screen {
	answer := *r.Answer
	s := Report(r)
	s.More = ""
	if answer.Fix != nil {
		s.Notes = withAllDiffObjects(s.Notes, answer.Fix.Diff)
	}
	if AdvisesFix(answer) {
		s.Action = answerFix(r).rows()
	} else {
		s.Action = slices.DeleteFunc(s.Action, func(row screen.Row) bool { return row.Label == screen.Instead })
	}
	return s
}

// AdvisesFix reports whether an answer advises its reader to apply its fix now, rather than to wait or do nothing.
func AdvisesFix(answer report.Answer) bool {
	return answer.Fix != nil && answer.Action != report.ActionOK && answer.Action != report.ActionWait
}

// UndoOf returns the undo of the fix that an answer advises, or nil.
func UndoOf(answer report.Answer) *report.Undo {
	if !AdvisesFix(answer) {
		return nil
	}
	return answer.Fix.Undo
}

// WholeFix is a fix with nothing left out.
type WholeFix struct {
	report.Fix
	label  screen.Label
	effect string
}

// FixOf returns a remedy as a whole fix.
func FixOf(remedy report.Remedy) WholeFix {
	whole := WholeFix{Fix: remedy.AsFix(), label: ActionLabel(remedy.Action), effect: remedy.Effect}
	whole.Verify = remedy.Verify
	if remedy.Command == "" {
		whole.YAML = cmp.Or(remedy.Steps.Snippet(), remedy.Patch)
	}
	if remedy.Alternative {
		whole.label = screen.Instead
	}
	return whole
}

// answerFix returns the fix of an answer, with the effect and the notes that only its remedy has.
func answerFix(r report.Report) WholeFix {
	whole := WholeFix{Fix: *r.Answer.Fix, label: ActionLabel(r.Answer.Action)}
	for _, remedy := range LeadOf(r).Remedies {
		if whole.isSameAs(FixOf(remedy)) {
			whole.effect = remedy.Effect
			whole.Cautions = whole.Cautions.And(remedy.Cautions)
			break
		}
	}
	return whole
}

// LeadOf returns the finding that a report is about, or the zero value.
func LeadOf(r report.Report) report.Finding {
	if len(r.Findings) == 0 {
		return report.Finding{}
	}
	return r.Findings[r.LeadIndex()]
}

func (f WholeFix) hasSteps() bool { return f.Command != "" || len(f.Steps) > 0 }

// isSameAs reports whether two fixes do the same. An answer may reword the summary of its remedy.
func (f WholeFix) isSameAs(other WholeFix) bool {
	hasSameSteps := f.Command == other.Command && slices.Equal(f.Steps, other.Steps)
	return hasSameSteps && (f.hasSteps() || f.Summary == other.Summary)
}

// Rows returns the rows of the fix, and how far it was checked.
func (f WholeFix) Rows() []screen.Row { return withoutEmpty(append(f.rows(), CheckRow(f.Check))) }

// rows returns the fix in an order that is safe to paste from top to bottom.
func (f WholeFix) rows() []screen.Row {
	var routine, notes []string
	harmful := f.Cautions.Harmful()
	for _, caution := range f.Cautions {
		if caution.Routine != "" {
			routine = append(routine, caution.Text)
		} else if !slices.Contains(harmful, caution) && !strings.Contains(f.Summary, caution.Text) {
			notes = append(notes, caution.Text)
		}
	}
	for _, caution := range harmful { // an alternative's summary ends with its harm, which here has a row of its own
		f.Summary = strings.TrimSuffix(f.Summary, " "+caution.Text)
	}
	if f.effect != "" {
		notes = append(notes, Sentence(strings.TrimSuffix(f.effect, ".")))
	}
	form := fixForm{steps: allStepsOf(f.Fix), routine: sentences(routine...), note: sentences(notes...), undoPlace: "below"}
	return withoutEmpty(layOutFixWithSteps(f.Fix, f.label, form).rows)
}

// Alternatives returns the fixes of the lead that the answer does not advise.
func Alternatives(r report.Report) []WholeFix {
	var shown, others []WholeFix
	var fix report.Fix
	if r.Answer.Fix != nil {
		fix = *r.Answer.Fix
		shown = append(shown, answerFix(r))
	}
	if fix.Withheld != nil {
		others = newFixes([]report.Remedy{*fix.Withheld}, &shown)
		if fix.Withheld.Alternative && len(fix.Instead) > 0 {
			fix.Instead = fix.Instead[1:]
		}
	}
	others = append(others, newFixes(LeadOf(r).Remedies, &shown)...)
	// A question can give its answer alternatives that the lead does not have.
	offered := slices.Clone(fix.Readings)
	for _, summary := range fix.Instead {
		offered = append(offered, report.Step{Manual: summary})
	}
	for _, step := range offered {
		if !slices.ContainsFunc(others, func(other WholeFix) bool { return other.Summary == step.Manual }) {
			others = append(others, WholeFix{Summary: step.Manual, Command: step.Command})
		}
	}
	for i := range others {
		others[i].label = screen.Instead
		if others[i].Verify == fix.Verify && AdvisesFix(*r.Answer) {
			others[i].Verify = ""
		}
	}
	return others
}

// newFixes returns the remedies that are not in shown, and adds them to it.
func newFixes(remedies []report.Remedy, shown *[]WholeFix) (fixes []WholeFix) {
	for _, remedy := range remedies {
		if fix := FixOf(remedy); !slices.ContainsFunc(*shown, fix.isSameAs) {
			fixes = append(fixes, fix)
			*shown = append(*shown, fix)
		}
	}
	return fixes
}

// CheckRow says what was checked of a fix, or why nothing was. The row is empty for a fix without edits.
func CheckRow(check *report.Check) screen.Row {
	if check == nil {
		return screen.Row{}
	}
	switch {
	case check.Outcome == report.Fails:
		return screen.Warning.Row(sentences("This does not work.", check.Detail))
	case check.Outcome == report.NotChecked && check.ByServer():
		return screen.Evidence.Row(sentences("Fix partly checked:", report.PassedText(check.Passed), check.Detail))
	case check.Outcome == report.NotChecked:
		return screen.Evidence.Row(sentences("Fix not checked.", check.Detail))
	case check.Outcome == report.Clears:
		return screen.Evidence.Row(cmp.Or(check.Detail, checkedText(check)))
	}
	return screen.Evidence.Row(joinParts(": ", "Fix checked", check.Detail))
}

// MissingRows name the data that an answer lacks, with the commands that get it.
func MissingRows(r report.Report) (rows []screen.Row) {
	answer := r.Answer
	isTheAction := answer.Fix == nil && answer.Action == report.ActionNext
	if answer.Unread != "" && !r.HasReadError() && !isTheAction {
		rows = append(rows, screen.Row{Label: screen.Missing, Text: answer.Unread, Command: answer.UnreadCommand})
	}
	if offer := answer.Record; offer != nil {
		rows = append(rows, screen.Row{Label: screen.Missing, Text: offer.Shows + ". To record the next run:", Command: offer.Command})
	}
	return rows
}
