package top

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// topRow is the only row of a table of the bundle's pod.
func topRow(b *bundletest.Bundle, o Options) report.TopPod {
	b.T.Helper()
	top, err := Pods(b.Open(), o)
	if err != nil {
		b.T.Fatal(err)
	}
	if len(top.Pods) != 1 {
		b.T.Fatalf("%d rows", len(top.Pods))
	}
	return top.Pods[0]
}

func throttledText(t *report.TopThrottled) string {
	switch {
	case t == nil:
		return "?"
	case t.Unlimited:
		return "unlimited"
	}
	counts := "?"
	if t.Periods != nil && t.Throttled != nil {
		counts = fmt.Sprintf("%d/%d", *t.Throttled, *t.Periods)
	}
	text := fmt.Sprintf("%.3f %s %s %s", *t.Share, counts, t.Over, t.Level)
	if t.Container != "" {
		text += " " + t.Container
	}
	if t.AtLeast {
		text = ">=" + text
	}
	return text
}

func waitingText(w *report.TopWaiting) string {
	if w == nil {
		return "?"
	}
	return fmt.Sprintf("%.3f %s", w.Share, w.Over)
}

func valueText[T any](v *T) string {
	if v == nil {
		return "?"
	}
	return fmt.Sprint(*v)
}

func TestTopCPU(t *testing.T) {
	for _, tc := range []struct {
		name      string
		on        func(testing.TB) *bundletest.Bundle
		edit      func(*bundletest.Bundle)
		container string // a row of it, else of the pod
		throttled string
		waiting   string
		used      bool
	}{
		{name: "as recorded", on: bundletest.ThrottledPod, throttled: "1.000 300/300 sample container app", waiting: "0.753 sample", used: true},
		{name: "container as recorded", on: bundletest.ThrottledPod, container: "app", throttled: "1.000 300/300 sample container app", waiting: "0.730 sample", used: true},
		{name: "one reading", on: bundletest.ThrottledPod, edit: (*bundletest.Bundle).OneReading, throttled: "0.997 37075/37174 lifetime container app", waiting: "0.749 avg10"},
		{name: "counters went down", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.CPU("app", bundletest.Counts(900, 900, 9000, 900), bundletest.Counts(-800, -800, -8000, -800))
			b.CPU(bundletest.PodGroup, bundletest.Counts(900, 900, 9000, 900), bundletest.Counts(-800, -800, -8000, -800))
		}, throttled: "?", waiting: "0.753 sample"},
		{name: "the pod's own counters not read", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.Drop(bundletest.PodGroup, "cpu.stat", "cpu.max")
			delete(b.Files, "gaps.json")
		}, throttled: ">=1.000 300/300 sample container app", waiting: "0.753 sample"},
		{name: "the container's counters not read", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) { b.Drop("app", "cpu.stat") },
			throttled: ">=1.000 305/305 sample container app", waiting: "0.753 sample", used: true},
		{name: "no counters at all", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.Drop("app", "cpu.stat")
			b.Drop(bundletest.PodGroup, "cpu.stat")
		}, throttled: "?", waiting: "0.753 sample"},
		{name: "too few periods", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.CPU("app", bundletest.CPUCounts{}, bundletest.Counts(3, 1, 9, 9))
			b.CPU(bundletest.PodGroup, bundletest.CPUCounts{}, bundletest.Counts(3, 1, 9, 9))
		}, throttled: "?", waiting: "0.753 sample", used: true},
		{name: "idle below a quota", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.CPU("app", bundletest.CPUCounts{}, bundletest.CPUCounts{})
			b.CPU(bundletest.PodGroup, bundletest.CPUCounts{}, bundletest.CPUCounts{})
		}, throttled: "0.000 0/0 sample container app", waiting: "0.753 sample", used: true},
		{name: "no quota", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "max 100000")
			b.Put(bundletest.PodGroup, "cpu.max", "max 100000")
		}, throttled: "unlimited", waiting: "0.753 sample", used: true},
		{name: "no quota of its own, the pod's not read", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "max 100000")
			b.Drop(bundletest.PodGroup, "cpu.stat", "cpu.max")
		}, throttled: "?", waiting: "0.753 sample"},
		{name: "no pressure", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) { b.Drop(bundletest.PodGroup, "cpu.pressure") }, throttled: "1.000 300/300 sample container app", waiting: "?", used: true},
		{name: "pressure went down", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.PutAt(1, bundletest.PodGroup, "cpu.pressure", "some avg10=12.50 avg60=0.00 avg300=0.00 total=1")
		}, throttled: "1.000 300/300 sample container app", waiting: "0.125 avg10", used: true},
		{name: "a limit that moved", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.PutAt(0, "app", "cpu.max", "9000 100000")
			b.PutAt(0, bundletest.PodGroup, "cpu.max", "9000 100000")
		}, throttled: "?", waiting: "0.753 sample", used: true},
		{name: "cgroup v1", on: bundletest.ThrottledPod, edit: func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.Files["nodes/smt2/samples/1/root/sys/fs/cgroup/cpu,cpuacct/cpu.shares"] = "1024\n"
		}, throttled: "?", waiting: "?"},
		{name: "the pod's quota", on: bundletest.PodLevelPod, container: "a", throttled: "1.000 322/322 sample container a", waiting: "0.604 sample", used: true},
		{name: "the pod's quota alone", on: bundletest.PodLevelPod, container: "a", edit: func(b *bundletest.Bundle) { b.Put("a", "cpu.max", "max 100000") },
			throttled: "0.965 303/314 sample pod", waiting: "0.604 sample", used: true},
		{name: "the pod's quota does not hold back who wants nothing", on: bundletest.PodLevelPod, container: "b", throttled: "0.000 0/2 sample container b", waiting: "0.000 sample", used: true},
		{name: "only the pod's quota, and it wants nothing", on: bundletest.PodLevelPod, container: "b", edit: func(b *bundletest.Bundle) { b.Put("b", "cpu.max", "max 100000") },
			throttled: "0.000 ? sample pod", waiting: "0.000 sample", used: true},
		{name: "no container runs", on: bundletest.OOMPod, throttled: "0.000 0/0 sample pod", waiting: "0.000 sample", used: true},
		{name: "its container", on: bundletest.OOMPod, container: "app", throttled: "?", waiting: "?"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := tc.on(t)
			if tc.edit != nil {
				tc.edit(b)
			}
			var row report.TopPod
			if tc.container == "" {
				row = topRow(b, Options{})
			} else {
				top, err := Pods(b.Open(), Options{Containers: true})
				if err != nil {
					t.Fatal(err)
				}
				i := slices.IndexFunc(top.Pods, func(r report.TopPod) bool { return r.Container == tc.container })
				if i < 0 {
					t.Fatalf("no row of %s", tc.container)
				}
				row = top.Pods[i]
			}
			if got := throttledText(row.CPU.Throttled); got != tc.throttled {
				t.Errorf("throttled %s, want %s", got, tc.throttled)
			}
			if got := waitingText(row.CPU.Waiting); got != tc.waiting {
				t.Errorf("waiting %s, want %s", got, tc.waiting)
			}
			if got := row.CPU.Used != nil; got != tc.used {
				t.Errorf("used %s", valueText(row.CPU.Used))
			}
			if two := len(b.Samples()) > 1; (row.SampleSeconds != nil) != two {
				t.Errorf("sampleSeconds %s of %d samples", valueText(row.SampleSeconds), len(b.Samples()))
			}
		})
	}
}

