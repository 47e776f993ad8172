package cli

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
)

func TestTopGolden(t *testing.T) {
	for _, dir := range []string{"recordings/smt2-k612", "recordings/numa4-k61"} {
		from := cases.Path(t, dir+"/bundle")
		golden := filepath.Join("testdata/golden", filepath.Base(dir)+"-bundle")
		compareGolden(t, filepath.Join(golden, "top-pods.txt"), "top", "pods", "-o", "wide", "--from", from)
		compareGolden(t, filepath.Join(golden, "top-containers.txt"), "top", "pods", "--containers", "-o", "wide", "--from", from)
		compareGolden(t, filepath.Join(golden, "top-nodes.txt"), "top", "nodes", "-o", "wide", "--from", from)
		compareGolden(t, filepath.Join(golden, "top-pods.json"), "top", "pods", "throttled", "oom", "debug", "-o", "json", "--from", from)
		compareGolden(t, filepath.Join(golden, "top-nodes.json"), "top", "nodes", "-o", "json", "--from", from)
	}
}

func TestTopCapacityGolden(t *testing.T) {
	for _, view := range []string{"nodepools", "namespaces", "statefulsets"} {
		for _, format := range []string{formatText, formatWide} {
			compareGolden(t, filepath.Join("testdata/golden/capacity", view+"-"+format+".txt"), "top", view, "-o", format, "--from", "demo/fleet")
		}
	}
}

// topOf is the JSON document of a table.
func topOf(t *testing.T, args ...string) report.Top {
	t.Helper()
	var out, errOut bytes.Buffer
	args = append(append([]string{"top"}, args...), "-o", "json")
	if code := Main(t.Context(), args, genericiooptions.IOStreams{Out: &out, ErrOut: &errOut}); code != ExitReport || errOut.Len() > 0 {
		t.Fatalf("exit %d: %s", code, errOut.String())
	}
	var top report.Top
	if err := json.Unmarshal(out.Bytes(), &top); err != nil {
		t.Fatal(err)
	}
	return top
}

// Of a recorded node the first row by each column is known.
func TestTopFirstRows(t *testing.T) {
	s, err := demo.Open(demo.Default)
	if err != nil {
		t.Fatal(err)
	}
	first := map[string]string{
		"throttled": "frac", "wait": "throttled", "cpu": "frac", "memory": "cache", "memory%": "cache", "nonreclaimable": "oom-tmpfs",
		"oom": "oom-group", "cpus": "excl-a", "restarts": "oom-pod", "name": "besteffort", "cpu-req": "excl-a", "mem-req": "excl-b",
	}
	for _, column := range top.PodColumns() {
		top, err := top.Pods(s, top.Options{SortBy: column})
		if err != nil || top.SortBy != column || len(top.Pods) == 0 {
			t.Fatalf("by %s: by %s, %d rows, %v", column, top.SortBy, len(top.Pods), err)
		}
		if top.Pods[0].Name != first[column] {
			t.Errorf("by %s: first %s, want %q", column, top.Pods[0].Name, first[column])
		}
	}
	for _, column := range top.NodeColumns() {
		if top, err := top.Nodes(s, top.Options{SortBy: column}); err != nil || top.SortBy != column || len(top.Nodes) != 1 {
			t.Errorf("nodes by %s: %+v, %v", column, top, err)
		}
	}
}

// What is called OOM-KILLS in the table are processes, and the answer says so where a kill took several.
func TestKillsOfBothScreens(t *testing.T) {
	for pod, want := range map[string]string{"oom": "memory limit 16 times", "oom-init": "memory limit 16 times", "oom-group": "16 times, killing 66 processes"} {
		row := topOf(t, "pods", pod, "--from", "demo").Pods[0]
		if out, _ := run(t, ExitReport, "explain", "pod", pod, "--from", "demo"); row.OOMKills == nil || !strings.Contains(want, strconv.FormatUint(*row.OOMKills, 10)) || !strings.Contains(out, want) {
			t.Errorf("%s: %d in the table\n%s", pod, row.OOMKills, out)
		}
	}
}

// Where no row has its kills the reader is told how to see them, once.
func TestTopTellsHowToSeeKills(t *testing.T) {
	config := liveCluster(t, map[string]string{
		"/api/v1/namespaces/shop/pods":            `{"kind":"PodList","metadata":{},"items":[{"metadata":{"name":"web-0","namespace":"shop","uid":"u1"},"spec":{"nodeName":"n1","containers":[{"name":"app"}]},"status":{"phase":"Running"}}]}`,
		"/api/v1/nodes/n1/proxy/metrics/cadvisor": `container_memory_usage_bytes{container="",id="/kubepods/podu1",namespace="shop",pod="web-0"} 1048576 1790000000000` + "\n",
	})
	const hint = "note: kubelets do not report OOM-KILLS: use --access=node to read them from the cgroups\n"
	for _, args := range [][]string{{"pods"}, {"nodes", "n1"}, {"pods", "-w", "--count=2", "--interval=1s"}} {
		args = append(append([]string{"top"}, args...), "--kubeconfig", config)
		if _, errOut := run(t, ExitReport, args...); strings.Count(errOut, hint) != 1 {
			t.Errorf("%v: %s", args, errOut)
		}
		if _, errOut := run(t, ExitReport, append(args, "-o", "json")...); strings.Contains(errOut, "note:") {
			t.Errorf("%v: %s", args, errOut)
		}
	}
}

// Nothing that the tables need may have been cut from the embedded recordings.
func TestTopOfDemos(t *testing.T) {
	for _, r := range demo.List() {
		top := topOf(t, "nodes", "--from", "demo/"+r.Name)
		n := top.Nodes[0]
		if n.CPU.Used == nil || n.Pressure.CPU == nil || n.Pressure.Memory == nil || n.Pressure.IO == nil || n.Memory.Available == nil ||
			n.OOMKills == nil || n.Pods == nil || n.Exclusive == nil || n.Shared == nil {
			t.Errorf("%s: not all is known: %+v", r.Name, n)
		}
		pods := topOf(t, "pods", "--from", "demo/"+r.Name)
		for _, p := range pods.Pods {
			if p.CPU.Used == nil || p.CPU.Throttled == nil || p.CPU.Waiting == nil || p.Memory.Current == nil || p.Memory.NonReclaimable == nil || p.OOMKills == nil || p.CPUs == nil {
				t.Errorf("%s %s: not all is known: %+v", r.Name, p.Name, p)
			}
		}
		for _, gap := range append(top.Gaps, pods.Gaps...) {
			if strings.HasPrefix(gap.Reason, "TooLarge") {
				t.Errorf("%s: wanted %s", r.Name, gap.Wanted)
			}
		}
	}
}
