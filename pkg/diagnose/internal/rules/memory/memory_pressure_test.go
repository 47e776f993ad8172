package memory

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The recorded sample lasts 30.92 s.
const sampleUsec = 30_920_000

// uses makes a group hold anon, file and shmem, and of kernel memory 1Mi, all
// of its page cache inactive.
func uses(b *bundletest.Bundle, who string, anon, file, shmem int64) {
	b.T.Helper()
	b.Put(who, "memory.current", fmt.Sprint(anon+file+1<<20))
	b.Set(who, "memory.stat", map[string]int64{"anon": anon, "file": file, "shmem": shmem, "kernel": 1 << 20, "sock": 0,
		"inactive_file": file - shmem, "active_file": 0, "unevictable": 0, "slab_reclaimable": 0})
}

// stalls makes memory.pressure say that tasks waited in percent of the sample,
// or where there is no second one of the last 10 s.
func stalls(b *bundletest.Bundle, who string, some, full int64) {
	b.T.Helper()
	for i, k := range b.Samples() {
		text := ""
		for _, l := range []struct {
			kind    string
			percent int64
		}{{"some", some}, {"full", full}} {
			text += fmt.Sprintf("%s avg10=%d.00 avg60=0.00 avg300=0.00 total=%d\n", l.kind, l.percent, 7+int64(i)*l.percent*sampleUsec/100)
		}
		b.PutAt(k, who, "memory.pressure", strings.TrimSuffix(text, "\n"))
	}
}

// counts makes an event of a group, local and in the tree, start at from and
// grow by by.
func counts(b *bundletest.Bundle, who, key string, from, by int64) {
	b.T.Helper()
	for i, k := range b.Samples() {
		for _, file := range []string{"memory.events", "memory.events.local"} {
			b.SetAt(k, who, file, map[string]int64{key: from + int64(i)*by})
		}
	}
}

// refaulted makes pages that were taken back be needed again.
func refaulted(b *bundletest.Bundle, who string, file, anon int64) {
	b.T.Helper()
	for i, k := range b.Samples() {
		b.SetAt(k, who, "memory.stat", map[string]int64{"workingset_refault_file": 100_000 + int64(i)*file, "workingset_refault_anon": int64(i) * anon})
	}
}

// throttledHigh is container app at its memory.high of 96Mi: request 64Mi, limit
// 128Mi, factor 0.5. What it holds is its heap.
func throttledHigh(b *bundletest.Bundle) {
	b.SetKubeletConfig(map[string]any{"memoryThrottlingFactor": 0.5})
	b.Put("app", "memory.high", "100663296")
	uses(b, "app", 95<<20, 0, 0)
	uses(b, bundletest.PodGroup, 97<<20, 0, 0)
	counts(b, "app", "high", 5000, 4321)
	stalls(b, "app", 90, 80)
}

// thrashes is container app whose limit is full of cache that it needs.
func thrashes(b *bundletest.Bundle) {
	uses(b, "app", 20<<20, 106<<20, 0)
	uses(b, bundletest.PodGroup, 22<<20, 104<<20, 0)
	counts(b, "app", "max", 700, 1234)
	refaulted(b, "app", 50_000, 0)
	stalls(b, "app", 30, 12)
}

