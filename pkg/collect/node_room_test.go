package collect

import (
	"errors"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// withRoom says what n1, which has two pods, can hold, and what web-0 requests.
func (s *podServer) withRoom(allocatable map[string]any, requests map[string]any) {
	s.objects["nodes"][0]["status"] = map[string]any{"allocatable": allocatable}
	for _, pod := range s.objects["pods"] {
		if pod["metadata"].(map[string]any)["name"] == "web-0" {
			pod["spec"].(map[string]any)["containers"].([]any)[0].(map[string]any)["resources"] = map[string]any{"requests": requests}
		}
	}
}

// withAgent adds a pod of DaemonSet agent to n1 that has the node's / at /host/root.
func (s *podServer) withAgent(namespace string) {
	s.add("pods", namespace, "agent-x", map[string]any{
		"spec": map[string]any{"nodeName": "n1", "volumes": []any{map[string]any{"name": "root", "hostPath": map[string]any{"path": "/"}}},
			"containers": []any{map[string]any{"name": "proxy"}, map[string]any{"name": "agent", "volumeMounts": []any{map[string]any{"name": "root", "mountPath": "/host/root"}}}}},
		"status": map[string]any{"phase": "Running"},
	})
	s.objects["pods"][len(s.objects["pods"])-1]["metadata"].(map[string]any)["ownerReferences"] = []any{map[string]any{"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "agent", "controller": true}}
}

// refusedFor is what a kubelet says of a pod that it does not admit.
func refusedFor(reason string) corev1.PodStatus {
	return corev1.PodStatus{Phase: corev1.PodFailed, Reason: reason, Message: "Node didn't have enough resource"}
}

// requested are the requests of the node pods that were made.
func (s *podServer) requested() (all []string) {
	for _, pod := range s.made {
		r := pod.Spec.Containers[0].Resources.Requests
		all = append(all, r.Cpu().String()+" "+r.Memory().String())
	}
	return all
}

// A node pod asks for what there is, and once more for nothing if others were faster.
func TestNodePodWithoutRoom(t *testing.T) {
	t.Parallel()
	const (
		usual   = "200m 64Mi"
		half    = "550m 64Mi" // of the 1100m that are free
		nothing = "0 0"
	)
	nodeCapacity := map[string]any{"cpu": "2", "memory": "4Gi", "pods": "110"}
	tight := map[string]any{"cpu": "1", "memory": "4Gi", "pods": "110"}
	for name, c := range map[string]struct {
		allocatable map[string]any
		refused     []string // the reasons for the first pods
		hidden      bool     // the node's pods
		want        []string
		gap         string
	}{
		"room":                {allocatable: nodeCapacity, want: []string{half}},
		"much room":           {allocatable: map[string]any{"cpu": "64", "memory": "4Gi", "pods": "110"}, want: []string{"900m 64Mi"}},
		"little room":         {allocatable: map[string]any{"cpu": "1200m", "memory": "4Gi", "pods": "110"}, want: []string{usual}},
		"none":                {allocatable: tight, want: []string{nothing}},
		"nothing known":       {hidden: true, want: []string{usual}},
		"CPU just taken":      {allocatable: nodeCapacity, refused: []string{"OutOfcpu"}, want: []string{half, nothing}},
		"memory just taken":   {allocatable: nodeCapacity, refused: []string{"OutOfmemory"}, want: []string{half, nothing}},
		"no NUMA node has it": {allocatable: nodeCapacity, refused: []string{"TopologyAffinityError"}, want: []string{half, nothing}},
		"a webhook asks":      {allocatable: tight, refused: []string{"OutOfcpu", "OutOfcpu"}, want: []string{nothing}, gap: "no free capacity for the debug pod (OutOfcpu"},
		"hidden and taken":    {hidden: true, refused: []string{"OutOfcpu"}, want: []string{usual, nothing}},
		"last place taken":    {allocatable: nodeCapacity, refused: []string{"OutOfpods"}, want: []string{half}, gap: "the node has its maximum number of pods (110) and cannot start a debug pod"},
		"hidden and full":     {hidden: true, refused: []string{"OutOfpods"}, want: []string{usual}, gap: "--via=ds/NAMESPACE/NAME reads its files"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newPodServer(t)
			s.withRoom(c.allocatable, map[string]any{"cpu": "900m"})
			s.refuse = func(http.ResponseWriter) bool {
				s.status = running
				if n := len(s.made); n < len(c.refused) {
					s.status = refusedFor(c.refused[n])
				}
				return false
			}
			s.answer = func(w http.ResponseWriter, r *http.Request) bool {
				if c.hidden && r.URL.Path == "/api/v1/pods" {
					refuse(w, http.StatusForbidden)
					return true
				}
				return s.podAnswer(w, r)
			}
			snap, warned := s.read(t, t.Context(), Request{Pods: web.Pods})
			s.gone(t, len(c.want))
			if got := s.requested(); !slices.Equal(got, c.want) || len(warned) > 0 {
				t.Errorf("made pods that ask for %q, want %q; warned %q", got, c.want, warned)
			}
			gap := gapsOf(t, snap)["nodes/n1/root"]
			if !strings.Contains(gap.Detail, c.gap) || (c.gap == "" && gap.Reason != snapshot.ReasonRefused) {
				t.Errorf("%+v", gap)
			}
		})
	}
}

// At a node's maximum of pods none is made. The containers asked for are read, and the
// gap names what reads the rest.
func TestNodeFullOfPods(t *testing.T) {
	for class, wantWarned := range map[string]int{"": 0, "gold": 0, "system-node-critical": 1} {
		s := newPodServer(t)
		s.withContainers("app")
		s.withAgent("monitoring")
		s.withRoom(map[string]any{"pods": "3"}, nil)
		s.exec = writing(containerStream("/", 1))
		snap, warned := s.read(t, t.Context(), Request{Pods: web.Pods, NodePods: NodePods{Options: nodepod.Options{PriorityClass: class}}})
		s.gone(t, 0)
		if gap := gapsOf(t, snap)["nodes/n1/root"]; gap.Detail != "the node has its maximum number of pods (3) and cannot start a debug pod; --via=ds/monitoring/agent reads its files through an existing pod" {
			t.Errorf("%+v", gap)
		}
		if found, _ := fs.Glob(snap.Node("n1").Files(), "sys/fs/cgroup/kubepods.slice/*/*/*/cpu.max"); len(found) != 1 {
			t.Errorf("%v", found)
		}
		if len(warned) != wantWarned {
			t.Errorf("class %q: warned %q", class, warned)
		}
	}
}

// A critical pod can cost another its place only where nobody knows whether there is one;
// that is said before.
func TestNodePodCritical(t *testing.T) {
	for hidden, want := range map[bool]int{false: 0, true: 1} {
		s := newPodServer(t)
		s.withRoom(map[string]any{"cpu": "1", "pods": "110"}, map[string]any{"cpu": "1"})
		said := 0
		var warned []string
		s.answer = func(w http.ResponseWriter, r *http.Request) bool {
			if hidden && r.URL.Path == "/api/v1/pods" {
				refuse(w, http.StatusForbidden)
				return true
			}
			if r.Method == http.MethodPost && path.Base(r.URL.Path) == "pods" {
				said = len(warned)
			}
			return s.podAnswer(w, r)
		}
		_, failed, err := Collect(t.Context(), s.client, Request{Nodes: []string{"n1"}, Access: AccessNode, NodePods: NodePods{
			Options: nodepod.Options{Namespace: "default", PriorityClass: "system-cluster-critical"}, RunID: func() string { return "run1" },
			Warn: func(text string) { warned = append(warned, text) },
		}})
		if err != nil || len(failed) > 0 {
			t.Fatal(err, failed)
		}
		s.gone(t, 1)
		if got := s.requested(); !slices.Equal(got, []string{"0 0"}) {
			t.Errorf("asks for %q", got)
		}
		if said != want || len(warned) != want || (want > 0 && !strings.Contains(warned[0], "needs get nodes, list pods of all namespaces")) {
			t.Errorf("hidden %v: warned %q, %d before", hidden, warned, said)
		}
	}
}

// In a pod that is there the same is read, below its own mount; none is made.
func TestVia(t *testing.T) {
	for _, text := range []string{"ds/monitoring/agent", "ds/agent", "pod/monitoring/agent-x"} {
		via, err := nodepod.ParseVia(text)
		if err != nil {
			t.Fatal(err)
		}
		s := newPodServer(t)
		s.withAgent("monitoring")
		s.denied = []string{"create pods", "delete pods"}
		snap, warned := s.read(t, t.Context(), Request{Pods: web.Pods, NodePods: NodePods{Via: via}})
		s.gone(t, 0)
		target := s.target.Load()
		if target == nil || target.Namespace != "monitoring" || target.Pod != "agent-x" || target.Container != "agent" || !slices.Contains(target.Command, "/host/root") {
			t.Fatalf("%s: ran %+v", text, target)
		}
		if data, err := fs.ReadFile(snap.Node("n1").Files(), "sys/devices/system/cpu/online"); err != nil || string(data) != "0-1\n" || len(warned) > 0 {
			t.Errorf("%s: %q, %v, warned %q", text, data, err, warned)
		}
		if _, err := snap.Node("n1").File("kernel.log"); snapshot.Reason(err) != "Forbidden" || !strings.Contains(err.Error(), "without --via") {
			t.Errorf("kernel log: %v", err)
		}
	}
}

func TestViaFails(t *testing.T) {
	for name, c := range map[string]struct {
		via    string
		change func(*podServer)
		reason string
		detail string
	}{
		"not there": {"ds/monitoring/other", nil, "Unreadable", "no pod of --via=ds/monitoring/other runs on the node"},
		"elsewhere": {"pod/shop/far", nil, "Unreadable", "no pod of --via=pod/shop/far runs on the node"},
		"no mounts": {"pod/shop/web-0", nil, "Unreadable", "pod shop/web-0, which --via=pod/shop/web-0 names, mounts neither"},
		"several":   {"ds/agent", func(s *podServer) { s.withAgent("other") }, "Unreadable", "exists in namespaces monitoring and other: specify one"},
		"denied":    {"ds/agent", func(s *podServer) { s.denied = []string{"create pods/exec"} }, "Forbidden", "needs create pods/exec in namespace monitoring"},
		"no shell":  {"ds/agent", func(s *podServer) { s.exec = failing(errors.New("exit code 127")) }, "Unreadable", "pod monitoring/agent-x: the container has no shell"},
		"hidden": {"ds/monitoring/agent", func(s *podServer) {
			s.answer = func(w http.ResponseWriter, r *http.Request) bool {
				if r.URL.Path == "/api/v1/namespaces/monitoring/pods" {
					refuse(w, http.StatusForbidden)
					return true
				}
				return s.podAnswer(w, r)
			}
		}, "Forbidden", "needs list pods in namespace monitoring"},
	} {
		t.Run(name, func(t *testing.T) {
			via, err := nodepod.ParseVia(c.via)
			if err != nil {
				t.Fatal(err)
			}
			s := newPodServer(t)
			s.withAgent("monitoring")
			if c.change != nil {
				c.change(s)
			}
			snap, _ := s.read(t, t.Context(), Request{Pods: web.Pods, NodePods: NodePods{Via: via}})
			s.gone(t, 0)
			if gap := gapsOf(t, snap)["nodes/n1/root"]; gap.Reason != c.reason || !strings.Contains(gap.Detail, c.detail) {
				t.Errorf("%+v", gap)
			}
		})
	}
}

// A dry run tells what a node's room makes of its pod, and which pods would be read in.
func TestDryRunRoom(t *testing.T) {
	for name, c := range map[string]struct {
		allocatable map[string]any
		via         nodepod.Via
		pods        int
		note        string
	}{
		"room":  {map[string]any{"cpu": "8"}, nodepod.Via{}, 1, "These pods would be created, then deleted within 300 s at most."},
		"tight": {map[string]any{"cpu": "1"}, nodepod.Via{}, 1, "Node n1 has only 100m of 1 cpu left, so the debug pod has no requests and is killed first if the node runs out of memory."},
		"full":  {map[string]any{"pods": "3"}, nodepod.Via{}, 0, "On node n1 no pod would be created: the node has its maximum number of pods (3) and cannot start a debug pod; --via=ds/monitoring/agent reads its files through an existing pod."},
		"via":   {map[string]any{"pods": "3"}, nodepod.Via{DaemonSet: true, Name: "agent"}, 0, "Node n1: in container agent of pod monitoring/agent-x, which has the node's / at /host/root."},
		"none":  {nil, nodepod.Via{Name: "agent"}, 0, "Node n1: no pod can be used: no pod of --via=pod/agent runs on the node."},
	} {
		s := newPodServer(t)
		s.withAgent("monitoring")
		s.withRoom(c.allocatable, map[string]any{"cpu": "900m"})
		for _, server := range []bool{false, true} {
			plan, err := DryRun(t.Context(), s.client, Request{Pods: web.Pods, Access: AccessNode, NodePods: NodePods{
				Options: nodepod.Options{Namespace: "default"}, Via: c.via, RunID: func() string { return "run1" },
			}}, server)
			if err != nil || len(plan.Pods) != c.pods || !slices.Contains(plan.Notes, c.note) {
				t.Errorf("%s, server %v: %d pods, %v\n%s", name, server, len(plan.Pods), err, strings.Join(plan.Notes, "\n"))
			}
		}
		s.gone(t, 0)
	}
}

// Tables read through a pod that is there too, and again in the same.
func TestTopVia(t *testing.T) {
	inTime(t, func(t *testing.T, table *table) {
		table.withAgent("monitoring")
		table.top.want.NodePods.Via = nodepod.Via{DaemonSet: true, Name: "agent"}
		table.top.Close()
		table.top = NewTop(table.client, table.top.want)
		for range 2 {
			if r := table.read(t); len(r.NoPods) > 0 {
				t.Errorf("%v", r.NoPods)
			}
		}
		if _, made := table.there(); made != 0 {
			t.Errorf("made %d pods", made)
		}
	})
}
