package relocate

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
)

func ownedBy(pod corev1.Pod, kind, name string) corev1.Pod {
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: name, Controller: new(true)}}
	return pod
}

// fragmented has a rejected pod of 6 CPUs, for which only the move of pod small makes room. Node n2 has room for small.
func fragmented(t *testing.T) *bundletest.Bundle {
	rejected := ownedBy(bundletest.GuaranteedPod("rejected", 3, "6"), "StatefulSet", "own")
	rejected.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "TopologyAffinityError"}
	b := bundletest.OnMachine(bundletest.AdjacentThreads(16, 1, 8, 8), map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0,5-7,13-15",
		bundletest.CPUAssignments("small app 1-4", "bare app 8-12"),
		rejected, ownedBy(bundletest.GuaranteedPod("small", 1, "4"), "StatefulSet", "other"), bundletest.GuaranteedPod("bare", 2, "5"))(t)
	b.Object().Status.Allocatable = bundletest.Amounts("cpu", "15", "memory", "16Gi", "pods", "110")
	b.Nodes = append(b.Nodes, *b.Object().DeepCopy())
	b.Nodes[1].Name = "n2"
	return b
}

// readSecondNode gives n2 the kubelet of n1, without pods and with some CPUs reserved.
func readSecondNode(reserved string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		config := map[string]any{"topologyManagerPolicy": "single-numa-node", "reservedSystemCPUs": reserved}
		for name, text := range bundletest.OnMachine(bundletest.AdjacentThreads(16, 1, 8, 8), config, "0-15", nil)(b.T).Files {
			b.Files[strings.Replace(name, "/n1/", "/n2/", 1)] = text
		}
	}
}

func TestWhichPodMoves(t *testing.T) {
	neighborOf := func(kind, name string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Pods[1] = ownedBy(b.Pods[1], kind, name) }
	}
	for name, c := range map[string]struct {
		edit func(*bundletest.Bundle)
		want []string
	}{
		"another workload":       {neighborOf("ReplicaSet", "other"), []string{"small"}},
		"the same workload":      {neighborOf("StatefulSet", "own"), nil},
		"a Job":                  {neighborOf("Job", "other"), nil},
		"a DaemonSet":            {neighborOf("DaemonSet", "other"), nil},
		"no other node":          {func(b *bundletest.Bundle) { b.Nodes = b.Nodes[:1] }, nil},
		"n2 is cordoned":         {func(b *bundletest.Bundle) { b.Nodes[1].Spec.Unschedulable = true }, nil},
		"it ignores a cordon":    {func(b *bundletest.Bundle) { b.Pods[1].Spec.Tolerations = []corev1.Toleration{{Operator: "Exists"}} }, nil},
		"it must not be evicted": {func(b *bundletest.Bundle) { b.Pods[1].Annotations = map[string]string{autoscaler.SafeToEvict: "false"} }, nil},
		"it is protected for a while": {func(b *bundletest.Bundle) {
			b.Pods[1].Annotations = map[string]string{"karpenter.sh/do-not-disrupt": "87600h"}
			b.Pods[1].Status.StartTime = new(metav1.NewTime(b.Open().Manifest().CapturedAt))
		}, nil},
		"n2 has room for only one":   {func(b *bundletest.Bundle) { b.Nodes[1].Status.Allocatable["cpu"] = resource.MustParse("7") }, nil},
		"n2 has room only for small": {func(b *bundletest.Bundle) { b.Nodes[1].Status.Allocatable["cpu"] = resource.MustParse("5") }, []string{"small"}},
		"n2 admits both":             {readSecondNode("0"), []string{"rejected", "small"}},
		"n2 admits only small":       {readSecondNode("0-2,8-10"), []string{"small"}},
		"n2 rejects both":            {readSecondNode("0-4,8-12"), nil},
	} {
		b := fragmented(t)
		c.edit(b)
		var got []string
		for _, r := range For(facts.NewPod(facts.NewNode(b.Open(), b.Node, time.Time{}), b.Pod()), kubelet.Unaligned).Fixes {
			moved := "rejected"
			if edits := r.Steps.Edits(); len(edits) > 0 {
				moved = edits[0].Name
			}
			got = append(got, moved)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the fixes move %q, want %q", name, got, c.want)
		}
	}
}

func TestUnlistedNodesAreAskedFor(t *testing.T) {
	b := fragmented(t)
	b.Nodes = b.Nodes[:1]
	b.Files["gaps.json"] = `[{"path":"cluster/nodes.json","reason":"Refused","detail":"only the objects related to the selected pods and nodes"}]`
	pod := facts.NewPod(facts.NewNode(b.Open(), b.Node, time.Time{}), b.Pod())
	if all := For(pod, kubelet.Unaligned).Before([]check.Remedy{{}}); len(all) != 1 || all[0].Check == nil || !all[0].Check.NeedsAllNodes {
		t.Errorf("got %+v, want only the given fix, with a request for all nodes", all)
	}
}

func TestNeighborsPDBsAreAskedForAndObeyed(t *testing.T) {
	const file = "cluster/poddisruptionbudgets.json"
	b := fragmented(t)
	b.Pods[1].Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	fixes := func() []check.Remedy {
		return For(facts.NewPod(facts.NewNode(b.Open(), b.Node, time.Time{}), b.Pod()), kubelet.Unaligned).Fixes
	}
	if got := fixes(); len(got) != 1 || !got[0].Check.NeedsAllPDBs {
		t.Errorf("unread: got %+v, want a fix that asks for them", got)
	}
	b.Files[file] = `{"items":[]}`
	if got := fixes(); len(got) != 1 || got[0].Check.NeedsAllPDBs {
		t.Errorf("none: got %+v, want a fix that asks for nothing", got)
	}
	b.Files[file] = `{"items":[{"apiVersion":"policy/v1","kind":"PodDisruptionBudget","metadata":{"name":"all","namespace":"` + b.Pods[1].Namespace + `"},
		"spec":{"maxUnavailable":0,"selector":{}},"status":{"expectedPods":1,"currentHealthy":1,"desiredHealthy":1}}]}`
	if got := fixes(); len(got) != 0 {
		t.Errorf("protected: got %+v, want no fix", got)
	}
}