func memoryPressureFamily() bundletest.Family {
	high := "memory-high-throttled@app proven"
	near := "memory-near-limit@app proven"
	thrash := "memory-reclaim-thrash@app proven"
	well := "memory-healthy@ proven"
	after := func(first func(*bundletest.Bundle), then func(*bundletest.Bundle)) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			first(b)
			then(b)
		}
	}
	heap := func(anon int64) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Processes("app", bundletest.Process{Name: "server", AnonMiB: int(anon >> 20)})
			uses(b, "app", anon, 0, 0)
			uses(b, bundletest.PodGroup, anon, 0, 0)
		}
	}
	return bundletest.Family{Name: "memory pressure", Codes: []report.Code{report.MemoryHighThrottled, report.MemoryHighHistoryOnly, report.MemoryNearLimit, report.MemoryReclaimThrash, report.MemoryHealthy}, Cases: []bundletest.RuleCase{
		{Name: "at memory.high with nothing to take", On: bundletest.CachePod, Edit: throttledHigh, Want: []string{high},
			Edits: []string{"limits.memory=256Mi", "requests.memory=128Mi"},
			Has:   details{Values: []string{"memory.high 96Mi 100663296", "9321", "4321"}, Arithmetic: []string{"67108864 + 134217728 − 67108864 × 0.5 = 100663296", "67108864 + 100663296 − 67108864 / 0.5 = 134217728"}, Evidence: []string{"memoryThrottlingFactor=0.5"}}},
		{Name: "at memory.high, one reading", On: bundletest.CachePod, Edit: after(throttledHigh, (*bundletest.Bundle).OneReading), Want: []string{high},
			Edits: []string{"limits.memory=256Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"90% 10s"}}},
		{Name: "at memory.high, one reading, no PSI", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) {
			b.OneReading()
			b.Drop("app", "memory.pressure")
		}), Want: []string{"memory-high-throttled@app likely"}},
		{Name: "at memory.high, the cgroup's other figures not read", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) {
			b.OneReading()
			b.Drop("app", "memory.pressure", "memory.stat")
		}), Want: []string{"memory-high-throttled@app possible"}},
		{Name: "at memory.high without memory.events.local", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) { b.Drop("app", "memory.events.local") }), Want: []string{high}},
		{Name: "page cache above memory.high", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) {
			uses(b, "app", 5<<20, 90<<20, 0)
			stalls(b, "app", 0, 0)
		}), Want: nil},
		{Name: "page cache above memory.high, no PSI", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) {
			uses(b, "app", 5<<20, 90<<20, 0)
			b.Drop("app", "memory.pressure")
		}), Want: nil},
		{Name: "memory.high met in the past", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) {
			uses(b, "app", 20<<20, 0, 0)
			counts(b, "app", "high", 5000, 0)
		}), Want: []string{"memory-high-history-only@app proven"}, Has: details{Values: []string{"96Mi 100663296 5000", "21Mi"}}},
		{Name: "memory.high never met", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) {
			uses(b, "app", 20<<20, 0, 0)
			uses(b, bundletest.PodGroup, 22<<20, 0, 0)
			counts(b, "app", "high", 0, 0)
			stalls(b, "app", 0, 0)
		}), Want: []string{well}},
		{Name: "waiting for memory, but not at memory.high", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) {
			uses(b, "app", 20<<20, 0, 0)
			counts(b, "app", "high", 0, 0)
		}), Want: []string{well}},
		{Name: "swap left to take the heap", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) {
			b.SetSwap("app", "67108864", 0, 2<<30)
			b.Drop("app", "memory.pressure")
		}), Want: nil},
		{Name: "memory.high of a kubelet that is no more", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			// 67108864 + 67108864 × 0.9, down to a page; 1.37 writes none.
			throttledHigh(b)
			b.SetKubeletConfig(map[string]any{"memoryThrottlingFactor": nil})
			b.Put("app", "memory.high", "127504384")
			uses(b, "app", 121<<20, 0, 0)
			uses(b, bundletest.PodGroup, 122<<20, 0, 0)
		}, Want: []string{high}, Edits: []string{"Pod shop/cache-2 create"}, Has: details{Values: []string{"0.9 1.36"}}},
		{Name: "memory.high that no kubelet wrote", On: bundletest.CachePod, Edit: after(throttledHigh, func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"memoryThrottlingFactor": 0.7}) }),
			Want: []string{high}, Has: details{Values: []string{"MemoryHigh"}}},
		{Name: "memory.high of the pod", On: bundletest.PodLevelPod, Edit: func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "memory.high", "100663296")
			uses(b, bundletest.PodGroup, 95<<20, 0, 0)
			counts(b, bundletest.PodGroup, "high", 5, 10)
			stalls(b, bundletest.PodGroup, 50, 50)
		}, Want: []string{"memory-high-throttled@ proven"}},

		{Name: "heap near the limit", On: bundletest.CachePod, Edit: heap(120 << 20), Want: []string{near}, Edits: []string{"limits.memory=192Mi"},
			Has: details{Arithmetic: []string{"125829120 + 0 + 1048576 − 0 + 0 = 126877696"}}},
		{Name: "heap near the limit, one reading", On: bundletest.CachePod, Edit: after(heap(120<<20), (*bundletest.Bundle).OneReading), Want: []string{near}},
		{Name: "heap below nine tenths", On: bundletest.CachePod, Edit: heap(113 << 20), Want: []string{"memory-healthy@ likely"}},
		{Name: "heap below eight tenths", On: bundletest.CachePod, Edit: heap(100 << 20), Want: []string{well}},
		{Name: "tmpfs near the limit", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			uses(b, "app", 20<<20, 98<<20, 98<<20)
			uses(b, bundletest.PodGroup, 22<<20, 98<<20, 98<<20)
		}, Want: []string{near}},
		{Name: "many OOMs and no kill", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { counts(b, "app", "oom", 500, 0) }, Want: []string{"memory-near-limit@app likely"}},
		{Name: "a few OOMs and no kill", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { counts(b, "app", "oom", 3, 0) }, Want: nil},
		{Name: "many OOMs that killed", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			counts(b, "app", "oom", 500, 0)
			counts(b, "app", "oom_kill", 500, 0)
		}, Want: nil},
		{Name: "page cache near the limit", On: bundletest.CachePod, Want: []string{well}, Has: details{Values: []string{"10.43Mi"}, Evidence: []string{"inactive_file=118231040"}},
			Wording: bundletest.InEvidence},
		{Name: "heap near the limit, which was met with an OOM", On: bundletest.CachePod, Edit: after(heap(120<<20), func(b *bundletest.Bundle) {
			counts(b, "app", "oom", 1, 0)
			counts(b, "app", "oom_kill", 1, 0)
			counts(b, bundletest.PodGroup, "oom", 1, 0)
			counts(b, bundletest.PodGroup, "oom_kill", 1, 0)
		}), Want: nil},
		{Name: "heap near the limit, with swap to go to", On: bundletest.CachePod, Edit: after(heap(120<<20), func(b *bundletest.Bundle) { b.SetSwap("app", "67108864", 0, 2<<30) }), Want: nil},
		{Name: "heap near the limit, its swap full", On: bundletest.CachePod, Edit: after(heap(120<<20), func(b *bundletest.Bundle) { b.SetSwap("app", "67108864", 67108864, 1<<30) }), Want: []string{near}},
		{Name: "heap near the limit, the node's swap full", On: bundletest.CachePod, Edit: after(heap(120<<20), func(b *bundletest.Bundle) { b.SetSwap("app", "67108864", 0, 0) }), Want: []string{near}},
		{Name: "memory.stat not read", On: bundletest.CachePod, Edit: after(heap(120<<20), func(b *bundletest.Bundle) {
			b.Drop("app", "memory.stat")
			b.Drop(bundletest.PodGroup, "memory.stat")
		}), Want: nil},
		{Name: "a memory.stat of few keys", On: bundletest.CachePod, Edit: after(heap(120<<20), func(b *bundletest.Bundle) {
			b.Put("app", "memory.stat", "anon 125829120\nfile 40960\nshmem 0\nkernel 4000000")
			b.Drop(bundletest.PodGroup, "memory.stat")
		}), Want: []string{near}, Edits: []string{"limits.memory=192Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"120Mi"}}},
		{Name: "two containers near the limit of their pod", On: bundletest.PodLevelPod, Edit: func(b *bundletest.Bundle) {
			uses(b, "a", 90<<20, 0, 0)
			uses(b, "b", 90<<20, 0, 0)
			uses(b, bundletest.PodGroup, 182<<20, 0, 0)
		}, Want: []string{"memory-near-limit@ proven"}},
		{Name: "tmpfs of a container that is gone fills the pod", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			uses(b, "app", 5<<20, 0, 0)
			uses(b, bundletest.PodGroup, 6<<20, 118<<20, 118<<20)
		}, Want: []string{near}, Reason: "SharedMemory", CauseConfidence: report.Likely, Edits: []string{"limits.memory=192Mi", "requests.memory=128Mi"},
			Has: details{Values: []string{"125Mi"}}},
		{Name: "the pod's usage not read", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { b.Drop(bundletest.PodGroup, "memory.current", "memory.stat") }, Want: []string{"memory-healthy@ likely"}},
		{Name: "one container's cgroup not read", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) { b.Status("proxy").ContainerID = "containerd://" + strings.Repeat("0", 64) }, Want: []string{"memory-healthy@ likely"}},
		{Name: "the cost of refaults not read", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) {
			b.OneReading()
			b.Drop("app", "memory.pressure")
		}), Want: []string{"memory-healthy@ likely"}},
		{Name: "no limit", On: bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "besteffort"), Want: []string{well}},
		{Name: "a Java machine whose heap is too large", On: bundletest.CachePod, Edit: after(heap(120<<20), func(b *bundletest.Bundle) {
			b.Container("app").Env = []corev1.EnvVar{{Name: "JAVA_TOOL_OPTIONS", Value: "-Dpassword=hunter2 -Xmx100m"}}
			b.Processes("app", bundletest.Process{Name: "java", Command: "java", AnonMiB: 120})
		}), Want: []string{near}, Reason: reasonHeapExceedsLimit, CauseConfidence: report.Proven, Edits: []string{"limits.memory=176Mi"},
			HasNot: details{Parts: []string{"hunter2"}}},

		{Name: "a limit too small for its cache", On: bundletest.CachePod, Edit: thrashes, Want: []string{thrash}, Edits: []string{"limits.memory=512Mi"}, Reason: "FilesInUse",
			CauseConfidence: report.Proven, Has: details{Values: []string{"50000 4096"}}},
		{Name: "counted at the pod's group alone", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) {
			counts(b, "app", "max", 0, 0)
			counts(b, bundletest.PodGroup, "max", 700, 1234)
			refaulted(b, bundletest.PodGroup, 50_000, 0)
			stalls(b, bundletest.PodGroup, 30, 12)
		}), Want: []string{thrash}},
		{Name: "cache that is read once", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) { refaulted(b, "app", 0, 0) }), Want: []string{well}},
		{Name: "refaults that cost no time", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) { stalls(b, "app", 0, 0) }), Want: []string{well}},
		{Name: "refaults, but not for its limit", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) { counts(b, "app", "max", 700, 0) }), Want: []string{well}},
		{Name: "an OOM in the sample", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) { counts(b, "app", "oom", 0, 1) }), Want: nil},
		{Name: "a limit too small for its cache, no PSI", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) { b.Drop("app", "memory.pressure") }), Want: []string{"memory-reclaim-thrash@app likely"}},
		{Name: "a few refaults, no PSI", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) {
			b.Drop("app", "memory.pressure")
			refaulted(b, "app", 50, 0)
		}), Want: []string{well}},
		{Name: "a limit too small for its cache, one reading", On: bundletest.CachePod, Edit: after(thrashes, (*bundletest.Bundle).OneReading), Want: []string{"memory-reclaim-thrash@app likely"},
			Reason: "FilesInUse", CauseConfidence: report.Likely, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"10s"}}},
		{Name: "heap that travels to swap and back", On: bundletest.CachePod, Edit: after(thrashes, func(b *bundletest.Bundle) {
			uses(b, "app", 120<<20, 6<<20, 0)
			uses(b, bundletest.PodGroup, 122<<20, 4<<20, 0)
			b.SetSwap("app", "67108864", 50<<20, 1<<30)
			refaulted(b, "app", 10, 40_000)
		}), Want: []string{thrash}, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Evidence: []string{"workingset_refault_anon"}},
			Wording: bundletest.InSummary},
	}}
}
