package render

import (
	"io"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A warning belongs to the edit, so every format that shows a fix shows it, with or without a command.
func TestFormatsKeepTheWarning(t *testing.T) {
	cautions := report.Warn(report.CautionReverted, "Helm reverts it").Warn(report.CautionRestart, "Pods restart")
	edits := change.MergePatch(change.Pod("shop", "web"), change.Field("1", "metadata", "labels", "a")).Edits()
	for _, command := range []string{"kubectl patch pod web", ""} {
		answer := &report.Answer{Fix: &report.Fix{Summary: "Change it.", Command: command, Edits: edits, Cautions: cautions, Caution: cautions.String()}}
		finding := report.Finding{Severity: report.Warning, Remedies: []report.Remedy{{Summary: "Change it.", Command: command, Edits: edits, Cautions: cautions, Caution: cautions.String()}}}
		explained := []report.Report{{Answer: answer}}
		found := []report.Report{{Findings: []report.Finding{finding}}}
		second := []report.Report{{Answer: &report.Answer{More: 1}, Findings: []report.Finding{{Lead: true}, finding}}}
		scanned := report.Report{Scan: &report.Scan{Rows: []report.ScanRow{{Answer: answer}}}}
		planned := report.Report{Plan: &report.Plan{Steps: []report.PlanStep{{Command: command, Edits: edits, Warnings: cautions, Cautions: cautions.Texts()}}}}
		for name, write := range map[string]func(io.Writer) error{
			"text":          func(w io.Writer) error { return Answer(w, explained, Style{}) },
			"second cause":  func(w io.Writer) error { return Answer(w, second, Style{}) },
			"wide":          func(w io.Writer) error { return Text(w, found, Style{}) },
			"markdown":      func(w io.Writer) error { return Markdown(w, explained) },
			"junit":         func(w io.Writer) error { return JUnit(w, found) },
			"patch":         func(w io.Writer) error { return Patches(w, found) },
			"scan":          func(w io.Writer) error { return Scan(w, scanned, true, Style{}) },
			"scan csv":      func(w io.Writer) error { return ScanCSV(w, scanned) },
			"scan markdown": func(w io.Writer) error { return ScanMarkdown(w, scanned) },
			"plan":          func(w io.Writer) error { return Plan(w, planned, Style{}, false) },
			"plan markdown": func(w io.Writer) error { return PlanMarkdown(w, planned) },
			"plan patch":    func(w io.Writer) error { return PlanPatches(w, planned) },
		} {
			var out strings.Builder
			err := write(&out)
			for _, c := range cautions {
				if err != nil || !strings.Contains(out.String(), c.Text) {
					t.Errorf("%s with command %q lacks %q: error %v, output:\n%s", name, command, c.Text, err, &out)
				}
			}
		}
	}
}

func TestCauseAndWarningStayOnAFullScreen(t *testing.T) {
	r := killedReport(1)
	long := strings.Repeat("filler ", 25)
	r.Answer.Figures = []report.Figure{{Name: "usage", Text: "measured"}, report.FigureNote.Row(long), {Name: "map", Marks: "##.."}, report.FigureCause.Row("the real cause")}
	for _, length := range []int{5, 6} { // the longer one fits only without blank lines
		r.Answer.Fix.Summary = strings.Repeat(long, length)
		text := answerText(t, r, Style{Width: 80})
		for _, want := range []string{"measured", "the real cause", r.Answer.Fix.Caution} {
			if !strings.Contains(text, want) {
				t.Errorf("no %q in\n%s", want, text)
			}
		}
		if strings.Contains(text, "Note") || strings.Count(text, "\n") > screenLines {
			t.Errorf("too long:\n%s", text)
		}
	}
}

func TestBarsStayTogether(t *testing.T) {
	r := killedReport(1)
	share := 0.5
	r.Answer.Figures = []report.Figure{{Name: "NUMA 0", Share: &share}, {Name: "NUMA 1", Share: &share}, report.FigureCause.Row("the cause")}
	r.Answer.Fix.Summary = strings.Repeat("filler ", 70)
	if text := answerText(t, r, Style{Width: 80}); !strings.Contains(text, "NUMA 1") {
		t.Errorf("got\n%s", text)
	}
}

func TestLowerCauseConfidenceIsShown(t *testing.T) {
	for cause, shown := range map[report.Confidence]bool{"": false, report.Proven: false, report.Likely: true} {
		r := killedReport(1)
		r.Answer.CauseConfidence = cause
		var markdown strings.Builder
		if err := Markdown(&markdown, []report.Report{r}); err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{answerText(t, r, Style{}), markdown.String()} {
			if strings.Contains(text, "proven and its cause is") != shown {
				t.Errorf("cause %q:\n%s", cause, text)
			}
		}
	}
}
