package top

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Whatever file is missing or damaged, no value becomes another: it stays, it is
// unknown, it is said to be a lower bound, or it speaks of another time or level.
func TestTopNeverInvents(t *testing.T) {
	b := bundletest.PodLevelPod(t)
	bundletest.Lighten(b)
	delete(b.Files, "gaps.json")
	read := bundletest.ReadTree{Tree: b.Fsys(), Read: map[string]bool{}}
	whole := topTree(t, read)
	damages := []string{"", "garbage", "18446744073709551616\n", "-1\n", "\x00"}
	tried := 0
	for i, file := range slices.Sorted(maps.Keys(read.Files)) {
		if !read.Read[file] || file == "bundle.json" || file == "cluster/pods.json" {
			continue
		}
		tried++
		data := damages[i%len(damages)]
		damaged := read.With(file, []byte(data))
		if invented := inventions(whole, topTree(t, damaged)); len(invented) > 0 {
			t.Errorf("%s is %q: %s", file, data, strings.Join(invented, "; "))
		}
		if !strings.Contains(file, "/samples/1/") {
			continue
		}
		// Gone from both samples: one would stand in for the other.
		damaged = read.Without(file, strings.Replace(file, "/samples/1/", "/samples/0/", 1))
		if invented := inventions(whole, topTree(t, damaged)); len(invented) > 0 {
			t.Errorf("%s is lost: %s", file, strings.Join(invented, "; "))
		}
	}
	if tried < 50 {
		t.Errorf("only %d files were read", tried)
	}
}

// topTree are the rows of pods, containers and nodes of a tree.
func topTree(t *testing.T, fsys fs.FS) []map[string]any {
	t.Helper()
	s, err := snapshot.FromFS(fsys)
	if err != nil {
		t.Fatal(err)
	}
	var rows []map[string]any
	add := func(top report.Top, err error) {
		if err != nil {
			t.Fatal(err)
		}
		data, err := json.Marshal(top)
		if err != nil {
			t.Fatal(err)
		}
		var doc struct{ Pods, Nodes []map[string]any }
		if err := json.Unmarshal(data, &doc); err != nil {
			t.Fatal(err)
		}
		rows = append(append(rows, doc.Pods...), doc.Nodes...)
	}
	add(Pods(s, Options{SortBy: "name"}))
	add(Pods(s, Options{SortBy: "name", Containers: true}))
	add(Nodes(s, Options{SortBy: "name"}))
	return rows
}

// inventions are values that the whole has otherwise.
func inventions(whole, damaged []map[string]any) []string {
	if len(whole) != len(damaged) {
		return []string{fmt.Sprintf("%d rows, then %d", len(whole), len(damaged))}
	}
	var out []string
	var compare func(path string, a, b any)
	compare = func(path string, a, b any) {
		was, okA := a.(map[string]any)
		is, okB := b.(map[string]any)
		if !okA || !okB {
			if !cmp.Equal(a, b) {
				out = append(out, fmt.Sprintf("%s was %v, is %v", path, a, b))
			}
			return
		}
		for _, key := range []string{"over", "level", "cgroup", "source", "atLeast"} {
			if is[key] != was[key] {
				return // of another time or place, and says so
			}
		}
		for key, v := range is {
			compare(path+"."+key, was[key], v)
		}
	}
	for i := range whole {
		compare(fmt.Sprint(whole[i]["name"], "/", whole[i]["container"]), whole[i], damaged[i])
	}
	return out
}

