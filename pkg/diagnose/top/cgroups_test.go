package top

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// wholeNode opens a recording without the files whose paths contain one of the parts.
func wholeNode(t *testing.T, without ...string) *snapshot.Snapshot {
	t.Helper()
	files, err := bundletest.ArchiveFiles("recordings/smt2-k612/bundle")
	if err != nil {
		t.Fatal(err)
	}
	b := bundletest.ThrottledPod(t)
	b.Pods, _ = bundletest.ItemsOf[corev1.Pod](files["cluster/pods.json"])
	b.Files = maps.Clone(files)
	maps.DeleteFunc(b.Files, func(name, _ string) bool {
		return strings.HasPrefix(name, "cluster/") || slices.ContainsFunc(without, func(part string) bool { return strings.Contains(name, part) })
	})
	return b.Open()
}

func cgroupsOf(t *testing.T, s *snapshot.Snapshot, pod ...string) report.Top {
	t.Helper()
	top, err := Cgroups(s, Options{Node: "smt2", Names: pod})
	if err != nil {
		t.Fatal(err)
	}
	return top
}

// settingsOf returns the known cells of a row that a file sets, in the kernel's form.
func settingsOf(row report.TopCgroup) map[string]string {
	text := func(limit report.Limit) string {
		if limit.Unlimited {
			return "max"
		}
		return strconv.FormatUint(limit.Value, 10)
	}
	cells := map[string]string{}
	if row.Weight != nil {
		cells["cpu.weight"] = strconv.FormatUint(*row.Weight, 10)
	}
	if row.CPU.Quota != nil {
		cells["cpu.max"] = text(*row.CPU.Quota) + " " + strconv.FormatUint(*row.CPU.Period, 10)
	}
	if row.Memory.Max != nil {
		cells["memory.max"] = text(*row.Memory.Max)
	}
	return cells
}

func TestCgroupsEqualTheFilesAndAddUp(t *testing.T) {
	s := wholeNode(t)
	rows := cgroupsOf(t, s).Cgroups
	if len(rows) < 30 {
		t.Fatalf("%d rows", len(rows))
	}
	for i, row := range rows {
		for _, name := range limitFiles {
			data, _ := fs.ReadFile(s.Node("smt2").Files(), path.Join("sys/fs/cgroup", row.Path, name))
			if shown := settingsOf(row)[name]; row.Depth > 0 && shown != strings.TrimSpace(string(data)) {
				t.Errorf("%s of %s is shown as %q, and is %q", name, row.Name, shown, data)
			}
		}
		var sum uint64
		for _, below := range rows[i+1:] {
			if below.Depth <= row.Depth {
				break
			}
			if below.Depth == row.Depth+1 {
				sum += *below.Memory.Current
			}
		}
		if sum > 0 && *row.Memory.Current >= sum+notableBytes {
			t.Errorf("%s uses %d, and its rows have %d", row.Name, *row.Memory.Current, sum)
		}
	}
}

// Without the node's files, each limit is marked, and is the one that the real kubelet wrote.
func TestCgroupsFromTheSpec(t *testing.T) {
	read := map[string]report.TopCgroup{}
	for _, row := range cgroupsOf(t, wholeNode(t)).Cgroups {
		read[row.Pod+"/"+row.Name] = row
	}
	compared := 0
	for _, row := range cgroupsOf(t, wholeNode(t, "/root/", "gaps.json")).Cgroups[1:] {
		actual := read[row.Pod+"/"+row.Name]
		for name, text := range settingsOf(row) {
			if want, wasRead := settingsOf(actual)[name]; wasRead && (text != want || !slices.Contains(row.Expected, name)) {
				t.Errorf("%s of %s %s is %q, marked %v; the file has %q", name, row.Pod, row.Name, text, row.Expected, want)
			}
			compared++
		}
		if actual.OOMScoreAdj != nil && !ptr.Equal(row.OOMScoreAdj, actual.OOMScoreAdj) {
			t.Errorf("oom_score_adj of %s is not %d", row.Name, *actual.OOMScoreAdj)
		}
	}
	if compared < 60 {
		t.Errorf("only %d cells", compared)
	}
}

