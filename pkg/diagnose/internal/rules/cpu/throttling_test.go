package cpu

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// young are the counters of a container without a past worth speaking of.
var young = bundletest.CPUCounts{Periods: 1000, UsageUsec: 1_000_000}

// both gives the container app and the pod's group, which repeats its limit,
// the same counters.
func both(from, by bundletest.CPUCounts) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.CPU("app", from, by)
		b.CPU(bundletest.PodGroup, from, by)
	}
}

// busy is a sample of 300 periods, each cut short, with a quota of 5 ms.
var busy = bundletest.Counts(300, 300, 28_500_000, 1_500_000)

// throttledFrom makes a group above the container throttle in every period of
// the sample, while the container's own quota does nothing.
func throttledAt(group, cpuMax string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		both(young, bundletest.Counts(300, 0, 0, 600_000))(b)
		b.Put(group, "cpu.max", cpuMax)
		b.CPU(group, bundletest.CPUCounts{}, bundletest.Counts(300, 300, 28_500_000, 1_500_000))
		b.SetLocalThrottling("app", 20_000_000)
	}
}

// idleWithAverage is a container that waited for 10% of its 3 minutes, and for so many percent of the last one.
func idleWithAverage(avg60 string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		both(bundletest.Counts(220, 190, 18_000_000, 1_000_000), bundletest.CPUCounts{})(b)
		b.Put("app", "cpu.pressure", "some avg10=0.00 avg60="+avg60+" avg300=4.00 total=18000000")
		b.Status("app").State.Running.StartedAt.Time = facts.NewNode(b.Open(), b.Node, time.Time{}).Last.Time.Add(-3 * time.Minute)
	}
}

// withStartingExec is a busy sample in which the program ran for the given time, and runc for the rest.
func withStartingExec(program time.Duration) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		both(young, busy)(b)
		b.Processes("app",
			bundletest.Process{Name: "proxy", AnonMiB: 1, Threads: [][2]time.Duration{{program, 0}}},
			bundletest.Process{Name: "runc:[2:INIT]", AnonMiB: 4, Threads: [][2]time.Duration{{1500*time.Millisecond - program, 28 * time.Second}}})
	}
}

