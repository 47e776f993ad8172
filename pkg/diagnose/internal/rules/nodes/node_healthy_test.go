package nodes

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

func TestUnreadSources(t *testing.T) {
	b := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")(t)
	b.Forget(b.Root("var/lib/kubelet"))
	b.Forget(b.Root("sys/devices/system"))
	b.ForgetTree()
	b.Forget("nodes/" + b.Node + "/lscpu.txt")
	got := describeUnreadSources(facts.NewNode(b.Open(), b.Node, time.Time{}))
	if want := "its checkpoints, the machine's topology, which its configuration must match and its cgroups could not be read"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
