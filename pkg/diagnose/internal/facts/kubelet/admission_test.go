package kubelet_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// The node has six CPUs to give, and the old pod holds four of them.
func TestRejectionInPlaceOf(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), map[string]any{"reservedSystemCPUs": "0-1"}, "0-1,6-7",
		map[string]map[string]string{"a": {"app": "2-5"}}, bundletest.GuaranteedPod("a", 1, "4"))(t)
	n := facts.NewNode(b.Open(), b.Node, time.Time{})
	for _, c := range []struct {
		cpus string
		old  *corev1.Pod
		want bool
	}{{"6", b.Pod(), true}, {"6", nil, false}, {"7", b.Pod(), false}} {
		pod := bundletest.GuaranteedPod("b", 2, c.cpus)
		replacement, err := kubelet.Of(n).StartReplacement()
		if err == nil && c.old != nil {
			err = replacement.Remove(c.old)
		}
		if err != nil {
			t.Fatal(err)
		}
		if reason, err := replacement.Admit(&pod); err != nil || (reason == "") != c.want {
			t.Errorf("%s CPUs, replacing %v: %q, %v", c.cpus, c.old != nil, reason, err)
		}
	}
}
