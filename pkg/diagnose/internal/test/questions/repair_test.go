package questions

import (
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The answer on a node that is not ready says what Karpenter does with it, and is no alarm while the node restarts.
func TestAnswerOnRepair(t *testing.T) {
	s := bundletest.OpenCase(t, "recordings/karpenter-node-repair/bundle")
	for _, c := range []struct {
		node   string
		code   report.Code
		first  report.Severity
		figure string
	}{
		{"web-1", report.NodeNotReady, report.Critical, "Ready=Unknown since 13:20 UTC and queued for repair"},
		{"web-2", report.NodeNotReady, report.Critical, "Ready=Unknown, but repair is blocked: do-not-repair annotation"},
		{"gpu-1", report.NodeRebooting, report.Info, ""},
	} {
		r, err := diagnose.Node(s, c.node, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		deletes := slices.ContainsFunc(r.Findings[0].Remedies, func(fix report.Remedy) bool { return strings.Contains(fix.Command, "delete nodes") })
		if c.node != "gpu-1" && deletes != (c.node == "web-1") { // web-2 is annotated do-not-repair
			t.Errorf("%s: a fix deletes the node: %t", c.node, deletes)
		}
		figure := ""
		if len(r.Answer.Figures) > 0 {
			figure = r.Answer.Figures[0].Text
		}
		if r.Answer.Code != c.code || r.Findings[0].Severity != c.first || figure != c.figure {
			t.Errorf("%s: %s, first %s, %q", c.node, r.Answer.Code, r.Findings[0].Severity, figure)
		}
	}
}
