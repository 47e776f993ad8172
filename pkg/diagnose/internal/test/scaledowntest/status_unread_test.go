package scaledowntest

import (
	"fmt"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestOnlyAStatusThatWasLookedForRulesOutTheAutoscaler(t *testing.T) {
	for gap, want := range map[string]report.Reason{"NotFound": "", "Forbidden": "StatusUnread", "Refused": "StatusUnread"} {
		w := newWorld().node("", "n")
		w.files["gaps.json"] = fmt.Sprintf(`[{"path":%q,"reason":%q}]`, scaledown.StatusFile, gap)
		if found := codesOf(w.read(t).Node("n"), report.NotManaged); len(found) != 1 || found[0].Reason != want {
			t.Errorf("%s: got %+v, want the reason %q", gap, found, want)
		}
	}
}
