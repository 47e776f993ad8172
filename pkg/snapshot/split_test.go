package snapshot

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

// collectedPods returns a snapshot whose pods take turns on the nodes.
func collectedPods(t *testing.T, pods, nodes int) *Snapshot {
	t.Helper()
	const stored = `{"metadata":{"namespace":"shop","name":"pod-0"},"spec":{"nodeName":"node-0"}}`
	var replicas []Replica
	for i := 1; i < pods; i++ {
		replicas = append(replicas, Replica{Of: "shop/pod-0", Name: fmt.Sprint("pod-", i), Node: fmt.Sprint("node-", i%nodes)})
	}
	builder := NewBuilder()
	if err := builder.Add("cluster/pods.json", []byte(listHead+stored+listEnd)); err != nil {
		t.Fatal(err)
	}
	s, err := builder.Build(Manifest{})
	if err != nil {
		t.Fatal(err)
	}
	return s.WithReplicas(replicas)
}

func podNamesByNode(t *testing.T, s *Snapshot) map[string][]string {
	t.Helper()
	pods, err := s.Pods()
	if err != nil {
		t.Fatal(err)
	}
	names := map[string][]string{}
	for i := range pods {
		names[pods[i].Spec.NodeName] = append(names[pods[i].Spec.NodeName], pods[i].Name)
	}
	return names
}

func TestSplitByNodeKeepsEachNodeWhole(t *testing.T) {
	for _, test := range []struct{ pods, nodes, wantParts int }{{1, 1, 1}, {partPods, 10, 1}, {partPods + 1, 1, 1}, {5 * partPods / 2, 25, 3}, {3 * partPods, 3, 3}} {
		s := collectedPods(t, test.pods, test.nodes)
		parts := slices.Collect(s.SplitByNode())
		if len(parts) != test.wantParts {
			t.Errorf("%+v: got %d parts", test, len(parts))
		}
		got := map[string][]string{}
		for _, part := range parts {
			maps.Copy(got, podNamesByNode(t, part)) // a node in two parts would lose pods
		}
		if want := podNamesByNode(t, s); !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("%+v: got the pods %v, want %v", test, got, want)
		}
	}
}
