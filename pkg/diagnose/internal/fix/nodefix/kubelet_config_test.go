package nodefix_test

import (
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Every patch of the table is a merge patch with the message's groups filled in.
func TestConfigErrorPatches(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(4, 1, 4, 4), nil, "0-3", nil)(t)
	bundletest.OnlyAPI(b)
	n := kubelet.Of(facts.NewNode(b.Open(), b.Node, time.Time{}))
	for _, s := range kubelet.ConfigErrors.Signatures() {
		remedies, known := nodefix.ConfigFixes(n, s.Examples[0])
		edit, edits := nodefix.ConfigEdit(remedies[0].Steps)
		if !known || edits != (s.Values["patch"] != "") || strings.Contains(string(edit.Patch), "$") {
			t.Errorf("%s: known %v, patch %s", s.Reason, known, edit.Patch)
		}
		if edits && remedies[0].Check.Outcome != report.NotChecked {
			t.Errorf("%s: %+v without a configuration to replay", s.Reason, remedies[0].Check)
		}
	}
}
