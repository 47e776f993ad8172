package sweeps

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// The JVM is in back-off, and only its command line says whether its heap is a size or a percentage.
func TestDecidingRunIsOfferedBesideTheFix(t *testing.T) {
	s := bundletest.OpenCase(t, "memory/jvm-xmx-in-entrypoint/bundle")
	r, err := diagnose.Pod(s, "shop", "orders-5f96b984fc-b69rx", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if a := r.Answer; a.Record == nil || !a.Record.Decides || len(a.Fix.Edits) == 0 {
		t.Fatalf("offer %+v, fix %+v", a.Record, a.Fix)
	}
	screen := screenOf(t, r)
	if !strings.Contains(r.Answer.Brief.Note.Text, "--wait") || strings.Count(screen, "--wait") != 1 {
		t.Errorf("--wait must stand once, in the Missing row:\n%s", screen)
	}
}
