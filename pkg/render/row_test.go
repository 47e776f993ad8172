package render

import (
	"math/rand/v2"
	"strings"
	"testing"

	"charm.land/lipgloss/v2"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func TestATableFitsAndCutsNoName(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	name := func() string { return strings.Repeat(string(rune('a'+random.IntN(26))), 1+random.IntN(63)) }
	for range 500 {
		table := &screen.Table{Columns: screen.Columns("UTC", "POD", "NODE", "WHY")}
		for range 1 + random.IntN(4) {
			table.Add("03:07", name(), name(), strings.Repeat("word ", 1+random.IntN(12)))
		}
		p := answerPage(Style{})
		writeTable(&p, table)
		text := p.out.String()
		for line := range strings.SplitSeq(text, "\n") {
			if lipgloss.Width(line) > answerWidth {
				t.Fatalf("a line is too wide:\n%s", text)
			}
		}
		for _, row := range table.Rows {
			if words := " " + strings.Join(strings.Fields(text), " ") + " "; !strings.Contains(words, " "+strings.Join(row, " ")) {
				t.Fatalf("no row %q in\n%s", row, text)
			}
		}
	}
}

func TestOnlyHarmIsYellow(t *testing.T) {
	const yellow = "33m"
	r := killedReport(1)
	r.Incomplete = []report.FailedRead{{Request: "list events", Error: "timed out"}}
	routine := report.Caution{Kind: report.CautionRollout, Text: "This restarts the pods of the Deployment.", Routine: "This restarts the pods."}
	for _, severity := range report.Severities() {
		r.Findings[0].Severity = severity
		r.Answer.Fix.Cautions = report.Cautions{routine}
		if text := answerText(t, r, Style{Color: true}); strings.Contains(text, yellow) || !strings.Contains(text, routine.Routine) {
			t.Errorf("%s: want a routine restart in the fix, and no yellow:\n%q", severity, text)
		}
		r.Answer.Fix.Cautions = r.Answer.Fix.Cautions.Warn(report.CautionDataLoss, "Data is lost.")
		if text := answerText(t, r, Style{Color: true}); !strings.Contains(text, yellow+"Data is lost.") {
			t.Errorf("%s: want the loss in yellow:\n%q", severity, text)
		}
	}
}
