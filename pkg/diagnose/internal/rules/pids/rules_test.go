package pids

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func families() []bundletest.Family { return []bundletest.Family{pidsFamily(), nearFamily()} }

func findings(b *bundletest.Bundle, node bool) []report.Finding {
	b.T.Helper()
	var found []check.Finding
	if node {
		found = check.Apply(NodeRules, facts.NewNode(b.Open(), b.Node, time.Time{}))
	} else {
		n := facts.NewNode(b.Open(), b.Pod().Spec.NodeName, time.Time{})
		found = check.Apply(PodRules, facts.NewPod(n, b.Pod()))
	}
	check.Order(found)
	out := check.Output(found)
	bundletest.Answered(b.T, out)
	return out
}

func TestRules(t *testing.T) { bundletest.Run(t, families(), findings) }

// Every code has data of its own and a neighbour where it stays silent.
func TestEveryCodeHasItsData(t *testing.T) {
	bundletest.Cover(t, bundletest.Codes(PodRules, NodeRules), families())
}