func TestTopMemory(t *testing.T) {
	const unlimitedStat = "anon 1000\nfile 500\n"
	held := func(n *report.TopNonReclaimable) string {
		switch {
		case n == nil:
			return "?"
		case n.Share == nil:
			return "no limit, " + valueText(n.Bytes)
		}
		text := fmt.Sprintf("%.3f %s %s", *n.Share, n.Level, n.Container)
		if n.AtLeast {
			text = ">=" + text
		}
		return strings.TrimSpace(text)
	}
	for _, tc := range []struct {
		name       string
		on         func(testing.TB) *bundletest.Bundle
		edit       func(*bundletest.Bundle)
		container  bool // a row of the first container, else of the pod
		share, max string
		held       string
	}{
		{name: "as recorded", on: bundletest.CachePod, share: "0.999", max: "134217728", held: "0.087 container app"},
		{name: "container as recorded", on: bundletest.CachePod, container: true, share: "0.962", max: "134217728", held: "0.087 pod"},
		{name: "no limit", on: bundletest.CachePod, edit: func(b *bundletest.Bundle) {
			b.Put("app", "memory.max", "max")
			b.Put(bundletest.PodGroup, "memory.max", "max")
			b.Put(bundletest.PodGroup, "memory.stat", unlimitedStat)
		}, share: "?", max: "unlimited", held: "no limit, 1000"},
		{name: "a container's limit in a pod without", on: bundletest.CachePod, edit: func(b *bundletest.Bundle) { b.Put(bundletest.PodGroup, "memory.max", "max") }, share: "?", max: "unlimited", held: "0.051 container app"},
		{name: "limits not read", on: bundletest.CachePod, edit: func(b *bundletest.Bundle) {
			b.Drop("app", "memory.max")
			b.Drop(bundletest.PodGroup, "memory.max")
		}, share: "?", max: "?", held: "?"},
		{name: "the container's limit not read", on: bundletest.CachePod, edit: func(b *bundletest.Bundle) { b.Drop("app", "memory.max") }, share: "0.999", max: "134217728", held: ">=0.087 container app"},
		{name: "nothing read of the use", on: bundletest.CachePod, edit: func(b *bundletest.Bundle) {
			b.Drop(bundletest.PodGroup, "memory.stat", "memory.current")
			b.Drop("app", "memory.stat")
		}, share: "?", max: "134217728", held: "?"},
		{name: "keys missing", on: bundletest.CachePod, edit: func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "memory.stat", "anon 67108864")
			b.Put("app", "memory.stat", "anon 1")
		}, share: "0.999", max: "134217728", held: ">=0.500 container app"},
		{name: "a limit of nothing", on: bundletest.CachePod, edit: func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "memory.max", "0")
			b.Put("app", "memory.max", "0")
		}, share: "?", max: "0", held: "?"},
		{name: "more than any machine has", on: bundletest.CachePod, edit: func(b *bundletest.Bundle) {
			for _, who := range []string{bundletest.PodGroup, "app"} {
				b.Put(who, "memory.max", "1")
				b.Put(who, "memory.current", "18446744073709551615")
				b.Put(who, "memory.stat", "anon 18446744073709551615\nshmem 18446744073709551615")
			}
		}, share: "?", max: "1", held: ">=18446744073709551616.000 container app"},
		{name: "the pod's limit", on: bundletest.PodLimitPod, share: "0.684", max: "167772160", held: "0.684 pod"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := tc.on(t)
			if tc.edit != nil {
				tc.edit(b)
			}
			m := topRow(b, Options{Containers: tc.container}).Memory
			share, limit := "?", "?"
			if m.Share != nil {
				share = fmt.Sprintf("%.3f", *m.Share)
			}
			if m.Max != nil {
				text, err := json.Marshal(m.Max)
				if err != nil {
					t.Fatal(err)
				}
				limit = strings.Trim(string(text), `"`)
			}
			if share != tc.share || limit != tc.max {
				t.Errorf("%s of %s, want %s of %s", share, limit, tc.share, tc.max)
			}
			if got := held(m.NonReclaimable); got != tc.held {
				t.Errorf("not reclaimable %s, want %s", got, tc.held)
			}
		})
	}
}

