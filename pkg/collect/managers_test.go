package collect

import (
	"fmt"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
)

func TestScaleDownReadsTheManagersOfWhatItMayEdit(t *testing.T) {
	s := newServer(t)
	deploy := func(namespace, name string) {
		s.add(pdbs, namespace, name, map[string]any{"metadata": map[string]any{"namespace": namespace, "name": name,
			"annotations": map[string]any{values.TrackingID: fmt.Sprintf("%s:policy/PodDisruptionBudget:%s/%[1]s", name, namespace)}}})
	}
	deploy("shop", "web")
	for i := range 2 * maxBlockerManagers {
		deploy("bank", fmt.Sprint("ledger-", i))
	}
	for want, request := range map[int]Request{
		0:                  {Removal: WholeCluster},
		1:                  {Removal: WholeCluster, Plan: true, Nodes: []string{"n1"}},
		maxBlockerManagers: {Removal: WholeCluster, Plan: true},
	} {
		data, _ := s.collect(t, request).File(values.ManagersFile)
		if managers, _ := values.Decode(data); len(managers) != want {
			t.Errorf("%+v: got %d managers, want %d", request, len(managers), want)
		}
	}
}