func throttlingFamily() bundletest.Family {
	quota := "cpu-quota-throttled@app proven"
	burst := "cpu-quota-burst-throttled@app proven"
	parent := "cpu-parent-throttled@app proven"
	history := "cpu-throttle-history-only@app proven"
	idleNow := "cpu-throttle-history-only@app likely"
	quiet := "cpu-not-throttled@app proven"
	recurring := "cpu-quota-throttled@app likely"
	old := bundletest.Counts(20_000, 19_000, 1_800_000_000, 95_000_000)
	idle := bundletest.CPUCounts{}
	return bundletest.Family{Name: "throttling", Codes: []report.Code{
		report.CPUQuotaOnExclusiveCPUs, report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled, report.CPUParentThrottled,
		report.CPUNotThrottled, report.CPUThrottleHistoryOnly, report.CPULimitBelowNodeCPUs,
	}, Cases: []bundletest.RuleCase{
		{Name: "a busy thread on 50m", On: bundletest.ThrottledPod, Want: []string{quota}, Reason: check.ReasonSustainedThrottling, CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"}},
		{Name: "2 in 5 periods cut short, half of the quota used", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 120, 8_400_000, 750_000)),
			Want: []string{burst}, Reason: check.ReasonOccasionalThrottling, CauseConfidence: report.Proven},
		{Name: "94.9% of the quota used", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 120, 8_400_000, 1_423_500)), Want: []string{burst}},
		{Name: "95% of the quota used", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 120, 8_400_000, 1_425_000)), Want: []string{quota}},
		{Name: "half of the quota used, yet every period cut short", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 300, 8_400_000, 750_000)), Want: []string{quota}},
		{Name: "less than 1% of the periods", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 2, 100_000, 750_000)), Want: []string{quiet}},
		{Name: "1% of the periods", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 3, 100_000, 750_000)), Want: []string{burst}},
		{Name: "stalls of several CPUs in one period", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 300, 80_000_000, 1_500_000)),
			Want: []string{quota}, Reason: check.ReasonSustainedThrottling, Edits: []string{"limits.cpu=3"}},

		{Name: "50 periods, and idle for 26 of 31 seconds", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(50, 50, 4_750_000, 250_000)), Want: []string{burst},
			Reason: "SustainedThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=4"}, Has: details{Values: []string{"8m 50m"}}},
		{Name: "49 periods", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(49, 49, 4_655_000, 245_000)), Want: []string{"cpu-quota-burst-throttled@app likely"}},
		{Name: "9 periods of a young container", On: bundletest.ThrottledPod, Edit: both(bundletest.CPUCounts{}, bundletest.Counts(9, 9, 855_000, 45_000)), Want: nil},
		{Name: "9 periods of an old container", On: bundletest.ThrottledPod, Edit: both(old, bundletest.Counts(9, 9, 855_000, 45_000)), Want: []string{recurring}},
		{Name: "a container that was idle in the sample", On: bundletest.ThrottledPod, Edit: both(young, bundletest.CPUCounts{}), Want: []string{quiet}},
		{Name: "throttled before, and no wait for minutes", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(both(old, idle), func(b *bundletest.Bundle) { b.SetCPUPressure("app", 0) }),
			Want: []string{idleNow}, NoEdits: true},
		{Name: "a sample between two bursts", On: bundletest.ThrottledPod, Edit: both(old, idle), Want: []string{recurring}, Reason: check.ReasonSustainedThrottling, Edits: []string{"limits.cpu=1"}},
		{Name: "idle after throttling that a start explains", On: bundletest.ThrottledPod, Edit: both(bundletest.Counts(6000, 5900, 560_000_000, 29_500_000), idle), Want: []string{idleNow}},
		{Name: "a young container between two bursts", On: bundletest.ThrottledPod, Edit: idleWithAverage("9.00"), Want: []string{"cpu-quota-burst-throttled@app likely"}, Edits: []string{"limits.cpu=1"}},
		{Name: "a young container after a throttled start", On: bundletest.ThrottledPod, Edit: idleWithAverage("2.00"), Want: []string{idleNow}},
		{Name: "idle after the limit was raised in place", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(both(old, idle), func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "100000 100000")
			b.Put(bundletest.PodGroup, "cpu.max", "100000 100000")
		}), Want: []string{idleNow}},
		{Name: "throttled before, busy below the limit now", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(both(old, bundletest.Counts(300, 0, 0, 600_000)), func(b *bundletest.Bundle) { b.SetCPUPressure("app", 0) }), Want: []string{history}},
		{Name: "under 1% of its life", On: bundletest.ThrottledPod, Edit: both(bundletest.Counts(20_000, 190, 18_000_000, 50_000_000), bundletest.Counts(300, 0, 0, 600_000)), Want: []string{quiet}},
		{Name: "only the pod's meter of the one limit moves", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.CPU("app", young, bundletest.Counts(300, 0, 0, 1_500_000))
			b.CPU(bundletest.PodGroup, young, busy)
			b.SetLocalThrottling("app", 28_000_000)
		}, Want: []string{quota}, Reason: check.ReasonSustainedThrottling, Edits: []string{"limits.cpu=1"}},

		{Name: "the start of an exec uses the quota", On: bundletest.ThrottledPod, Edit: withStartingExec(time.Millisecond), Want: nil},
		{Name: "the program uses the quota, and an exec waits for it", On: bundletest.ThrottledPod, Edit: withStartingExec(time.Second), Want: []string{quota}},
		{Name: "the start of an exec probe uses the quota", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withStartingExec(time.Millisecond), func(b *bundletest.Bundle) {
			b.Pod().Spec.Containers[0].ReadinessProbe = &corev1.Probe{Exec: &corev1.ExecAction{Command: []string{"true"}}}
		}), Want: []string{quota}},
		{Name: "a preStop hook does not explain the start of an exec", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withStartingExec(time.Millisecond), func(b *bundletest.Bundle) {
			b.Pod().Spec.Containers[0].Lifecycle = &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Exec: &corev1.ExecAction{Command: []string{"true"}}}}
		}), Want: nil},

		{Name: "one reading", On: bundletest.ThrottledPod, Edit: (*bundletest.Bundle).OneReading, Want: []string{"cpu-quota-throttled@app likely"}, Reason: check.ReasonSustainedThrottling, CauseConfidence: report.Likely},
		{Name: "one reading of a quiet life", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			both(young, bundletest.CPUCounts{})(b)
			b.OneReading()
		}, Want: []string{"cpu-not-throttled@app likely"}},
		{Name: "samples out of order", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			a := "nodes/smt2/samples/0/at.json"
			z := "nodes/smt2/samples/1/at.json"
			b.Files[a], b.Files[z] = b.Files[z], b.Files[a]
		}, Want: []string{"cpu-quota-throttled@app likely"}},
		{Name: "counters went down", On: bundletest.ThrottledPod, Edit: both(old, bundletest.Counts(-19_000, -18_500, -1_790_000_000, -94_000_000)), Want: nil},
		{Name: "the container's counters went down", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			b.CPU("app", bundletest.Counts(20_000, 19_000, 1_800_000_000, 95_000_000), bundletest.Counts(-19_000, -18_500, -1_790_000_000, -94_000_000))
		}, Want: []string{"cpu-throttle-history-only@proxy likely"}},
		{Name: "nr_periods wraps below zero", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			both(bundletest.Counts(2_147_483_500, 2_147_483_500, 1_800_000_000, 95_000_000), bundletest.CPUCounts{})(b)
			for _, who := range []string{"app", bundletest.PodGroup} {
				b.SetAt(1, who, "cpu.stat", bundletest.Counts(2_147_483_500+300-1<<32, 2_147_483_500+300-1<<32, 1_828_500_000, 96_500_000).Keys())
			}
		}, Want: []string{quota}, Reason: "SustainedThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"}, Has: details{Values: []string{"300 300", "100%"}}},
		{Name: "one reading of a wrapped nr_periods", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				b.SetAt(1, who, "cpu.stat", bundletest.Counts(-7, -20, 1_828_500_000, 96_500_000).Keys())
			}
			b.OneReading()
		}, Want: nil},
		{Name: "cpu.max changed between the samples", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.PutAt(0, "app", "cpu.max", "10000 100000")
			b.PutAt(0, bundletest.PodGroup, "cpu.max", "10000 100000")
		}, Want: nil},
		{Name: "the period changed between the samples", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.PutAt(0, "app", "cpu.max", "5000 50000")
			b.PutAt(0, bundletest.PodGroup, "cpu.max", "5000 50000")
		}, Want: nil},
		{Name: "the cgroup was made between the samples", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for file := range b.Files {
				if strings.Contains(file, "samples/0/") && strings.Contains(file, b.Dir(bundletest.PodGroup)+"/") {
					delete(b.Files, file)
				}
			}
		}, Want: []string{"cpu-quota-throttled@app likely"}},
		{Name: "cpu.stat breaks off before nr_periods", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				for k := range 2 {
					text, _, _ := strings.Cut(b.Get(k, who, "cpu.stat"), "nr_periods")
					b.Files[b.File(k, b.Dir(who), "cpu.stat")] = text
				}
			}
		}, Loose: true, Not: []string{quiet}},

		{Name: "a pod-level limit above a container without one", On: bundletest.PodLevelPod, Edit: func(b *bundletest.Bundle) {
			b.Put("a", "cpu.max", "max 100000")
			b.Put("b", "cpu.max", "max 100000")
			for _, name := range []string{"a", "b"} {
				b.CPU(name, bundletest.CPUCounts{}, bundletest.Counts(0, 0, 0, 1))
			}
			b.SetLocalThrottling("a", 25_000_000)
		}, Want: []string{"cpu-parent-throttled@a proven", "cpu-not-throttled@b proven"}, Edits: []string{"limits.cpu=1", "requests.cpu=1"}, Wording: bundletest.InSummary},
		{Name: "a pod-level limit, which the cgroup of a container without one has too", On: bundletest.PodLevelPod, Want: []string{"cpu-quota-throttled@a proven"},
			Edits: []string{"spec.resources.limits.cpu=2"}},
		{Name: "a sidecar pod whose sum is spent by the app", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			b.CPU("app", young, bundletest.Counts(300, 0, 0, 8_000_000))
			b.CPU(bundletest.PodGroup, young, bundletest.Counts(300, 280, 20_000_000, 12_000_000))
			b.SetLocalThrottling("app", 20_000_000)
			b.SetLocalThrottling("proxy", 0)
		}, Want: []string{parent}, Edits: []string{"limits.cpu=1", "requests.cpu=1"},
			Has: details{Values: []string{"280 300 93.3%", "0"}, Evidence: []string{"usage_usec=3020893"}}, Wording: bundletest.InEvidence},
		{Name: "the sidecar waits too", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			b.CPU("app", young, bundletest.Counts(300, 0, 0, 8_000_000))
			b.CPU("proxy", young, bundletest.Counts(300, 0, 0, 2_900_000))
			b.CPU(bundletest.PodGroup, young, bundletest.Counts(300, 280, 20_000_000, 12_000_000))
			b.SetLocalThrottling("app", 20_000_000)
			b.SetLocalThrottling("proxy", 10_000_000)
		}, Want: []string{parent, "cpu-parent-throttled@proxy proven"}},
		{Name: "the pod throttles, both containers idle", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			b.CPU("app", young, bundletest.CPUCounts{})
			b.CPU("proxy", young, bundletest.CPUCounts{})
			b.CPU(bundletest.PodGroup, young, bundletest.Counts(300, 280, 20_000_000, 12_000_000))
			b.SetLocalThrottling("app", 0)
			b.SetLocalThrottling("proxy", 0)
		}, Want: []string{quiet, "cpu-not-throttled@proxy proven"}},
		{Name: "the container's own quota throttles it, the pod's too", On: bundletest.TwoAppPod, Want: []string{"cpu-quota-throttled@a proven"}},
		{Name: "no cpu.stat.local, waiting by PSI", On: bundletest.TwoAppPod, Edit: func(b *bundletest.Bundle) {
			b.CPU("a", young, bundletest.Counts(300, 0, 0, 3_000_000))
			b.CPU("b", young, bundletest.CPUCounts{})
			b.CPU(bundletest.PodGroup, young, bundletest.Counts(300, 290, 20_000_000, 3_000_000))
			b.SetCPUPressure("a", 10_000_000)
			b.SetCPUPressure("b", 0)
		}, Want: []string{"cpu-parent-throttled@a likely", "cpu-not-throttled@b proven"}},
		{Name: "no cpu.stat.local, no PSI", On: bundletest.TwoAppPod, Edit: func(b *bundletest.Bundle) {
			b.CPU("a", young, bundletest.Counts(300, 0, 0, 3_000_000))
			b.CPU("b", young, bundletest.CPUCounts{})
			b.CPU(bundletest.PodGroup, young, bundletest.Counts(300, 290, 20_000_000, 3_000_000))
			b.Drop("a", "cpu.pressure")
			b.Drop("b", "cpu.pressure")
		}, Want: []string{"cpu-parent-throttled@a likely", "cpu-not-throttled@b proven"}},
		{Name: "a quota on kubepods", On: bundletest.ThrottledPod, Edit: throttledAt(bundletest.KubepodsGroup, "100000 100000"), Want: []string{parent},
			Has: details{Values: []string{"/kubepods.slice"}, Commands: []string{"systemctl show -p CPUQuotaPerSecUSec -p DropInPaths kubepods.slice"}}},
		{Name: "a quota on the QoS slice", On: bundletest.ThrottledPod, Edit: throttledAt(bundletest.QosGroup, "100000 100000"), Want: []string{parent},
			Has: details{Commands: []string{"kubepods-burstable.slice"}}},
		{Name: "a quota on kubepods that happens to be the container's", On: bundletest.ThrottledPod, Edit: throttledAt(bundletest.KubepodsGroup, "5000 100000"), Want: []string{parent}},
		{Name: "a quota on kubepods, the container idle", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			throttledAt(bundletest.KubepodsGroup, "100000 100000")(b)
			both(young, bundletest.CPUCounts{})(b)
			b.SetLocalThrottling("app", 0)
		}, Want: []string{quiet}},
		{Name: "a quota on kubepods that nobody reaches", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			throttledAt(bundletest.KubepodsGroup, "700000 100000")(b)
			b.CPU(bundletest.KubepodsGroup, bundletest.CPUCounts{}, bundletest.Counts(300, 0, 0, 1_500_000))
			b.SetLocalThrottling("app", 0)
		}, Want: []string{quiet}},

		{Name: "a quota on exclusive CPUs", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "200000 100000")
			b.CPU("app", young, bundletest.Counts(300, 12, 40_000, 59_000_000))
		}, Want: []string{"cpu-quota-on-exclusive-cpus@app proven"}, Edits: []string{"Pod shop/excl-a-2 create"}, Has: details{Values: []string{"12 300 4%"}}},
		{Name: "exclusive CPUs without a quota", On: bundletest.ExclusivePod, Want: []string{quiet}},
		{Name: "a quota on shared CPUs of a Guaranteed pod", On: bundletest.FractionPod, Want: []string{quota}},
		{Name: "a quota where the checkpoint is corrupt", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "200000 100000")
			b.CPU("app", young, bundletest.Counts(300, 12, 40_000, 59_000_000))
			bundletest.SpoilChecksum(b, "cpu_manager_state")
		}, Loose: true, Not: []string{"cpu-quota-on-exclusive-cpus@app proven"}},

		{Name: "no counters, a limit below the machine", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Drop("app", "cpu.stat")
			b.Drop(bundletest.PodGroup, "cpu.stat")
		}, Want: []string{"cpu-limit-below-node-cpus@app possible"}, Has: details{Values: []string{"98.75"}, Arithmetic: []string{"5000 / 4 = 1.25"}}},
		{Name: "no counters, a limit of the whole cpuset", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "400000 100000")
			b.Drop("app", "cpu.stat")
			b.Drop(bundletest.PodGroup, "cpu.stat")
		}, Want: nil},
		{Name: "counters of the pod's meter only", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Drop("app", "cpu.stat") }, Want: []string{quota}},
		{Name: "only the container's own files, throttled", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.KeepOnlyCgroupOf("app") }, Want: []string{quota}},
		{Name: "only the container's own files, without a limit", On: bundletest.PodLevelPod, Edit: func(b *bundletest.Bundle) {
			b.Put("a", "cpu.max", "max 100000")
			b.CPU("a", bundletest.CPUCounts{}, bundletest.Counts(0, 0, 0, 1))
			b.KeepOnlyCgroupOf("a")
		}, Loose: true, Not: []string{"cpu-not-throttled@a proven"}},

		{Name: "cgroup v2 without the files of its root", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for k := range 2 {
				for _, name := range []string{"cgroup.controllers", "cgroup.procs", "cgroup.stat", "cgroup.subtree_control"} {
					delete(b.Files, b.File(k, "/", name))
				}
			}
		}, Want: []string{quota}},
		{Name: "no cgroup at all", On: bundletest.ThrottledPod, Edit: (*bundletest.Bundle).ForgetTree, Want: nil},
	}}
}

