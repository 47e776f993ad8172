package memory

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withProcess adds a process of a cgroup to the node's /proc, with 40 kB of page
// tables.
func withProcess(pid int, name, group string, rssKB uint64, adj string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		if group == "app" {
			group = b.Dir("app")
		}
		withMeminfo(b)
		dir := b.Root(fmt.Sprintf("proc/%d/", pid))
		b.Files[dir+"status"] = fmt.Sprintf("Name:\t%s\nPid:\t%d\nVmRSS:\t%d kB\nVmPTE:\t40 kB\nVmSwap:\t0 kB\n", name, pid, rssKB)
		if adj != "" {
			b.Files[dir+"oom_score_adj"] = adj + "\n"
			value, _ := strconv.Atoi(adj)
			pages := uint64(bundletest.SMT2Memory / 4096)
			task := cgroup.OOMTask{RSS: rssKB / 4, PgtablesBytes: 40 << 10, Adj: value}
			b.Files[dir+"oom_score"] = fmt.Sprintln(cgroup.OOMScore(task.Badness(pages), pages))
		}
		b.Files[dir+"cgroup"] = "0::" + group + "\n"
	}
}

// noProcesses takes away the processes that were recorded.
func noProcesses(b *bundletest.Bundle) {
	maps.DeleteFunc(b.Files, func(file, _ string) bool {
		rest, ok := strings.CutPrefix(file, b.Root("proc/"))
		return ok && rest[0] >= '0' && rest[0] <= '9'
	})
}

func withMeminfo(b *bundletest.Bundle) {
	b.Files[b.Root("proc/meminfo")] = fmt.Sprintf("MemTotal:        %d kB\nSwapTotal:       0 kB\n", bundletest.SMT2Memory>>10)
}

const hostDaemon = "/system.slice/daemon.service"

func oomQueueFamily() bundletest.Family {
	first := "node-oom-next@app likely"
	app := func(edits ...func(*bundletest.Bundle)) func(*bundletest.Bundle) {
		return bundletest.InOrder(append([]func(*bundletest.Bundle){noProcesses, withMeminfo}, edits...)...)
	}
	return bundletest.Family{Name: "the queue of the OOM killer", Codes: []report.Code{
		report.NodeOOMNext,
	}, Cases: []bundletest.RuleCase{
		{Name: "the pod's process is the first", On: bundletest.ThrottledPod, Edit: app(withProcess(500, "labtool", "app", 5876, "995"), withProcess(7, "kubelet", hostDaemon, 90000, "-999")),
			Want: []string{first},
			Has:  details{Values: []string{"500 labtool"}, Arithmetic: []string{"1469 + 0 + 40960 / 4096 + 995 × 1521217 / 1000 = 1514874", "1000 − 1000 × 33554432 / 6230904832 = 995"}}},
		{Name: "with pages of 64 KiB", On: bundletest.ThrottledPod, Edit: app(withProcess(500, "labtool", "app", 5888, "995"), func(b *bundletest.Bundle) {
			b.Files[b.Root("proc/meminfo")] = "MemTotal: 6084864 kB\nMemFree: 640000 kB\nMemAvailable: 704000 kB\nBuffers: 64 kB\nCached: 320000 kB\nActive: 1280 kB\nInactive: 1920 kB\nAnonPages: 128 kB\nMapped: 64 kB\nSwapTotal: 0 kB\n"
		}), Want: []string{first}, Has: details{Arithmetic: []string{"6084864 + 0 / 64 = 95076", "92 + 0 + 40960 / 65536 + 995 × 95076 / 1000 = 94617"}}},
		{Name: "another pod's is", On: bundletest.ThrottledPod, Edit: app(bundletest.WithOtherPod("hog", 0, "1"), withProcess(500, "labtool", "app", 5876, "995"), withProcess(501, "eat", bundletest.OtherScope, 4, "1000")), Want: nil},
		{Name: "a daemon without protection is, before a Guaranteed pod", On: bundletest.ExclusivePod, Edit: app(withProcess(500, "labtool", "app", 107020, "-997"), withProcess(7, "daemon", hostDaemon, 300<<10, "0")), Want: nil},
		{Name: "of equals the younger one", On: bundletest.ThrottledPod, Edit: app(bundletest.WithOtherPod("hog", 0, "1"), withProcess(500, "labtool", "app", 100, "995"), withProcess(400, "eat", bundletest.OtherScope, 100, "995")), Want: []string{first}},
		{Name: "never process 1, a kernel thread or one at -1000", On: bundletest.ThrottledPod, Edit: app(withProcess(1, "systemd", "/init.scope", 99999, "1000"), withProcess(8, "protected", hostDaemon, 5<<20, "-1000"),
			withProcess(500, "labtool", "app", 100, "995"), func(b *bundletest.Bundle) {
				b.Files[b.Root("proc/2/status")] = "Name:\tkthreadd\n"
				b.Files[b.Root("proc/2/oom_score_adj")] = "1000\n"
			}), Want: []string{first}},
		{Name: "no value was read", On: bundletest.ThrottledPod, Edit: app(withProcess(500, "labtool", "app", 100, "")), Want: nil},
		{Name: "no total was read", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noProcesses, withProcess(500, "labtool", "app", 100, "995"), func(b *bundletest.Bundle) {
			b.ForgetKnown(b.Root("proc/meminfo"))
			for _, k := range b.Samples() {
				b.ForgetKnown(fmt.Sprintf("nodes/smt2/samples/%d/root/proc", k))
			}
		}), Want: nil},
		{Name: "nothing of /proc was read", On: bundletest.ThrottledPod, Edit: app(), Want: nil},
		{Name: "a name with escape codes", On: bundletest.ThrottledPod, Edit: app(withProcess(500, "a\x1b[2J b", "app", 100, "995")), Want: []string{first},
			Has: details{Parts: []string{`a\x1b[2J`}}},
		{Name: "on the node's report, a daemon is the first", On: bundletest.ExclusivePod, Node: true, Edit: app(withProcess(500, "labtool", "app", 107020, "-997"), withProcess(7, "daemon", hostDaemon, 300<<10, "0")),
			Want: []string{"node-oom-next@ likely"}, Has: details{Subjects: []string{"Node"}, Values: []string{"7", "50.5 0"}}, Wording: bundletest.InSummary},
		{Name: "on the node's report", On: bundletest.ThrottledPod, Node: true, Edit: app(withProcess(500, "labtool", "app", 5876, "995")), Want: []string{first}},
		{Name: "on the node's report, a pod that the API does not show", On: bundletest.ThrottledPod, Node: true, Edit: app(withProcess(500, "eat", bundletest.OtherScope, 5876, "995")), Want: []string{"node-oom-next@ likely"},
			Has: details{Values: []string{"00000000-0000-4000-8000-000000000009"}}},
		{Name: "on the node's report, no process", On: bundletest.ThrottledPod, Node: true, Edit: app(), Want: nil},
	}}
}

