package collect

import (
	"fmt"
	"testing"
)

var forOneDrain = Request{Removal: WholeCluster, Plan: true, Drain: true}

func TestDrainMakesNoRequestForEachNodeOrPod(t *testing.T) {
	requestsWith := func(nodes int) int {
		s := newServer(t)
		for i := range nodes {
			s.add("nodes", "", fmt.Sprint("m", i), nil)
			s.pod(fmt.Sprint("p", i), fmt.Sprint("m", i))
		}
		client := s.client(t)
		snap, failed, err := Collect(t.Context(), client, forOneDrain)
		if err != nil || len(failed) > 0 || len(podNames(t, snap)) < nodes {
			t.Fatal(err, failed)
		}
		requests, _ := client.Cost()
		return requests
	}
	few := requestsWith(2)
	if many := requestsWith(200); few != many {
		t.Errorf("%d requests for 2 nodes, and %d for 200", few, many)
	}
}

func TestDrainKeepsTheTemplatesOfReplicaSetsInUse(t *testing.T) {
	s := newServer(t)
	template := map[string]any{"spec": map[string]any{"containers": []any{map[string]any{"name": "app", "image": "app"}}}}
	s.add("replicasets", "shop", "web-new", map[string]any{"spec": map[string]any{"replicas": 2, "template": template}})
	s.add("replicasets", "shop", "web-old", map[string]any{"spec": map[string]any{"replicas": 0, "template": template}})
	snap, _, err := Collect(t.Context(), s.client(t), forOneDrain)
	if err != nil {
		t.Fatal(err)
	}
	sets, err := snap.ReplicaSets()
	if err != nil || len(sets) != 1 || sets[0].Name != "web-new" || len(sets[0].Spec.Template.Spec.Containers) != 1 {
		t.Errorf("got %+v, %v", sets, err)
	}
}
