package questions

import (
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A pending pod takes the CPUs that a drifted node would free of the limit, so none of the 12 is replaced.
func TestPendingPodStallsDriftAtTheLimit(t *testing.T) {
	r, err := diagnose.Plan(bundletest.OpenCase(t, "scale-down/drift-stalls-at-the-cpu-limit/bundle"), diagnose.PlanOptions{}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(r.Plan.Kept, func(k report.PlanKept) bool { return k.Reason == "DriftNotReplaced" && k.Nodes == 12 }) {
		t.Errorf("%+v", r.Plan.Kept)
	}
}
