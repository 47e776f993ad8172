package admission

import (
	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/placement"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func families() []bundletest.Family {
	return []bundletest.Family{refusedFamily(), readmissionFamily(), loopsFamily(), restartsFamily(), hangsFamily(), resizesFamily()}
}

func findings(b *bundletest.Bundle, node bool) []report.Finding {
	b.T.Helper()
	name := b.Node
	if !node {
		name = b.Pod().Spec.NodeName
	}
	n := facts.NewNode(b.Open(), name, time.Time{})
	var found []check.Finding
	if node {
		found = slices.Concat(check.Apply(NodeRules, n), check.Apply(placement.NodeRules, n), check.Apply(kubelet.NodeRules, n))
	} else {
		pod := facts.NewPod(n, b.Pod())
		found = slices.Concat(check.Apply(PodRules, pod), check.Apply(placement.PodRules, pod), check.Apply(kubelet.PodRules, pod))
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

var simulator = Simulator{Start: kubelet.StartRules, Cores: kubelet.CoreRules, Placement: placement.PodRules}

func read(s *snapshot.Snapshot, name string, at time.Time) *nodeView {
	return nodeOf(facts.NewNode(s, name, at))
}

// answerWhatIf does what the driver does, but leaves the fixes unchecked.
func answerWhatIf(s *snapshot.Snapshot, t Template, nodes []string, o WhatIfOptions) (report.Report, error) {
	r, q, err := simulator.WhatIf(s, t, nodes, o)
	if err == nil {
		findings, answer := q.Answer()
		r.Findings = check.Output(findings)
		r.Answer = answer
	}
	return r, err
}