func TestCgroupsOrderOfEviction(t *testing.T) {
	b := bundletest.ThrottledPod(t)
	b.Forget("nodes/smt2/stats-summary.json")
	for name, priority := range map[string]int32{"waiting-a": 0, "waiting-b": 0, "critical": 2_000_000_000} {
		pod := corev1.Pod{Spec: corev1.PodSpec{NodeName: "smt2", Priority: &priority, Containers: []corev1.Container{{Name: "app"}}},
			Namespace: "shop",
			Name:      name,
			UID:       types.UID(name)}
		b.Pods = append(b.Pods, pod)
	}
	b.Files["gaps.json"] = "[]"
	got := map[string]report.EvictionRank{}
	for _, row := range cgroupsOf(t, b.Open()).Cgroups {
		if row.Eviction != nil {
			got[row.Pod] = *row.Eviction
		}
	}
	want := map[string]report.EvictionRank{"waiting-a": {Rank: 1, Tied: true}, "waiting-b": {Rank: 1, Tied: true}, "throttled": {Rank: 3}, "critical": {Never: true}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestCgroupsSortByEveryColumn(t *testing.T) {
	// Each value is lower for a row that comes earlier.
	values := map[string]func(report.TopCgroup) float64{
		"memory":    func(row report.TopCgroup) float64 { return -float64(*row.MemoryUsed()) },
		"cpu":       func(row report.TopCgroup) float64 { return -*row.CPU.Used },
		"weight":    func(row report.TopCgroup) float64 { return -float64(*row.Weight) },
		"throttled": func(row report.TopCgroup) float64 { return -ptr.Deref(throttledShare(&branch{TopCgroup: row}), -1) },
		"oom-adj":   func(row report.TopCgroup) float64 { return -float64(ptr.Deref(row.OOMScoreAdj, -1000)) },
		"evict":     func(row report.TopCgroup) float64 { return float64(row.Eviction.Rank) },
	}
	s := wholeNode(t)
	for _, column := range CgroupColumns() {
		top, err := Cgroups(s, Options{Node: "smt2", SortBy: column})
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		var got []float64
		for _, row := range top.Cgroups {
			if row.Level != "pod" || !strings.Contains(row.Path, "burstable") {
				continue
			}
			names = append(names, row.Name)
			if column != "name" {
				got = append(got, values[column](row))
			}
		}
		if len(names) < 5 || !slices.IsSorted(got) || slices.IsSorted(names) != (column == "name") {
			t.Errorf("by %s: %v have %v", column, names, got)
		}
	}
}

// A missing or damaged file empties its own cell, and no other.
func TestCgroupsGapInItsCell(t *testing.T) {
	whole := cgroupsOf(t, bundletest.ThrottledPod(t).Open(), "throttled")
	for _, target := range []string{"app", bundletest.PodGroup, bundletest.QosGroup, bundletest.KubepodsGroup} {
		for _, name := range limitFiles {
			for _, damage := range []string{"missing", "-1\x1b[2J\n"} {
				b := bundletest.ThrottledPod(t)
				b.Put(target, name, damage)
				if damage == "missing" {
					b.Drop(target, name)
				}
				damaged := cgroupsOf(t, b.Open(), "throttled")
				for i, row := range damaged.Cgroups {
					want := settingsOf(whole.Cgroups[i])
					if row.Path == b.Dir(target) {
						delete(want, name)
					}
					if !maps.Equal(settingsOf(row), want) || !slices.Equal(row.Without, whole.Cgroups[i].Without) {
						t.Errorf("%s of %s is %q: %s has %v, want %v", name, target, damage, row.Name, settingsOf(row), want)
					}
				}
				if slices.ContainsFunc(damaged.Tree.Pod.Files, func(file report.CgroupFile) bool { return file.Differs }) {
					t.Errorf("%s of %s is %q, which counts as a difference", name, target, damage)
				}
			}
		}
	}
}

func TestCgroupFileDiffersWithoutItsNeighbors(t *testing.T) {
	changed := map[string]string{"cpu.weight": "77", "cpu.max": "7000 100000", "memory.max": "4096", "memory.high": "4096", "memory.low": "4096",
		"memory.min": "4096", "memory.swap.max": "max", "memory.oom.group": "0"}
	for name, text := range changed {
		b := bundletest.ThrottledPod(t)
		maps.DeleteFunc(b.Files, func(file, _ string) bool { return strings.Contains(file, b.Dir(bundletest.PodGroup)) })
		b.Put("app", name, text+"\n")
		got := map[string]string{}
		for _, file := range cgroupsOf(t, b.Open(), "throttled").Tree.Pod.Files {
			if file.Differs && !file.Wide {
				got[file.File] = file.Actual
			}
		}
		if !maps.Equal(got, map[string]string{name: text}) {
			t.Errorf("only %s was read, and these differ: %v", name, got)
		}
	}
}

func TestNoCgroupFileOfARealNodeDiffers(t *testing.T) {
	s := wholeNode(t)
	for _, row := range cgroupsOf(t, s).Cgroups {
		if row.Level != "pod" {
			continue
		}
		for _, file := range cgroupsOf(t, s, row.Pod).Tree.Pod.Files {
			if file.Differs || (file.Container == "" && file.Unread) {
				t.Errorf("%s: %+v", row.Name, file)
			}
		}
	}
}
