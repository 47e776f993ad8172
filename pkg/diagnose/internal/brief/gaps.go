package brief

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// adviceOf returns the action of an answer that has no fix. The row is empty if the title says it all.
func adviceOf(r report.Report) screen.Row {
	answer := r.Answer
	switch {
	case answer.Fix != nil, answer.Action == report.ActionOK:
		return screen.Row{}
	case answer.Action == report.ActionWait:
		return screen.Wait.Row("This usually ends by itself. Run this again in a few minutes.")
	case r.HasReadError():
		return screen.Next.Row("Run this again. The failed reads below could change the answer.")
	case answer.Unread == "":
		return screen.Next.Row("Get the permissions that are named below, and run this again.")
	}
	return screen.Row{Label: screen.Next, Text: getMissingData(answer), Command: answer.UnreadCommand}
}

func getMissingData(answer *report.Answer) string {
	gap := answer.Gap
	switch {
	case gap.Sources == "" && answer.UnreadCommand != "":
		return "Get " + answer.Unread + "."
	case gap.Sources == "":
		return "Get the missing data: " + answer.Unread + "."
	case answer.UnreadCommand != "":
		return "Read the missing data (" + gap.Sources + "):"
	}
	why := gap.Why
	if quotesMuch := utf8.RuneCountInString(why) > 3*rowCells; quotesMuch && answer.UnreadAction != "" {
		why = strings.TrimPrefix(answer.UnreadAction, gap.Sources+": ")
	}
	return "Get the missing data (" + gap.Sources + "): " + strings.TrimSuffix(why, ".") + "."
}

// gapOf returns the Missing row for data that could change the action, or that an all-clear lacks. A proven answer asks for nothing.
func gapOf(r report.Report) screen.Row {
	answer := r.Answer
	isTheAction := answer.Fix == nil && answer.Action == report.ActionNext
	if answer.Unread == "" || isTheAction || r.HasReadError() { // a failed read has its own line
		return screen.Row{}
	}
	if checksOnlyBudgets(r) {
		return screen.Row{}
	}
	isSettled := answer.Confidence == report.Proven && answer.CauseConfidence != report.Possible
	couldChangeAction := answer.Gap.Needed && !isSettled
	if !couldChangeAction && !isAllClear(answer) {
		return screen.Row{}
	}
	return screen.Missing.Row(gapText(answer))
}

// checksOnlyBudgets reports whether an all-clear is about the budgets of a NodePool without known nodes. No other data bears on it.
func checksOnlyBudgets(r report.Report) bool {
	return r.Kind == report.BudgetReport && r.Answer.Role == report.RoleHealthy && len(r.Budgets) > 0 && r.Budgets[0].Nodes == nil
}

func isAllClear(answer *report.Answer) bool {
	return answer.Role == report.RoleHealthy || answer.Role == report.RoleUnknown
}

// gapText names the missing data and how to get it. A long reason, such as a quoted error, is left to -o wide.
func gapText(answer *report.Answer) string {
	gap := answer.Gap
	switch {
	case gap.Flag != "":
		return cmp.Or(gap.Sources, answer.Unread) + ": needs " + gap.Flag
	case gap.Sources != "" && utf8.RuneCountInString(answer.Unread) > gapCells(answer):
		return gap.Sources + ": not read; -o wide says why"
	}
	return answer.Unread
}

// gapCells is the room of a gap: one line beside a fix, which it only qualifies, and otherwise two.
func gapCells(answer *report.Answer) int {
	if answer.Action == report.ActionFix {
		return rowCells
	}
	return 2 * rowCells
}

// runOfferOf returns the Missing row for a run that --wait would record.
func runOfferOf(answer *report.Answer) screen.Row {
	switch offer := answer.Record; {
	case offer == nil:
		return screen.Row{}
	case offer.Decides:
		return screen.Missing.Row(offer.Shows + ", which decides the fix: needs --wait")
	case answer.Action == report.ActionFix: // the verify command will show whether the fix is enough
		return screen.Row{}
	default:
		return screen.Missing.Row(offer.Shows + ": needs --wait")
	}
}
