package render

import (
	"bytes"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestUndoIsOnRequest(t *testing.T) {
	undo := &report.Undo{Command: "kubectl restore", Irreversible: "A pod is gone."}
	r := bareReport()
	r.Answer = &report.Answer{Fix: &report.Fix{Summary: "Change it.", Undo: undo}}
	r.Findings = []report.Finding{{Remedies: []report.Remedy{{Summary: "Change it.", Undo: undo}}}}
	all := []report.Report{r}
	for format, write := range map[string]func(*bytes.Buffer) error{
		"screen":   func(buf *bytes.Buffer) error { return Answer(buf, all, Style{}) },
		"wide":     func(buf *bytes.Buffer) error { return Text(buf, all, Style{}) },
		"markdown": func(buf *bytes.Buffer) error { return Markdown(buf, all) },
	} {
		out, _, _ := strings.Cut(written(t, write), "<details>") // which has the wide form
		if shown := strings.Contains(out, undo.Command) && strings.Contains(out, undo.Irreversible); shown != (format == "wide") {
			t.Errorf("%s:\n%s", format, out)
		}
	}
}

func TestYAMLIsWholeOrLeftToWide(t *testing.T) {
	for lines, fits := range map[int]bool{4: true, 30: false} {
		r := bareReport()
		r.Answer = &report.Answer{Fix: &report.Fix{Summary: "Change it.", Steps: []report.Step{{Manual: "Merge this:", YAML: "list:\n" + strings.Repeat("  - item\n", lines)}}}}
		out := written(t, func(buf *bytes.Buffer) error { return Answer(buf, []report.Report{r}, Style{}) })
		if items := strings.Count(out, "\n      - item"); (fits && items != lines) || (!fits && items > 0) || fits == strings.Contains(out, "-o wide") {
			t.Errorf("%d lines:\n%s", lines, out)
		}
	}
}
