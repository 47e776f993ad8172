package memory

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// holds makes memory.stat and memory.current of a group say what is given, of
// bytes of kernel memory nothing but what is left of current.
func withStat(who string, current, anon, file, shmem int64) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Put(who, "memory.current", strings.TrimSpace(bundletest.DecimalText(current)))
		b.Set(who, "memory.stat", map[string]int64{
			"anon": anon, "file": file, "shmem": shmem, "kernel": current - anon - file, "sock": 0,
			"inactive_file": file - shmem, "active_file": 0, "unevictable": 0, "slab_reclaimable": 0,
		})
	}
}

const mi = 1 << 20

func fillsFamily() bundletest.Family {
	codes := []report.Code{report.MemoryFilledByAnon, report.MemoryFilledByTmpfs, report.MemoryFilledByPageCache, report.MemoryFilledByKernel}
	anon := "memory-filled-by-anon@app proven"
	tmpfs := "memory-filled-by-tmpfs@app proven"
	cache := "memory-filled-by-page-cache@app proven"
	kernel := "memory-filled-by-kernel@app proven"
	// logged takes the statistics of a kernel's report for the last OOM.
	logged := func(block string, values counted) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			text := b.OOMReport(block, b.EndedID("app"))
			for key, value := range values {
				before, rest, ok := strings.Cut(text, "] "+key+" ")
				if !ok {
					b.T.Fatalf("%s has no %s", block, key)
				}
				_, after, _ := strings.Cut(rest, "\n")
				text = before + "] " + key + " " + bundletest.DecimalText(value) + "\n" + after
			}
			b.KernelLog(text)
		}
	}
	return bundletest.Family{Name: "what filled it", Codes: codes, Cases: []bundletest.RuleCase{
		{Name: "anon at the OOM", On: bundletest.OOMPod, Want: []string{anon}, Has: details{Values: []string{"2026-11-30T07:00:04Z"}}},
		{Name: "anon at the OOM, as another kernel's report has it", On: bundletest.OOMPod, Edit: logged("pod-6.12", nil), Want: []string{anon},
			Has: details{Evidence: []string{"anon=66953216"}}},
		{Name: "tmpfs at the OOM", On: bundletest.OOMPod, Edit: logged("tmpfs-6.12", nil), Want: []string{tmpfs}},
		{Name: "tmpfs and anon at the OOM", On: bundletest.OOMPod, Edit: logged("container-6.1", nil), Want: []string{tmpfs}, Has: details{Evidence: []string{"shmem=41943040"}}},
		{Name: "page cache at the OOM", On: bundletest.OOMPod, Edit: logged("pod-6.12", counted{"anon": 4 * mi, "file": 58 * mi}), Want: []string{cache}},
		{Name: "kernel memory at the OOM", On: bundletest.OOMPod, Edit: logged("pod-6.12", counted{"anon": 20 * mi, "kernel": 44 * mi, "slab_unreclaimable": 40 * mi}), Want: []string{kernel},
			Has: details{Values: []string{"slab_unreclaimable 40Mi"}}},
		{Name: "sockets at the OOM", On: bundletest.OOMPod, Edit: logged("pod-6.12", counted{"anon": 20 * mi, "sock": 44 * mi}), Want: []string{kernel},
			Has: details{Values: []string{"sock 44Mi"}}},
		{Name: "a global OOM, whose report has no statistics", On: bundletest.OOMPod, Edit: onlyLog("global-6.12"), Want: nil},

		{Name: "anon now", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withStat("app", 60*mi, 58*mi, 0, 0), withStat(bundletest.PodGroup, 63*mi, 58*mi, 0, 0)), Want: []string{anon},
			Has: details{Evidence: []string{"anon=60817408"}}, Wording: bundletest.InSummary},
		{Name: "anon now, with room left", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withStat("app", 48*mi, 46*mi, 0, 0), withStat(bundletest.PodGroup, 50*mi, 46*mi, 0, 0)), Want: nil},
		{Name: "anon now, no limit", On: bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "besteffort"), Want: nil},
		{Name: "tmpfs left by a container that is gone", On: tmpfsPod, Want: []string{tmpfs},
			Has: details{Values: []string{"sizeLimit 200Mi"}, Evidence: []string{"shmem=61456384"}}},
		{Name: "a fifth of the pod's limit is tmpfs that outlived its writer", On: tmpfsPod, Edit: bundletest.InOrder(withoutLog, withStat(bundletest.PodGroup, 16*mi, 1*mi, 14*mi, 14*mi)), Want: []string{tmpfs}},
		{Name: "less than a fifth", On: tmpfsPod, Edit: bundletest.InOrder(withoutLog, withStat(bundletest.PodGroup, 14*mi, 1*mi, 12*mi, 12*mi)), Want: nil},
		{Name: "tmpfs now", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withStat("app", 60*mi, 20*mi, 38*mi, 38*mi), withStat(bundletest.PodGroup, 63*mi, 20*mi, 38*mi, 38*mi)), Want: []string{tmpfs}},
		{Name: "page cache now", On: bundletest.CachePod, Want: []string{cache}, Has: details{Values: []string{"112.78Mi 123.19Mi"}}},
		{Name: "page cache at 95% of the limit", On: bundletest.CachePod, Edit: bundletest.InOrder(withStat("app", 127*mi, 5*mi, 121*mi, 0), withStat(bundletest.PodGroup, 128*mi, 5*mi, 121*mi, 0)), Want: []string{cache}},
		{Name: "kernel memory now", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withStat("app", 60*mi, 20*mi, 4*mi, 0), withStat(bundletest.PodGroup, 63*mi, 20*mi, 4*mi, 0)), Want: []string{kernel}},
		{Name: "memory.stat breaks off before shmem", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				for k := range 2 {
					text, _, _ := strings.Cut(b.Get(k, who, "memory.stat"), "sock ")
					b.Files[b.File(k, b.Dir(who), "memory.stat")] = text
				}
			}
		}, Loose: true, Not: []string{cache}},
		{Name: "amounts that do not add up to a number", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			for k := range 2 {
				text := b.Get(k, "app", "memory.stat")
				_, rest, _ := strings.Cut(text, "\n")
				b.Files[b.File(k, b.Dir("app"), "memory.stat")] = "anon 18446744073709551615\n" + rest
			}
			withStat(bundletest.PodGroup, 10*mi, 5*mi, 1*mi, 0)(b)
		}, Want: nil},
	}}
}