func TestTopKillsAndCPUs(t *testing.T) {
	set := func(s *report.TopCPUSet) string {
		if s == nil {
			return "?"
		}
		return fmt.Sprintf("%q %t", s.Exclusive, s.Shared)
	}
	for _, tc := range []struct {
		name        string
		on          func(testing.TB) *bundletest.Bundle
		edit        func(*bundletest.Bundle)
		kills, cpus string
	}{
		{name: "killed and gone", on: bundletest.OOMPod, kills: "16", cpus: `"" true`},
		// 44 of 110 are counted twice: the first victim of each group kill.
		{name: "group kills", on: bundletest.OOMGroupPod, kills: "66", cpus: `"" true`},
		{name: "a kernel that does not count group kills", on: bundletest.OOMGroupPod, edit: func(b *bundletest.Bundle) { b.Put(bundletest.PodGroup, "memory.events", "oom 4\noom_kill 12") }, kills: "12", cpus: `"" true`},
		{name: "only the status shows a kill", on: bundletest.OOMPod, edit: func(b *bundletest.Bundle) { b.Drop(bundletest.PodGroup, "memory.events") }, kills: "1", cpus: `"" true`},
		{name: "exclusive", on: bundletest.ExclusivePod, kills: "0", cpus: `"2-3" false`},
		{name: "checkpoint corrupt", on: bundletest.ExclusivePod, edit: func(b *bundletest.Bundle) { bundletest.SpoilChecksum(b, "cpu_manager_state") }, kills: "0", cpus: "?"},
		{name: "checkpoint not read", on: bundletest.ExclusivePod, edit: func(b *bundletest.Bundle) { delete(b.Files, b.Root("var/lib/kubelet/cpu_manager_state")) }, kills: "0", cpus: "?"},
		{name: "policy none", on: bundletest.ExclusivePod, edit: func(b *bundletest.Bundle) {
			delete(b.Files, b.Root("var/lib/kubelet/cpu_manager_state"))
			b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"})
		}, kills: "0", cpus: `"" true`},
		{name: "one owns, one shares", on: bundletest.ExclusivePod, edit: func(b *bundletest.Bundle) {
			k := *b.Container("app").DeepCopy()
			k.Name = "side"
			b.Pod().Spec.Containers = append(b.Pod().Spec.Containers, k)
		}, kills: "0", cpus: `"2-3" true`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := tc.on(t)
			if tc.edit != nil {
				tc.edit(b)
			}
			row := topRow(b, Options{})
			if got := valueText(row.OOMKills); got != tc.kills {
				t.Errorf("kills %s, want %s", got, tc.kills)
			}
			if got := set(row.CPUs); got != tc.cpus {
				t.Errorf("CPUs %s, want %s", got, tc.cpus)
			}
		})
	}
}

func TestTopShowsRestartsAndClosestContainer(t *testing.T) {
	b := bundletest.SidecarPod(t)
	b.Status("app").RestartCount, b.Status("proxy").RestartCount = 1, 2
	b.Put("proxy", "memory.max", "1000000")
	b.Put("proxy", "memory.current", "990000")
	r := topRow(b, Options{})
	if want := (report.TopClosest{Container: "proxy", Share: 0.99}); valueText(r.Restarts) != "3" || r.Memory.Closest == nil || *r.Memory.Closest != want {
		t.Errorf("%s restarts, closest %+v", valueText(r.Restarts), r.Memory.Closest)
	}
}
