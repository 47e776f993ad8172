package cpu

import (
	"flag"

	corev1 "k8s.io/api/core/v1"

	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/memory"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

type details = bundletest.Details

var _ = flag.Bool("update", false, "rewrite the golden files")

func families() []bundletest.Family {
	return []bundletest.Family{contentionFamily(), cpuFloorFamily(), initFamily(), kernelFamily(), adviceFamily(), countersFamily(), cpuFilesFamily(), throttlingFamily(), reservationFamily(), nodeTimeFamily(), affinityFamily()}
}

func findings(b *bundletest.Bundle, node bool) []report.Finding {
	b.T.Helper()
	name := b.Node
	if !node {
		name = b.Pod().Spec.NodeName
	}
	nodeFacts := facts.NewNode(b.Open(), name, time.Time{})
	var found []check.Finding
	if node {
		found = slices.Concat(check.Apply(NodeRules, nodeFacts), check.Apply(memory.NodeRules, nodeFacts))
	} else {
		pod := facts.NewPod(nodeFacts, b.Pod())
		found = slices.Concat(check.Apply(PodRules, pod), check.Apply(memory.PodRules, pod))
	}
	check.Order(found)
	out := check.Output(found)
	bundletest.Answered(b.T, out)
	return out
}

func TestRules(t *testing.T) { bundletest.Run(t, families(), findings) }

func TestCasesAssertNoProse(t *testing.T) { bundletest.ForbidProse(t, families()) }

// Every code has data of its own and a neighbour where it stays silent.
func TestEveryCodeHasItsData(t *testing.T) {
	bundletest.Cover(t, bundletest.Codes(PodRules, NodeRules), families())
}

func podIn(s *snapshot.Snapshot, node string, pod *corev1.Pod) *Pod {
	nodeFacts := facts.NewNode(s, node, time.Time{})
	return podOf(facts.NewPod(nodeFacts, pod))
}