// Samples whose time cannot be, or whose counters fell, give no rate, and
// nothing is proven of the present by the last of them alone.
func TestImpossibleSamples(t *testing.T) {
	for name, edit := range map[string]func(*bundletest.Bundle){
		"a millisecond apart": func(b *bundletest.Bundle) {
			b.Files["nodes/smt2/samples/1/at.json"] = `{"time":"2026-11-30T07:05:09.666047Z","uptimeSeconds":4083.030}`
		},
		"a second apart by both clocks": func(b *bundletest.Bundle) {
			b.Files["nodes/smt2/samples/1/at.json"] = `{"time":"2026-11-30T07:04:39.698310Z","uptimeSeconds":4084.029}`
		},
		"counters that fell to 0": func(b *bundletest.Bundle) {
			for file := range b.Files {
				if strings.Contains(file, "/samples/1/") && strings.HasSuffix(file, "/cpu.stat") {
					b.Files[file] = "usage_usec 0\nuser_usec 0\nsystem_usec 0\nnr_periods 0\nnr_throttled 0\nthrottled_usec 0\n"
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := bundletest.ThrottledPod(t)
			edit(b)
			for _, f := range findings(b, false) {
				e, _ := report.Lookup(f.Code)
				if e.Group == report.GroupCPU && (f.Confidence == report.Proven || f.Code == report.CPUNotThrottled) {
					t.Errorf("%s %s: %s", f.Code, f.Confidence, f.Summary)
				}
			}
		})
	}
}

// TestManyContainers: a report states facts once, however many containers share
// a reason.
func TestManyContainers(t *testing.T) {
	b := bundletest.ThrottledPod(t)
	first := b.Pod().Spec.Containers[0]
	for i := range 200 {
		container := *first.DeepCopy()
		container.Name = fmt.Sprintf("c%d", i)
		b.Pod().Spec.Containers = append(b.Pod().Spec.Containers, container)
	}
	data, err := json.Marshal(findings(b, false))
	if err != nil {
		t.Fatal(err)
	}
	if perContainer := len(data) / 201; perContainer > 4000 {
		t.Errorf("%d bytes for each container", perContainer)
	}
}
