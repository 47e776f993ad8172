package cli

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/test/cases"
)

func TestReviewFitsATerminal(t *testing.T) {
	const (
		columns = 80
		rows    = 24
	)
	for _, from := range []string{"demo/fleet", cases.Path(t, "sizes/some-limits-are-never-lowered/bundle"), cases.Path(t, "sizes/warnings-of-a-review/bundle")} {
		review := []string{"top", "workloads", "-A", "--since", "14d", "--from", from}
		t.Setenv("COLUMNS", "80")
		out, _ := answered(t, review...)
		out = strings.ReplaceAll(out, from, "bundle") // a path cannot be wrapped
		if height := strings.Count(out, "\n"); height > rows || !strings.Contains(out, "MEM-REQ") {
			t.Errorf("%s: %d rows\n%s", from, height, out)
		}
		for line := range strings.SplitSeq(out, "\n") {
			if utf8.RuneCountInString(line) > columns {
				t.Errorf("%s: too wide: %s", from, line)
			}
		}
	}
}

func TestReviewKeepsEveryRowForAPipe(t *testing.T) {
	t.Setenv("COLUMNS", "")
	out, _ := answered(t, "top", "workloads", "-A", "--since", "14d", "--from", "demo/fleet")
	for _, want := range []string{"P99", "shop/recommend", "<unrequested>"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %s in\n%s", want, out)
		}
	}
}
