package units

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func families() []bundletest.Family { return []bundletest.Family{unitsFamily()} }

func findings(b *bundletest.Bundle, _ bool) []report.Finding {
	b.T.Helper()
	node := facts.NewNode(b.Open(), b.Pod().Spec.NodeName, time.Time{})
	found := check.Apply(PodRules, facts.NewPod(node, b.Pod()))
	check.Order(found)
	out := check.Output(found)
	bundletest.Answered(b.T, out)
	return out
}

func TestRules(t *testing.T) { bundletest.Run(t, families(), findings) }

// Every code has data of its own and a neighbour where it stays silent.
func TestEveryCodeHasItsData(t *testing.T) {
	bundletest.Cover(t, bundletest.Codes(PodRules, []check.Rule[*facts.Node]{}), families())
}
