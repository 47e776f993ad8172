package collect

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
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

func TestHiddenProcessesAreAGap(t *testing.T) {
	scope := "/sys/fs/cgroup/kubepods/pod00000000-0000-4000-8000-000000000001/" + strings.Repeat("a", 64)
	sample := []string{"once", "/proc/meminfo\nm\n", "done", "sample 0", "clock 1784030400 100",
		"/sys/fs/cgroup/cgroup.controllers\ncpu\n", scope + "/cpu.stat\nusage_usec 1\n", "clock 1784030401 101", "done", "once"}
	for visible, processes := range map[bool][]string{true: {"/proc/7/cgroup\n0::/\n"}, false: nil} {
		s := newPodServer(t)
		s.exec = func(_ context.Context, _ apiclient.ExecTarget, _ io.Reader, out, _ io.Writer) error {
			_, err := io.WriteString(out, wire(slices.Concat(sample, processes, []string{"done", "end"})...))
			return err
		}
		snap, _ := s.read(t, t.Context(), Request{Pods: web.Pods})
		if _, err := snap.Node("n1").File("root/proc/1/status"); snapshot.Reason(err) != map[bool]string{true: snapshot.ReasonRefused, false: snapshot.ReasonForbidden}[visible] {
			t.Errorf("visible %t: %v", visible, err)
		}
	}
}

func TestUnlistedCgroupsAreNotAbsent(t *testing.T) {
	s := newPodServer(t)
	s.exec = func(_ context.Context, _ apiclient.ExecTarget, _ io.Reader, out, _ io.Writer) error {
		_, err := io.WriteString(out, wire("once", "/proc/meminfo\nm\n", "done", "sample 0", "clock 1784030400 100", "/sys/fs/cgroup/cgroup.controllers\ncpu\n",
			"errors\nsh: can't open "+strings.Repeat("/", 32)+"/sys/fs/cgroup: Permission denied\n", "clock 1784030401 101", "done", "once", "done", "end"))
		return err
	}
	snap, _ := s.read(t, t.Context(), Request{Pods: web.Pods})
	for _, root := range []string{"root", "samples/0/root"} {
		if _, err := snap.Node("n1").File(root + "/sys/fs/cgroup/kubepods/cpu.stat"); snapshot.Reason(err) != snapshot.ReasonForbidden {
			t.Errorf("%s: %v", root, err)
		}
	}
}
