package collect

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// A denied kernel log is Forbidden, and names --privileged, only where that flag can still help.
func TestDeniedKernelLog(t *testing.T) {
	for _, c := range []struct {
		privileged, rootless bool
		reason               string
	}{
		{false, false, snapshot.ReasonForbidden},
		{true, false, snapshot.ReasonUnreadable},
		{false, true, snapshot.ReasonUnreadable},
	} {
		s := newPodServer(t)
		s.objects["nodes"][0]["status"] = map[string]any{"nodeInfo": map[string]any{"runningInUserNamespace": c.rootless}}
		want := Request{Pods: web.Pods}
		want.NodePods.Privileged = c.privileged
		snap, _ := s.read(t, t.Context(), want)
		_, err := snap.Node("n1").File("kernel.log")
		if snapshot.Reason(err) != c.reason || strings.Contains(err.Error(), "--privileged") != (c.reason == snapshot.ReasonForbidden) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
