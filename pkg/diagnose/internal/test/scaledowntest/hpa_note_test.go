package scaledowntest

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A fix that lifts several PodDisruptionBudgets scales several workloads.
func TestUnreadHPAsAreNotedOnce(t *testing.T) {
	s := newWorld().open(t)
	detail := func(workloads ...string) string {
		r := check.Remedy{Check: &report.Check{Outcome: report.Clears}}
		for _, name := range workloads {
			r.Steps = r.Steps.Then(change.Scale(change.Object{APIVersion: "apps/v1", Kind: "Deployment", Namespace: "shop", Name: name}, 2))
		}
		return fix.CheckReplicas(s, r).Check.Detail
	}
	one := detail("web")
	two := detail("web", "api")
	if one == "" || two != one {
		t.Errorf("the note is %q for one workload, and %q for two", one, two)
	}
}