func oomScoreFamily() bundletest.Family {
	adj := "oom-score-adj-differs@app proven"
	return bundletest.Family{Name: "oom_score_adj", Codes: []report.Code{report.OOMScoreAdjDiffers}, Cases: []bundletest.RuleCase{
		{Name: "a lower value", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noProcesses, withProcess(500, "labtool", "app", 100, "-500"), withProcess(501, "child", "app", 100, "995")), Want: []string{adj},
			Has: details{Values: []string{"1 2", "500 labtool -500", "995"}}, Wording: bundletest.InSummary},
		{Name: "a higher value", On: bundletest.ThrottledPod, Edit: withProcess(500, "renderer", "app", 100, "1000"), Want: []string{adj}, Has: details{Values: []string{"1000"}},
			Wording: bundletest.InSummary},
		{Name: "another value, which the kernel's own figure contradicts", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withProcess(500, "labtool", "app", 100, "995"), func(b *bundletest.Bundle) {
			b.Files[b.Root("proc/500/oom_score_adj")] = "-995\n"
		}), Want: nil},
		{Name: "another value, the kernel's own figure not read", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withProcess(500, "labtool", "app", 100, "-500"), func(b *bundletest.Bundle) {
			delete(b.Files, b.Root("proc/500/oom_score"))
		}), Want: []string{"oom-score-adj-differs@app likely"}},
		{Name: "the kubelet's value", On: bundletest.ThrottledPod, Edit: withProcess(500, "labtool", "app", 100, "995"), Want: nil},
		{Name: "another value in another container", On: bundletest.ThrottledPod, Edit: withProcess(500, "labtool", bundletest.OtherScope, 100, "-500"), Want: nil},
		{Name: "another value in the sandbox", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			withProcess(500, "pause", b.Dir(bundletest.PodGroup)+"/"+b.ScopeName(strings.Repeat("8", 64)), 100, "-998")(b)
		}, Want: nil},
		{Name: "another value below the container", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { withProcess(500, "job", b.Dir("app")+"/container/job", 100, "-500")(b) }, Want: []string{adj}},
		{Name: "another value after the spec was changed", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withProcess(500, "labtool", "app", 100, "-500"), func(b *bundletest.Bundle) { b.Pod().Generation = 2 }), Want: nil},
		{Name: "another value after a resize that an event tells of", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withProcess(500, "labtool", "app", 100, "-500"), func(b *bundletest.Bundle) {
			b.Pod().Generation = 0
			b.Event("ResizeCompleted", "", "Pod resize completed: {}", bundletest.Captured)
		}), Want: nil},
		{Name: "another value where the capacity is not known", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withProcess(500, "labtool", "app", 100, "-500"), func(b *bundletest.Bundle) { b.Nodes = nil }), Want: nil},
		{Name: "another value of a Guaranteed pod", On: bundletest.ExclusivePod, Edit: withProcess(500, "labtool", "app", 100, "0"), Want: []string{adj},
			Has: details{Values: []string{"oom_score_adj -997", "Guaranteed -997"}}},
	}}
}
