package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestAlikeWarningsAreGivenOnce(t *testing.T) {
	fix := func(target, action string) *candidateFix {
		return &candidateFix{target: target, action: action, cautions: report.Warn(report.CautionRestart, target+" restarts.").Warn(report.CautionSideEffect, "Pods move.")}
	}
	for name, c := range map[string]struct {
		fixes []*candidateFix
		want  int
	}{
		"two workloads":   {[]*candidateFix{fix("web", "evict"), fix("api", "evict")}, 3},
		"three workloads": {[]*candidateFix{fix("web", "evict"), fix("api", "evict"), fix("db", "evict")}, 2},
		"another change":  {[]*candidateFix{fix("web", "evict"), fix("api", "evict"), fix("db", "scale")}, 4},
	} {
		got := mergedWarnings(c.fixes)
		if len(got) != c.want {
			t.Errorf("%s: %v", name, got)
		}
		for _, candidate := range c.fixes {
			if !slices.ContainsFunc(got, func(caution report.Caution) bool { return strings.Contains(caution.Text, candidate.target) }) {
				t.Errorf("%s: no warning names %s: %v", name, candidate.target, got)
			}
		}
	}
}
