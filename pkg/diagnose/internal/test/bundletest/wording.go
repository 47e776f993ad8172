package bundletest

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Wording selects sentences of a finding. It is for a case that no typed field distinguishes from its neighbours.
type Wording uint8

// Parts of a finding, which can be combined with |.
const (
	InSummary Wording = 1 << iota
	InFigures
	InEvidence
	InArithmetic
	InRemedies
)

// CheckWording compares the selected sentences with the test's golden file in testdata/wording.
// It rewrites the file if the test's package defines the flag -update and that is set.
func CheckWording(t *testing.T, findings []report.Finding, w Wording) {
	t.Helper()
	if w == 0 {
		return
	}
	var lines []string
	for _, f := range findings {
		lines = append(lines, "# "+string(f.Code))
		lines = append(lines, w.sentences(f)...)
	}
	got := strings.Join(lines, "\n") + "\n"
	name := strings.TrimPrefix(strings.TrimPrefix(t.Name(), "TestRules/"), "Test")
	file := filepath.Join("testdata", "wording", notInFileName.ReplaceAllString(name, "-")+".txt")
	if update := flag.Lookup("update"); update != nil && update.Value.String() == "true" {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s differs; -update rewrites it (-want +got)\n%s", file, diff)
	}
}

// sentences returns the texts of those parts of a finding that w selects.
func (w Wording) sentences(f report.Finding) (lines []string) {
	add := func(part Wording, texts ...string) {
		if line := strings.TrimSpace(strings.Join(texts, " ")); w&part != 0 && line != "" {
			lines = append(lines, line)
		}
	}
	add(InSummary, f.Summary)
	add(InFigures, f.Headline)
	for _, figure := range f.Figures {
		add(InFigures, figure.Name+":", figure.Text)
	}
	for _, e := range f.Because {
		add(InEvidence, e.Field+":", e.Value, e.Means)
	}
	add(InArithmetic, f.Arithmetic)
	for _, r := range f.Remedies {
		add(InRemedies, r.Summary, r.Effect, r.Cautions.String())
	}
	return lines
}
