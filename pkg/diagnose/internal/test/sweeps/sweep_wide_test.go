package sweeps

import (
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// wideOf returns -o wide, with each command on one line.
func wideOf(t *testing.T, r report.Report) string {
	t.Helper()
	var wide strings.Builder
	if err := render.Text(&wide, []report.Report{r}, render.Style{Unicode: true}); err != nil {
		t.Fatal(err)
	}
	return wide.String()
}

// commandOffset returns where the first line of a script stands ready to be pasted, or -1.
func commandOffset(wide, script string) int {
	first, _, _ := strings.Cut(script, "\n")
	return strings.Index(wide, "  "+render.Escape(first)+"\n")
}

// changingRemedies returns the remedies of all findings whose command changes something.
func changingRemedies(r report.Report) (remedies []report.Remedy) {
	for _, finding := range r.Findings {
		for _, remedy := range finding.Remedies {
			if remedy.Command != "" && remedy.Steps.Effect() != change.Reads {
				remedies = append(remedies, remedy)
			}
		}
	}
	return remedies
}

func TestSweepWideStartsWithTheScreensAnswer(t *testing.T) {
	sweepReports(func(at string, _ recorded, r report.Report) {
		title, _, _ := strings.Cut(screenOf(t, r), "\n\n")
		var wide strings.Builder
		if err := render.Text(&wide, []report.Report{r}, render.Style{Width: 80, Unicode: true}); err != nil || !strings.HasPrefix(wide.String(), title) {
			t.Errorf("%s: error %v; want the start\n%s\ngot\n%s", at, err, title, &wide)
		}
	})
}

func TestSweepWideHasTheAnswersCommandFirst(t *testing.T) {
	commands := 0
	sweepScreens(func(at string, r report.Report) {
		fix := r.Answer.Fix
		if fix == nil || fix.Command == "" {
			return
		}
		commands++
		wide := wideOf(t, r)
		own := commandOffset(wide, fix.Command)
		if own < 0 {
			t.Errorf("%s: no %q in\n%s", at, fix.Command, wide)
		}
		for _, remedy := range changingRemedies(r) {
			if other := commandOffset(wide, remedy.Command); other >= 0 && other < own {
				t.Errorf("%s: %q stands before the answer's command in\n%s", at, remedy.Command, wide)
			}
		}
	})
	atLeast(t, commands, 150, "answers with a command")
}

func TestSweepWideWarnsAboveACommandAndCommentsOutItsUndo(t *testing.T) {
	warnings := 0
	sweepReports(func(at string, _ recorded, r report.Report) {
		wide := wideOf(t, r)
		remedies := changingRemedies(r)
		for i, remedy := range remedies {
			offset := commandOffset(wide, remedy.Command)
			startsAlike := func(other report.Remedy) bool { return commandOffset(wide, other.Command) == offset }
			if offset < 0 || slices.ContainsFunc(slices.Concat(remedies[:i], remedies[i+1:]), startsAlike) {
				continue
			}
			blockAbove := wide[strings.LastIndex(wide[:offset], "\n\n"):offset]
			for _, caution := range remedy.Cautions.Essential() {
				warnings++
				if !shows(blockAbove, render.Escape(caution.Text)) {
					t.Errorf("%s: %q is not above %q in\n%s", at, caution.Text, remedy.Command, wide)
				}
			}
			_, undo := render.UndoText(remedy.Undo)
			for line := range strings.Lines(undo) {
				if !shows(wide[offset:], "#"+strings.TrimPrefix(line, "#")) {
					t.Errorf("%s: the undo %q is no comment below its fix in\n%s", at, line, wide)
				}
			}
		}
	})
	atLeast(t, warnings, 150, "warnings")
}