// Values stand from the largest to the smallest, then the rows that have none of
// the kind, then those of which it is not known; equal ones by name.
func TestTopOrder(t *testing.T) {
	share := func(v float64) *float64 { return &v }
	count := func(v uint64) *uint64 { return &v }
	row := func(name string, edit func(*report.TopPod)) report.TopPod {
		r := report.TopPod{Namespace: "b", Name: name}
		if edit != nil {
			edit(&r)
		}
		return r
	}
	rows := []report.TopPod{
		row("unknown", nil),
		row("none", func(r *report.TopPod) {
			r.CPU.Throttled = &report.TopThrottled{Unlimited: true}
			r.Memory = report.TopMemory{Max: &report.Limit{Unlimited: true}, NonReclaimable: &report.TopNonReclaimable{Max: &report.Limit{Unlimited: true}}}
			r.CPUs = &report.TopCPUSet{Shared: true}
		}),
		row("zero", func(r *report.TopPod) {
			r.CPU = report.TopCPU{Used: share(0), Throttled: &report.TopThrottled{Share: share(0)}, Waiting: &report.TopWaiting{}}
			r.Memory = report.TopMemory{Current: count(0), Share: share(0), NonReclaimable: &report.TopNonReclaimable{Share: share(0)}}
			r.OOMKills, r.Restarts = count(0), count(0)
			r.CPUs = &report.TopCPUSet{Exclusive: "7"}
			r.Requests = &report.TopRequests{}
		}),
		row("most", func(r *report.TopPod) {
			r.CPU = report.TopCPU{Used: share(9), Throttled: &report.TopThrottled{Share: share(1)}, Waiting: &report.TopWaiting{Share: 1}}
			r.Memory = report.TopMemory{Current: count(math.MaxUint64), Share: share(1), NonReclaimable: &report.TopNonReclaimable{Share: share(1)}}
			r.OOMKills, r.Restarts = count(math.MaxUint64), count(9)
			r.CPUs = &report.TopCPUSet{Exclusive: "0-3"}
			r.Requests = &report.TopRequests{CPU: 1, Memory: 1}
		}),
		row("a", nil),
		{Namespace: "a", Name: "z", Container: "y"},
		{Namespace: "a", Name: "z", Container: "x"},
	}
	unknown := []string{"a/z/x", "a/z/y", "b/a/", "b/unknown/"}
	for _, column := range PodColumns() {
		want := append([]string{"b/most/", "b/zero/", "b/none/"}, unknown...)
		switch column {
		case "name":
			want = []string{"a/z/x", "a/z/y", "b/a/", "b/most/", "b/none/", "b/unknown/", "b/zero/"}
		case "wait", "cpu", "memory", "oom", "restarts", "cpu-req", "mem-req": // none is not a thing there
			want = append([]string{"b/most/", "b/zero/"}, "a/z/x", "a/z/y", "b/a/", "b/none/", "b/unknown/")
		}
		got := slices.Clone(rows)
		by, err := sortRows(got, topPodColumns, column, byPodName)
		if err != nil || by != column {
			t.Fatalf("%q: %q, %v", column, by, err)
		}
		var names []string
		for _, r := range got {
			names = append(names, r.Namespace+"/"+r.Name+"/"+r.Container)
		}
		if diff := cmp.Diff(want, names); diff != "" {
			t.Errorf("%s (-want +got):\n%s", column, diff)
		}
	}
	if by, err := sortRows(slices.Clone(rows), topPodColumns, "", byPodName); by != "throttled" || err != nil {
		t.Errorf("default: %q, %v", by, err)
	}
	if _, err := sortRows(rows, topPodColumns, "NAME", byPodName); err == nil {
		t.Error("a column that is none")
	}
}

func TestTopPodsChosen(t *testing.T) {
	s := bundletest.OpenCase(t, "recordings/smt2-k612/bundle")
	names := func(o Options) []string {
		t.Helper()
		top, err := Pods(s, o)
		if err != nil {
			t.Fatal(err)
		}
		var out []string
		for _, r := range top.Pods {
			out = append(out, strings.Trim(r.Name+"/"+r.Container, "/"))
		}
		return out
	}
	all := names(Options{SortBy: "name"})
	if len(all) != 17 || slices.Contains(all, "reject-smt") {
		t.Errorf("all: %q", all)
	}
	if got := names(Options{Names: []string{"reject-smt", "oom", "oom"}, SortBy: "name"}); !slices.Equal(got, []string{"oom", "reject-smt"}) {
		t.Errorf("by name: %q", got)
	}
	if got := names(Options{Names: []string{"sidecar"}, Containers: true, SortBy: "name"}); !slices.Equal(got, []string{"sidecar/app", "sidecar/proxy"}) {
		t.Errorf("containers: %q", got)
	}
	if got := names(Options{Node: "smt2", Namespace: "shop", SortBy: "name"}); !slices.Equal(got, all) {
		t.Errorf("of node and namespace: %q", got)
	}
	if got := names(Options{Namespace: "nosuch"}); len(got) != 0 {
		t.Errorf("of no namespace: %q", got)
	}
	if _, err := Pods(s, Options{Node: "nosuch"}); !isNotFound(err, "nosuch") {
		t.Errorf("no such node: %v", err)
	}
	top, err := Pods(s, Options{Names: []string{"oom", "nosuch"}})
	if !isNotFound(err, "nosuch") || len(top.Pods) != 1 {
		t.Errorf("one of two: %d rows, %v", len(top.Pods), err)
	}
	if _, err := Pods(s, Options{SortBy: "age"}); err == nil {
		t.Error("sorted by a column that is none")
	}
}

