//go:build unix

package e2e

import (
	"context"
	"slices"
	"testing"

	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// TestSharedMemoryRunsOut causes OOM kills of containers that are below their own limits, on a node that has free memory.
func TestSharedMemoryRunsOut(t *testing.T) {
	boot(t, machine.Spec{Shape: machine.SmallNUMA, Files: map[string][]byte{"kubelet.yaml": testdata(t, "kubelet.yaml", "small-numa.yaml")}})
	withPodsOf(t, "memory-cache.yaml")
	shell(t, "until test -s /var/lib/kubelet/pods/"+string(podOf(t, "cache").UID)+"/volumes/*/state/full; do sleep 1; done")

	t.Run("allocatable", func(t *testing.T) {
		withPodsOf(t, "memory-burst.yaml")
		wantSharedKill(t, collectNode(t), "oom-burst", noderesreport.NodeAllocatableOOM)
	})
	// The kernel spares the Guaranteed pod that ran out of memory, and kills its neighbor.
	t.Run("numa", func(t *testing.T) {
		withPodsOf(t, "memory-pinned.yaml")
		if err := within(func(context.Context) (bool, error) {
			status := podOf(t, "cache").Status.ContainerStatuses[0]
			return status.RestartCount > 0 && status.State.Running != nil, nil
		}); err != nil {
			t.Error(err)
		}
		wantSharedKill(t, collectNode(t), "cache", noderesreport.NUMAConstrainedOOM)
	})
}

// wantSharedKill checks that the reports of the victim and of the node prove the cause, and that neither blames the node's memory.
func wantSharedKill(t *testing.T, bundle, victim string, code noderesreport.Code) {
	t.Helper()
	ofPod := explainFrom(t, bundle, "pod", victim)
	ofNode := explainFrom(t, bundle, "node", node)
	if ofPod.Answer.Code != code {
		t.Errorf("the answer is %s, want %s", ofPod.Answer.Code, code)
	}
	for _, r := range []noderesreport.Report{ofPod, ofNode} {
		if slices.ContainsFunc(r.Findings, hasCode(noderesreport.NodeOOM)) {
			t.Errorf("%s: the whole node is said to have run out of memory", r.Metadata.Name)
		}
		if kill := findingOf(t, r, code); kill.Confidence != noderesreport.Proven {
			t.Errorf("%s: %s is only %s", r.Metadata.Name, code, kill.Confidence)
		}
	}
}
