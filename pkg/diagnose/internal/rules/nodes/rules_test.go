package nodes

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func families() []bundletest.Family {
	return []bundletest.Family{notReadyFamily(), impairedFamily(), kernelFamily(), cordonedFamily()}
}

func findings(b *bundletest.Bundle, _ bool) []report.Finding {
	b.T.Helper()
	found := check.Apply(NodeRules, facts.NewNode(b.Open(), b.Node, time.Time{}))
	check.Order(found)
	out := check.Output(found)
	bundletest.Answered(b.T, out)
	return out
}

func TestRules(t *testing.T) { bundletest.Run(t, families(), findings) }

// Every code has data of its own and a neighbour where it stays silent.
func TestEveryCodeHasItsData(t *testing.T) {
	bundletest.Cover(t, bundletest.Codes([]check.Rule[*Node]{}, NodeRules), families())
}