func isNotFound(err error, name string) bool {
	var missing *facts.NotFoundError
	return errors.As(err, &missing) && missing.Name == name
}

// One pod and nothing else: a row of names, and gaps.
func TestTopOfOnePod(t *testing.T) {
	b := bundletest.ThrottledPod(t)
	b.Files = map[string]string{"bundle.json": b.Files["bundle.json"]}
	b.Nodes, b.Events = nil, nil
	for _, containers := range []bool{false, true} {
		got := topRow(b, Options{Containers: containers})
		want := report.TopPod{Namespace: "shop", Name: "throttled", Node: "smt2", Phase: "Running", Restarts: new(uint64), Requests: &report.TopRequests{CPU: 10, Memory: 32 << 20}}
		if containers {
			want.Container = "app"
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
	top, err := Pods(b.Open(), Options{})
	if err != nil || len(top.Gaps) == 0 {
		t.Errorf("%d gaps, %v", len(top.Gaps), err)
	}
	if nodes, err := Nodes(b.Open(), Options{}); err != nil || nodes.Nodes == nil || len(nodes.Nodes) > 0 {
		t.Errorf("nodes: %+v, %v", nodes.Nodes, err)
	}
	b.Pods = nil
	if _, err := Pods(b.Open(), Options{}); !errors.Is(err, snapshot.ErrNotCollected) {
		t.Errorf("no pods: %v", err)
	}

	// On no node it is shown by name only.
	b = bundletest.ThrottledPod(t)
	b.Pod().Spec.NodeName = ""
	if top, err := Pods(b.Open(), Options{}); err != nil || len(top.Pods) > 0 {
		t.Errorf("unscheduled: %d rows, %v", len(top.Pods), err)
	}
	if got := topRow(b, Options{Names: []string{"throttled"}}); got.Node != "" || got.CPU.Quota != nil || got.CPUs != nil {
		t.Errorf("unscheduled by name: %+v", got)
	}
}

// openCount counts how often each file is opened.
type openCount struct {
	bundletest.Tree
	opened map[string]int
}

func (t openCount) Open(name string) (fs.File, error) {
	t.opened[name]++
	return t.Tree.Open(name)
}

// What pods share is not read for each of them.
func TestTopReadsOnce(t *testing.T) {
	const pods = 30
	b := bundletest.ThrottledPod(t)
	bundletest.Lighten(b)
	dir := b.Dir(bundletest.PodGroup)
	old := strings.ReplaceAll(cgroup.PodUID(b.Pod()), "-", "_")
	first := b.Clone()
	for i := range pods {
		p := first.Pods[0].DeepCopy()
		uid := fmt.Sprintf("%08x-0000-0000-0000-000000000000", i)
		p.Name, p.UID = fmt.Sprintf("web-%03d", i), types.UID(uid)
		b.Pods = append(b.Pods, *p)
		for file, text := range first.Files {
			if strings.Contains(file, dir+"/") {
				b.Files[strings.ReplaceAll(file, old, strings.ReplaceAll(uid, "-", "_"))] = text
			}
		}
	}
	files := openCount{b.Fsys(), map[string]int{}}
	s, err := snapshot.FromFS(files)
	if err != nil {
		t.Fatal(err)
	}
	top, err := Pods(s, Options{})
	if err != nil || len(top.Pods) != pods+1 {
		t.Fatalf("%d rows, %v", len(top.Pods), err)
	}
	for _, r := range top.Pods {
		if got := throttledText(r.CPU.Throttled); got != "1.000 300/300 sample container app" {
			t.Fatalf("%s: %s", r.Name, got)
		}
	}
	total := 0
	for file, n := range files.opened {
		if total += n; n > 20 && !strings.Contains(file, "-pod") {
			t.Errorf("%s opened %d times", file, n)
		}
	}
	if perPod := total / pods; perPod > 100 {
		t.Errorf("%d files opened for each pod", perPod)
	}
}
