package karpenter

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestFailuresOfAnEventAreShown(t *testing.T) {
	for failures, known := range map[string]bool{
		"no instance type satisfied resources":                    true,
		"all available instance types exceed limits for nodepool": true,
		"did not tolerate a=b:NoSchedule":                         false,
	} {
		f := check.Finding{Remedies: []check.Remedy{{}}}
		describeFailures(&f, firstPodFailures("not all pods would schedule, shop/p => "+failures))
		if !report.Figures(f.Figures).Has(report.FigureCause) || !strings.Contains(f.Figures[len(f.Figures)-1].Text, failures) {
			t.Errorf("%q: got the rows %+v, want a cause and the message", failures, f.Figures)
		}
		if hasAdvice := f.Remedies[0].Summary != ""; hasAdvice != known {
			t.Errorf("%q: has its own advice: got %t, want %t", failures, hasAdvice, known)
		}
	}
}
