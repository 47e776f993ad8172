package collect

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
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

func TestDrainReadsVirtualMachinesWherePodsRunThem(t *testing.T) {
	const resource = "virtualmachineinstances"
	for _, test := range []struct{ hasPod, isForbidden bool }{{false, false}, {true, false}, {true, true}} {
		s := newServer(t)
		s.add(resource, "shop", "erp", map[string]any{
			"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachineInstance", "spec": map[string]any{"evictionStrategy": "LiveMigrate", "volumes": []any{"hush"}},
		})
		if test.hasPod {
			owner := map[string]any{"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachineInstance", "name": "erp"}
			s.add("pods", "shop", "erp", map[string]any{"metadata": map[string]any{"namespace": "shop", "name": "erp", "ownerReferences": []any{owner}}})
		}
		s.answer = func(w http.ResponseWriter, r *http.Request) bool {
			denies := test.isForbidden && strings.HasSuffix(r.URL.Path, resource)
			if denies {
				w.WriteHeader(http.StatusForbidden)
			}
			return denies
		}
		snap, _, err := Collect(t.Context(), s.client(t), forOneDrain)
		if err != nil || len(requiredFailedReads(snap)) > 0 {
			t.Fatal(err, snap.FailedReads())
		}
		data, _ := snap.CustomList(platform.VirtualMachines)
		if wasRead := bytes.Contains(data, []byte("LiveMigrate")); wasRead != (test.hasPod && !test.isForbidden) || bytes.Contains(data, []byte("hush")) {
			t.Errorf("%+v: %s", test, data)
		}
	}
}
