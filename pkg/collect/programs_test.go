package collect

import (
	"context"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

func TestProgramsOnANode(t *testing.T) {
	pod := func(name, owner, node, state string) item {
		return item{object: []byte(`{"metadata":{"namespace":"shop","name":"` + name + `","uid":"uid-` + name + `","ownerReferences":[{"kind":"ReplicaSet","name":"` + owner + `","controller":true}]},
			"spec":{"nodeName":"` + node + `","containers":[{"name":"app"},{"name":"side"}]},"status":{"containerStatuses":[
			{"name":"app","containerID":"containerd://app-` + name + `","state":{"` + state + `":{}},"lastState":{"terminated":{"exitCode":137}}},
			{"name":"side","containerID":"containerd://side-` + name + `","state":{"running":{}}}]}}`)}
	}
	for container, want := range map[string][]string{"": {"uid-web-0", "app-web-4"}, "app": {"app-web-4"}, "side": {"side-web-0"}} {
		c := newCollector(t.Context(), nil, Request{Pods: web.Pods, Container: container})
		c.nodes.subjects.add("n1", web.Pods[0])
		c.store.lists["pods"] = map[string]item{
			"shop/web-0": pod("web-0", "web", "n1", "waiting"), "shop/web-1": pod("web-1", "web", "n1", "waiting"),
			"shop/web-2": pod("web-2", "web", "n2", "running"), "shop/web-3": pod("web-3", "older", "n1", "running"),
			"shop/web-4": pod("web-4", "web", "n1", "running"), "shop/web-5": pod("web-5", "web", "n1", "running"),
		}
		if got := c.programsToInspect("n1"); !slices.Equal(got.IDs, want) || got.CommandLines {
			t.Errorf("container %q: %+v, want %v", container, got, want)
		}
	}
}

// A container is untrusted, so its command line is reduced again on arrival.
func TestProgramsByExec(t *testing.T) {
	s := newPodServer(t)
	s.withContainers("app")
	s.exec = func(_ context.Context, _ apiclient.ExecTarget, _ io.Reader, out, _ io.Writer) error {
		const clock = "clock 1784030400 100"
		_, err := io.WriteString(out, wire("once", "/proc/self/cgroup\n0::/\n", "done",
			"sample 0", clock, "/sys/fs/cgroup/cpu.max\nmax\n", "/proc/1/task/1/schedstat\n1 2 3\n", clock, "done",
			"once", "/proc/1/status\nName:\tjava\n", "/proc/1/cmdline\njava hush -Xmx1g", "done", "end"))
		return err
	}
	want := inspectWeb
	want.Access = AccessExec
	snap, _, err := Collect(t.Context(), s.client, want)
	if err != nil {
		t.Fatal(err)
	}
	inside := "containers/" + containerID[:63] + "0/proc/1/"
	for file, text := range map[string]string{"cmdline": "java MAIN -Xmx1g\n", "status": "Name:\tjava\n", "task/1/schedstat": "1 2 3\n"} {
		if data, err := fs.ReadFile(snap.Node("n1").Files(), inside+file); string(data) != text || !isContainerProcFile(inside+file) {
			t.Errorf("%s: %q, %v", file, data, err)
		}
	}
	if script := (reader.Options{Programs: reader.Programs{IDs: []string{"'; exit #"}}}).Script(); !strings.Contains(script, "inspect=''") {
		t.Error("an ID that is not hexadecimal reached the script")
	}
}
