package nodefix

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Every patch of the table is a merge patch with the message's groups filled in.
func TestConfigErrorPatches(t *testing.T) {
	unread := func() (*topology.Topology, error) { return nil, facts.ErrNoNode }
	n := managers.Of(&facts.Node{Name: "n1", ConfigErr: facts.ErrNoNode, Topology: unread})
	for _, s := range managers.ConfigErrors.Signatures() {
		remedies, known := ConfigFixes(n, s.Examples[0])
		edit, edits := ConfigEdit(remedies[0].Steps)
		if !known || edits != (s.Values["patch"] != "") || strings.Contains(string(edit.Patch), "$") {
			t.Errorf("%s: known %v, patch %s", s.Reason, known, edit.Patch)
		}
		if edits && remedies[0].Check.Outcome != report.NotChecked {
			t.Errorf("%s: %+v without a configuration to replay", s.Reason, remedies[0].Check)
		}
	}
}
