package nodefix_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

const pdbFile = "cluster/poddisruptionbudgets.json"

// replicaWithRoom returns a cluster in which pod a is a Ready replica of 2 CPUs, and a second node has the given CPUs free.
func replicaWithRoom(t *testing.T, cpus string) *bundletest.Bundle {
	t.Helper()
	b := pinnedNode(t, nil)
	b.Pod().OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "a", Controller: new(true)}}
	b.Pod().Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	b.Object().Status.Allocatable = bundletest.Amounts("cpu", "7", "memory", "16Gi", "pods", "110")
	b.Nodes = append(b.Nodes, *b.Object().DeepCopy())
	b.Nodes[1].Name = "n2"
	b.Nodes[1].Status.Allocatable = bundletest.Amounts("cpu", cpus, "memory", "16Gi", "pods", "110")
	b.Files[pdbFile] = `{"items":[]}`
	return b
}

func TestADrainStepAsksTheModel(t *testing.T) {
	type result struct{ hangs, staysPending, asksForCluster bool }
	protect := func(b *bundletest.Bundle) {
		b.Files[pdbFile] = `{"items":[{"apiVersion":"policy/v1","kind":"PodDisruptionBudget","metadata":{"name":"all","namespace":"` + b.Pod().Namespace + `"},
			"spec":{"maxUnavailable":0,"selector":{}},"status":{"expectedPods":1,"currentHealthy":1,"desiredHealthy":1}}]}`
	}
	readOneNode := func(b *bundletest.Bundle) {
		b.Nodes = b.Nodes[:1]
		b.Files["gaps.json"] = `[{"path":"cluster/nodes.json","reason":"Refused","detail":"only the objects related to the selected pods and nodes"}]`
	}
	for name, c := range map[string]struct {
		freeCPUs string
		edit     func(*bundletest.Bundle)
		want     result
	}{
		"the pod moves":             {"7", nil, result{}},
		"no node has room":          {"1", nil, result{staysPending: true}},
		"a PDB forbids it":          {"7", protect, result{hangs: true}},
		"other nodes were not read": {"1", readOneNode, result{asksForCluster: true}},
	} {
		b := replicaWithRoom(t, c.freeCPUs)
		if c.edit != nil {
			c.edit(b)
		}
		r := nodefix.Complete(b.Open(), check.Remedy{Steps: nodefix.Drain(b.Node)})
		warning := r.Cautions.Harmful().String()
		got := result{
			hangs:          strings.Contains(warning, "hang on"),
			staysPending:   strings.Contains(warning, "no running replacement"),
			asksForCluster: r.Check != nil && r.Check.NeedsAllNodes && r.Check.NeedsAllPDBs,
		}
		if got != c.want {
			t.Errorf("%s: got %+v with the warning %q, want %+v", name, got, warning, c.want)
		}
	}
}
