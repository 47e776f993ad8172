package sweeps

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// checkGrammar fails for each rule of the default screen that a report breaks.
func checkGrammar(t *testing.T, at string, r report.Report) {
	t.Helper()
	for _, fault := range bundletest.GrammarFaults(r) {
		t.Errorf("%s: %s:\n%s", at, fault, screenOf(t, r))
	}
}

func TestSweepEveryScreenFollowsTheGrammar(t *testing.T) {
	eachReport(t, func(at string, r report.Report) { checkGrammar(t, at, r) })
}

func TestSweepScreensAreSmall(t *testing.T) {
	const (
		terminalRows = 24
		maxRows      = 35 // a node with many blockers and a Verify command of three rows
		medianRows   = 16
	)
	var all, scrolling int
	var rowsWithFix []int
	eachReport(t, func(at string, r report.Report) {
		screen := screenOf(t, r)
		rows := strings.Count(screen, "\n")
		all++
		if rows > terminalRows {
			scrolling++
		}
		if r.Answer.Action == report.ActionFix {
			rowsWithFix = append(rowsWithFix, rows)
		}
		if line := breakableLongLine(screen); rows > maxRows || line != "" || !strings.Contains(screen, compose.Code(*r.Answer)) {
			t.Errorf("%s: %d rows, want at most %d; too wide: %q; code %s:\n%s", at, rows, maxRows, line, r.Answer.Code, screen)
		}
	})
	slices.Sort(rowsWithFix)
	median := rowsWithFix[len(rowsWithFix)/2]
	t.Logf("%d of %d screens scroll; the median of %d with a fix has %d rows", scrolling, all, len(rowsWithFix), median)
	if scrolling*100 > all*3 || median > medianRows {
		t.Errorf("want at most 3%% that scroll, and a median of at most %d rows", medianRows)
	}
}

// breakableLongLine returns a line that is wider than 80 columns and has more than a flag and its value.
func breakableLongLine(screen string) string {
	for line := range strings.SplitSeq(screen, "\n") {
		if utf8.RuneCountInString(line) > 80 && len(strings.Fields(strings.TrimRight(line, ` \|`))) > 2 {
			return line
		}
	}
	return ""
}

func TestSweepWideHasWhatTheScreenLeavesOut(t *testing.T) {
	eachReport(t, func(at string, r report.Report) {
		var wide strings.Builder
		if err := render.Text(&wide, []report.Report{r}, render.Style{Unicode: true}); err != nil {
			t.Fatal(err)
		}
		screen := strings.ReplaceAll(screenOf(t, r), " \\\n", " ")
		for _, text := range partsOf(r) {
			if !shows(wide.String(), render.Escape(text)) {
				t.Errorf("%s: -o wide lacks %q:\n%s", at, text, &wide)
			}
		}
		if fix := r.Answer.Fix; fix != nil && !shows(screen, "-o wide") {
			for _, text := range slices.Concat(fix.Instead, strings.Split(fix.Command, "\n")) {
				if !shows(screen, text) {
					t.Errorf("%s: the screen leaves out %q, and does not say that there is more:\n%s", at, text, screen)
				}
			}
		}
	})
}

// partsOf lists the texts and commands of a report's answer.
func partsOf(r report.Report) []string {
	answer := r.Answer
	texts := []string{answer.Headline, answer.Status, answer.UnreadCommand, cmp.Or(answer.Record, &report.RunOffer{}).Command}
	if isTheAction := answer.Fix == nil && answer.Action == report.ActionNext; !r.HasReadError() && !isTheAction {
		texts = append(texts, answer.Unread)
	}
	for _, figure := range answer.Figures {
		if figure.Name == "legend" {
			figure.Text = strings.ReplaceAll(figure.Text, "#", "█")
		}
		if figure.Marks+figure.Clause == "" {
			texts = append(texts, figure.Text)
		}
	}
	if answer.Table != nil {
		texts = append(texts, slices.Concat(answer.Table.Rows...)...)
	}
	if fix := answer.Fix; fix != nil {
		texts = slices.Concat(texts, []string{fix.Verify}, fix.Cautions.Texts(), strings.Split(fix.Command, "\n"))
		for _, summary := range append([]string{fix.Summary}, fix.Instead...) {
			summary = strings.ReplaceAll(summary, "This restarts the pods. ", "restarts the pods. ") // -o wide also says whose pods
			texts = append(texts, strings.Split(summary, ". ")...)                                   // a sentence about harm moves to the warning
		}
	}
	return texts
}

func TestScreenOfAStarvedPod(t *testing.T) {
	for name, edit := range map[string]func(*bundletest.Bundle){
		// The kernel's counter is read a little after the clock, so it can grow by more than the 38.3 s between the samples.
		"waits longer than the sample": func(b *bundletest.Bundle) { b.SetCPUPressure("app", 40_200_000) },
		"requests more than it needs":  func(b *bundletest.Bundle) { b.Container("app").Resources.Requests = bundletest.Amounts("cpu", "2") },
	} {
		b := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "starved")(t)
		edit(b)
		r, err := diagnose.Pod(b.Open(), "mill", "starved", diagnose.Options{})
		if err != nil || r.Answer.Code != report.CPUStarvedByWeight {
			t.Fatalf("%s: %v, answer %+v", name, err, r.Answer)
		}
		checkGrammar(t, name, r)
	}
}
