package admission

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// The free capacity of a node that the selector excludes is no advice, in whichever order the nodes come.
func TestWhatIfAdvisesForASelectedNode(t *testing.T) {
	b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "excl-a")(t)
	bundletest.OnlyAPI(b)
	for name, cpu := range map[string]string{"large": "6800m", "small": "3"} {
		n := *b.Object().DeepCopy()
		n.Name = name
		n.Labels = map[string]string{"pool": "x"}
		n.Status.Allocatable[corev1.ResourceCPU] = resource.MustParse(cpu)
		b.Nodes = append(b.Nodes, n)
	}
	pod := newPod(cpuAndMemory("99", "64Mi"))
	pod.Spec.NodeSelector = map[string]string{"pool": "x"}
	for _, nodes := range [][]string{{"smt2", "small", "large"}, {"large", "small", "smt2"}, {"smt2"}} {
		r, err := answerWhatIf(b.Open(), pod, nodes, WhatIfOptions{})
		if err != nil {
			t.Fatal(err)
		}
		fix := r.Answer.Fix.Summary
		if selected := len(nodes) > 1; strings.Contains(fix, "6800m") != selected || (!selected && strings.ContainsAny(strings.ReplaceAll(fix, "smt2", ""), "0123456789")) {
			t.Errorf("%v: %s", nodes, fix)
		}
	}
}