// health is memory-healthy and what it must not stand beside.
func healthFamily() bundletest.Family {
	well := "memory-healthy@ proven"
	one := func(key string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.MemEvents("app", counted{key: 1}, counted{key: 1})
			b.MemEvents(bundletest.PodGroup, counted{key: 1}, nil)
		}
	}
	return bundletest.Family{Name: "healthy memory", Codes: []report.Code{report.MemoryHealthy}, Cases: []bundletest.RuleCase{
		{Name: "room left", On: bundletest.ThrottledPod, Want: []string{well}, Reason: "LimitAbovePeak", Edits: []string{"limits.memory=32Mi"},
			Has: details{Values: []string{"4.71Mi 4935680 64Mi"}}},
		{Name: "full of page cache", On: bundletest.CachePod, Want: []string{well}},
		{Name: "the limit was met and reclaim coped", On: bundletest.ThrottledPod, Edit: one("max"), Want: []string{well}},
		{Name: "no limit", On: bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "besteffort"), Want: []string{well}},
		{Name: "memory.high made it wait", On: bundletest.ThrottledPod, Edit: one("high"), Want: nil},
		{Name: "memory.high of the pod made it wait", On: bundletest.ThrottledPod, Edit: withPodEvents(counted{"high": 3}, counted{"high": 3}), Want: nil},
		{Name: "an OOM without a kill", On: bundletest.ThrottledPod, Edit: one("oom"), Want: nil},
		{Name: "a kill", On: bundletest.ThrottledPod, Edit: one("oom_kill"), Want: nil},
		{Name: "kills of containers that are gone", On: bundletest.ThrottledPod, Edit: withPodEvents(counted{"oom": 1, "oom_kill": 1}, nil), Want: nil},
		{Name: "a kill that only the log has", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.KernelLog(b.OOMReport("global-6.12", strings.Repeat("0f", 32))) }, Want: nil},
		{Name: "between 80% and 90% of its limit", On: bundletest.ThrottledPod, Edit: withStat("app", 54*mi, 52*mi, 0, 0), Want: []string{"memory-healthy@ likely"}},
		{Name: "at its limit", On: bundletest.ThrottledPod, Edit: withStat("app", 63*mi, 62*mi, 0, 0), Want: nil},
		{Name: "near its limit, of which half is tmpfs", On: bundletest.ThrottledPod, Edit: withStat("app", 63*mi, 31*mi, 31*mi, 31*mi), Want: nil},
		{Name: "just below 80% of its limit", On: bundletest.ThrottledPod, Edit: withStat("app", 51*mi, 50*mi, 0, 0), Want: []string{well}},
		{Name: "after exit code 137", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 137}
		}, Want: nil},
		{Name: "after exit code 1", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 1}
		}, Want: []string{well}},
		{Name: "after OOMKilled, the counters made anew", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: facts.ReasonOOMKilled, ExitCode: 137}
		}, Want: nil},
		{Name: "two containers near the limit of their pod", On: bundletest.PodLevelPod, Edit: bundletest.InOrder(withStat("a", 92*mi, 90*mi, 0, 0), withStat("b", 92*mi, 90*mi, 0, 0), withStat(bundletest.PodGroup, 188*mi, 182*mi, 0, 0)), Want: nil},
		{Name: "tmpfs of a container that is gone fills the pod", On: bundletest.ThrottledPod, Edit: withStat(bundletest.PodGroup, 62*mi, 5*mi, 56*mi, 56*mi), Want: nil},
		{Name: "memory.events without the keys", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				b.Put(who, "memory.events", "low 0\nhigh 0")
				b.Put(who, "memory.events.local", "low 0\nhigh 0")
			}
		}, Want: nil},
		{Name: "memory.current not read", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Drop("app", "memory.current") }, Want: nil},
		{Name: "memory.stat not read, nearly full", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { b.Drop("app", "memory.stat") }, Want: nil},
		{Name: "the pod's memory.events not read", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Drop(bundletest.PodGroup, "memory.events", "memory.events.local") }, Want: []string{well}},
		{Name: "no memory.events at all", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Drop(bundletest.PodGroup, "memory.events", "memory.events.local")
			b.Drop("app", "memory.events", "memory.events.local")
		}, Want: nil},
	}}
}
