package bundletest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/brief"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// GrammarFaults returns a message for each place where a report's screen violates the layout rules of package screen, or contradicts
// itself.
func GrammarFaults(r report.Report) []string {
	if r.Answer.Brief == nil {
		return []string{"the answer has no brief"}
	}
	s := compose.Report(r)
	return slices.Concat(heightFaults(s), factFaults(s, *r.Answer), actionFaults(s, *r.Answer), formFaults(s, *r.Answer), asideFaults(s, *r.Answer), contradictionsIn(s))
}

// grammarFaultsOfEach builds a screen with each finding that has one of the codes as the lead, and returns the layout faults of all those
// screens.
func grammarFaultsOfEach(findings []report.Finding, codes []report.Code) (faults []string) {
	for _, lead := range withCodes(findings, codes) {
		question := check.Question{
			Run: func() []check.Finding { return check.FromReport(findings) },
			Tiers: func(ranking check.Ranking) []check.Tier {
				return ranking.MapTiers(func(f check.Finding) check.Tier {
					if f.Code == lead.Code && f.Subject == lead.Subject {
						return check.TierProblem
					}
					return check.TierLast
				})
			},
		}
		ranked, answer := question.Answer()
		r := brief.Add(report.Report{Metadata: report.Metadata{Name: lead.Subject.Name}, Answer: answer, Findings: check.Output(ranked)})
		for _, fault := range GrammarFaults(r) {
			faults = append(faults, fmt.Sprintf("the screen of %s: %s", FormatFinding(lead), fault))
		}
	}
	return faults
}

// heightFaults checks the number of rows of a screen before they are wrapped.
func heightFaults(s screen.Screen) []string {
	const maxRows = 30
	rows := len(s.Facts) + len(s.Action) + len(s.Notes)
	if s.Table != nil {
		rows += len(s.Table.Rows)
	}
	if rows > maxRows {
		return []string{fmt.Sprintf("%d rows, want at most %d", rows, maxRows)}
	}
	return nil
}

// factFaults checks the table of a screen, the labels of its facts, and that the cause is shown. It returns a message for each fault.
func factFaults(s screen.Screen, answer report.Answer) (faults []string) {
	if s.Table != nil && len(s.Table.Rows) > max(s.Table.MaxLines, screen.MaxTableRows) {
		faults = append(faults, fmt.Sprintf("a table of %d rows", len(s.Table.Rows)))
	}
	for _, row := range s.Facts {
		if !row.Label.IsFact() {
			faults = append(faults, "a fact with the label "+row.Name())
		}
		if row.Share != nil && *row.Share > 1 {
			faults = append(faults, "a bar above 100%: "+row.Text)
		}
	}
	for _, figure := range answer.Figures {
		isShownCause := figure.Kind == report.FigureCause && !figure.Wide
		if isShownCause && !slices.ContainsFunc(s.Facts, func(row screen.Row) bool { return strings.Contains(row.Text, figure.Text) }) {
			faults = append(faults, "the cause is left out: "+figure.Text)
		}
	}
	return faults
}

// actionOrder is the order of the rows below the action. A command without a label stands where the steps do.
var actionOrder = []screen.Label{screen.Changes, screen.Warning, screen.Step, screen.Verify, screen.Instead}

// actionFaults checks that a screen shows the answer's action exactly once, with the rows below it in actionOrder. It returns a message for
// each fault.
func actionFaults(s screen.Screen, answer report.Answer) (faults []string) {
	if len(s.Action) == 0 {
		if answer.Action != report.ActionOK {
			faults = append(faults, fmt.Sprintf("the action %q has no row", answer.Action))
		}
		return faults
	}
	if first := s.Action[0]; first.Label.String() != string(answer.Action) || first.Text == "" {
		faults = append(faults, fmt.Sprintf("the action is %q, and its row %s %q", answer.Action, first.Name(), first.Text))
	}
	lastPosition := 0
	for _, row := range s.Action[1:] {
		position := slices.Index(actionOrder, row.Label)
		if row.Label == screen.NoLabel { // it continues the row above
			position = lastPosition
		}
		if row.Label == screen.NoLabel && row.Command+row.YAML != "" { // a command without a label counts as a step
			position = slices.Index(actionOrder, screen.Step)
		}
		if position < lastPosition {
			faults = append(faults, "a second action, or a row out of order: "+row.Name()+" "+row.Text)
		}
		lastPosition = max(lastPosition, position)
	}
	return faults
}

// formFaults checks the commands on a screen: only an active step has one, a change appears in one form, the undo is not shown, and the
// verify command is. It returns a message for each fault.
func formFaults(s screen.Screen, answer report.Answer) (faults []string) {
	passive := answer.Action == report.ActionOK || answer.Action == report.ActionWait
	var commands strings.Builder
	for _, row := range slices.Concat(s.Action, s.Notes) {
		if row.Command+row.YAML != "" && (passive || row.Label.IsAside() || row.Label == screen.Also) {
			faults = append(faults, fmt.Sprintf("%s has a command below %s", answer.Action, row.Name()))
		}
		commands.WriteString(row.Command + "\n")
	}
	if strings.Count(commands.String(), `"op":`) > 1 {
		faults = append(faults, "a JSON patch of several operations")
	}
	hasDiff := slices.ContainsFunc(s.Action, func(row screen.Row) bool { return len(row.Diff) > 0 })
	if hasDiff && strings.Contains(commands.String(), "/budgets") {
		faults = append(faults, "a change to budgets in two forms")
	}
	fix := answer.Fix
	if fix == nil {
		return faults
	}
	if fix.Undo != nil && fix.Undo.Command != "" && !strings.Contains(fix.Command, fix.Undo.Command) && strings.Contains(commands.String(), fix.Undo.Command+"\n") {
		faults = append(faults, "the undo can be pasted")
	}
	if !passive && fix.Verify != "" && !strings.Contains(commands.String(), fix.Verify) {
		faults = append(faults, "Verify is left out")
	}
	return faults
}

// asideFaults checks the number of asides on a screen, that a proven answer requests no more data, and that no serious
// warning is left out. It returns a message for each fault.
func asideFaults(s screen.Screen, answer report.Answer) (faults []string) {
	rows := slices.Concat(s.Action, s.Notes)
	if n := countRows(rows, func(row screen.Row) bool { return row.Label.IsAside() }); n > screen.MaxAsides {
		faults = append(faults, fmt.Sprintf("%d asides", n))
	}
	isProven := answer.Confidence == report.Proven && answer.CauseConfidence != report.Possible
	isSettled := isProven && answer.Role == report.RoleCause && answer.Record == nil
	if isSettled && textOf(s, screen.Missing) != "" {
		faults = append(faults, "a proven answer asks for more: "+textOf(s, screen.Missing))
	}
	if answer.Fix == nil {
		return faults
	}
	for _, caution := range answer.Fix.Cautions.Harmful() {
		if !strings.Contains(textOf(s, screen.Warning, screen.Instead), caution.Text) {
			faults = append(faults, "harm is left out: "+caution.Text)
		}
	}
	return faults
}

func countRows(rows []screen.Row, matches func(screen.Row) bool) (n int) {
	for _, row := range rows {
		if matches(row) {
			n++
		}
	}
	return n
}

// textOf joins the texts of the rows that have one of the labels.
func textOf(s screen.Screen, labels ...screen.Label) string {
	var texts []string
	for _, row := range slices.Concat(s.Facts, s.Action, s.Notes) {
		if slices.Contains(labels, row.Label) {
			texts = append(texts, row.Text)
		}
	}
	return strings.Join(texts, "\n")
}
