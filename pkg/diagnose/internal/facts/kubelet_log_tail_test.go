package facts_test

import (
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestLogTailIsChronological(t *testing.T) {
	line := func(date string) string { return "E" + date + " 09:58:12.1    42 kubelet.go:1] message" }
	for _, dates := range [][2]string{{"1119", "1120"}, {"1231", "0101"}, {"1230", "0102"}} {
		older := line(dates[0])
		newer := line(dates[1])
		for _, log := range []string{older + "\n" + newer, newer + "\n" + older} {
			if got := slices.Collect(facts.LogTail([]byte(log), len(log))); !slices.Equal(got, []string{older, newer}) {
				t.Errorf("%q is read as %q", log, got)
			}
		}
	}
}
