package evictions

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// While the pressure lasts, the state of the node must not name another resource than the one that is low.
func TestStateOfOngoingPressure(t *testing.T) {
	for _, test := range []struct {
		resource  string
		condition corev1.NodeConditionType
		want      string
	}{
		{"memory", corev1.NodeMemoryPressure, "low on memory"},
		{"ephemeral-storage", corev1.NodeDiskPressure, "low on disk"},
		{"pids", corev1.NodePIDPressure, "evicts pods"},
	} {
		b := bundletest.OOMPod(t)
		bundletest.WithStatus("The node was low on resource: " + test.resource + ". ")(b)
		withCondition(test.condition)(b)
		found := check.Apply(NodeRules, facts.NewNode(b.Open(), b.Node, time.Time{}))
		i := check.Index(found, report.EvictedNodePressure)
		if i < 0 {
			t.Fatalf("%s: got %+v, want a finding %s", test.resource, found, report.EvictedNodePressure)
		}
		if got := found[i].State; got != test.want {
			t.Errorf("%s: got state %q, want %q", test.resource, got, test.want)
		}
	}
}
