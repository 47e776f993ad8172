package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"charm.land/lipgloss/v2"
	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
	"github.com/noderes/kubectl-noderes/test/schema"
)

// mostLines is what an answer takes on a screen of 80 columns, by how many causes it tells.
func mostLines(causes int) int { return []int{3, 15, 24, 30}[min(causes, 3)] }

// TestSweepAnswersAreValidAndFitOneScreen holds the JSON of every run of the cases against the schema, and its text against one screen.
func TestSweepAnswersAreValidAndFitOneScreen(t *testing.T) {
	t.Setenv("LC_ALL", "C.UTF-8")
	t.Setenv("COLUMNS", "80")
	strict := schema.Strict(t)
	eachRun(t, cases.All(), func(t *testing.T, question cases.Run) {
		document := runCommand(t, slices.Concat(question.Args, []string{"-o", "json"})).Stdout
		if document == "" && question.MayFail() {
			return
		}
		tree, err := validator.UnmarshalJSON(strings.NewReader(document))
		var r report.Report
		if err := errors.Join(err, strict.Validate(tree), json.Unmarshal([]byte(document), &r)); err != nil {
			t.Fatal(err)
		}
		isListOrTable := len(r.Findings) == 0 && r.Plan == nil
		if isListOrTable || slices.Contains(question.Args, "-o") {
			return
		}
		text, _, _ := strings.Cut(runCommand(t, question.Args).Stdout, "\nTIMELINE OF ") // --for asks for this calendar below the screen
		for _, wrong := range oneScreen(r, text) {
			t.Errorf("%s\n%s", wrong, text)
		}
	})
}

func asJSON(t *testing.T, args []string) (string, string) {
	return run(t, ExitReport, append(slices.Clone(args), "-o", "json")...)
}

// Codes whose headline is the catalogue's title still, and whose remedy is not written.
var (
	titled   = []report.Code{}
	helpless = []report.Code{}
)

// oneScreen lists what is wrong with an answer's text.
func oneScreen(r report.Report, text string) []string {
	var wrong []string
	causes := 0
	for _, f := range r.Findings {
		if f.Severity == report.Info {
			continue
		}
		causes++
		// The screen about a pull request or about files of pods has one action for all of its findings.
		if r.Kind == report.PlanReport || len(r.Admissions) > 0 {
			continue
		}
		if f.Headline == "" && !slices.Contains(titled, f.Code) {
			wrong = append(wrong, fmt.Sprintf("%s has no headline", f.Code))
		}
		if len(f.Remedies) == 0 && !slices.Contains(helpless, f.Code) {
			wrong = append(wrong, fmt.Sprintf("%s has no remedy, nor a word why", f.Code))
		}
	}
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	most := mostLines(max(causes, 1))
	// A fix is never cut, the table of budgets stands above the answer, and a plan has several tables. Each may fill the screen.
	if (r.Answer != nil && r.Answer.Fix != nil) || r.Kind == report.BudgetReport || r.Kind == report.PlanReport {
		most = max(most, mostLines(2))
	}
	// So may the views of the replay: what a spec becomes, a forecast, a decision and a node's capacity.
	if strings.Contains(text, " BECOMES ") || strings.Contains(text, " MOVE TO ") || strings.Contains(text, " NEEDS ") || strings.Contains(text, " ALLOCATABLE ") {
		most = max(most, mostLines(2))
	}
	if hasFix := r.Answer != nil && r.Answer.Fix != nil; hasFix && len(lines) > most {
		wrong = append(wrong, scrollFaults(text)...)
	} else if len(lines) > most {
		wrong = append(wrong, fmt.Sprintf("%d lines for %d causes, at most %d", len(lines), causes, most))
	}
	for _, line := range lines {
		if lipgloss.Width(line) > 80 && strings.Contains(strings.TrimSpace(line), " ") && !strings.Contains(line, "'") {
			wrong = append(wrong, "wider than 80 cells: "+line)
		}
	}
	return wrong
}

// fixBlock matches an answer's fix or next step, from its label to the next blank line.
var fixBlock = regexp.MustCompile(`(?m)^  (Fix|Next)  .*\n(.+\n)*`)

// weekBlock matches the week of a NodePool, which stands above its answer.
var weekBlock = regexp.MustCompile(`\ANodePool .*\n(.+\n)*\n`)

// scrollFaults checks an answer that does not fit. Only its fix, which is never cut, may make it scroll, and by at most one screen.
func scrollFaults(text string) (wrong []string) {
	if strings.Contains(text, "\nAlso: ") {
		wrong = append(wrong, "scrolls, but shows a further cause")
	}
	rest := strings.ReplaceAll(fixBlock.ReplaceAllString(weekBlock.ReplaceAllString(text, ""), ""), "\n\n\n", "\n")
	if n := strings.Count(strings.ReplaceAll(rest, "\n\n", "\n"), "\n"); n > mostLines(1) {
		wrong = append(wrong, fmt.Sprintf("scrolls, with %d lines beside the fix", n))
	}
	if n := strings.Count(text, "\n"); n > 2*mostLines(2) {
		wrong = append(wrong, fmt.Sprintf("%d lines are more than two screens", n))
	}
	return wrong
}
