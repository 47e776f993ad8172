package cpu

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func cpuFloorFamily() bundletest.Family {
	below := "cpu-limit-below-floor@app proven"
	limit := func(cpu, cpuMax string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceCPU] = resource.MustParse(cpu)
			for _, who := range []string{"app", bundletest.PodGroup} {
				b.Put(who, "cpu.max", cpuMax)
			}
		}
	}
	return bundletest.Family{Name: "the floor of limits", Codes: []report.Code{report.CPULimitBelowFloor}, Cases: []bundletest.RuleCase{
		{Name: "50m", On: bundletest.ThrottledPod, Want: nil},
		{Name: "10m", On: bundletest.ThrottledPod, Edit: limit("10m", "1000 100000"), Want: nil},
		{Name: "9m", On: bundletest.ThrottledPod, Edit: limit("9m", "1000 100000"), Want: []string{below},
			Has: details{Values: []string{"10m"}, Arithmetic: []string{"9m × 100000 / 1000 = 900 1000"}}},
		{Name: "1m", On: bundletest.ThrottledPod, Edit: limit("1m", "1000 100000"), Want: []string{below}},
		{Name: "100m at a period of 5 ms", On: bundletest.ThrottledPod, Edit: limit("100m", "1000 5000"), Want: []string{below}, Has: details{Values: []string{"200m"}}},
		{Name: "200m at a period of 5 ms", On: bundletest.ThrottledPod, Edit: limit("200m", "1000 5000"), Want: nil},
		{Name: "a quota that is not the limit's", On: bundletest.ThrottledPod, Edit: limit("5m", "5000 100000"), Want: nil},
		{Name: "no quota", On: bundletest.ThrottledPod, Edit: limit("5m", "max 100000"), Want: nil},
		{Name: "cpu.max was not read", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			limit("5m", "1000 100000")(b)
			b.Drop("app", "cpu.max")
		}, Want: []string{"cpu-limit-below-floor@app likely"}},
		{Name: "no cgroup, no configuration", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			limit("5m", "1000 100000")(b)
			b.ForgetTree()
			b.Forget("nodes/smt2/configz.json")
		}, Want: []string{"cpu-limit-below-floor@app likely"}},
		{Name: "cpuCFSQuota off", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			limit("5m", "1000 100000")(b)
			b.SetKubeletConfig(map[string]any{"cpuCFSQuota": false})
		}, Want: nil},
		{Name: "an ended pod", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			limit("5m", "1000 100000")(b)
			b.Pod().Status.Phase = corev1.PodFailed
		}, Want: nil},
		{Name: "a pod-level limit", On: bundletest.PodLevelPod, Edit: func(b *bundletest.Bundle) {
			b.Pod().Spec.Resources.Limits[corev1.ResourceCPU] = resource.MustParse("4m")
			b.Put(bundletest.PodGroup, "cpu.max", "1000 100000")
		}, Want: []string{"cpu-limit-below-floor@ proven"}},
	}}
}

// started sets when a container began to run, before the first sample.
func started(name string, before time.Duration) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		first := b.Open().Node(b.Node).Samples()[0].Time
		b.Status(name).State.Running.StartedAt = metav1.NewTime(first.Add(-before))
	}
}

func initFamily() bundletest.Family {
	history := "cpu-throttle-history-only@app proven"
	idle := "cpu-throttle-history-only@app likely"
	young := func(before time.Duration, from, by bundletest.CPUCounts) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			both(from, by)(b)
			b.SetLocalThrottling("app", 0)
			started("app", before)(b)
		}
	}
	spent := bundletest.Counts(400, 300, 28_000_000, 2_000_000)
	quiet := bundletest.Counts(300, 0, 0, 600_000)
	// setup ran for 20 s at the pod's quota of 40 ms; all that stands is idle.
	gone := func(b *bundletest.Bundle) {
		b.CPU(bundletest.PodGroup, bundletest.Counts(700, 600, 40_000_000, 26_000_000), bundletest.CPUCounts{})
		for _, who := range []string{"app", "proxy"} {
			b.CPU(who, bundletest.Counts(20, 0, 0, 300_000), bundletest.CPUCounts{})
		}
	}
	return bundletest.Family{Name: "throttled at the start", Codes: []report.Code{report.CPUInitThrottled, report.CPUThrottleHistoryOnly}, Cases: []bundletest.RuleCase{
		{Name: "throttled in its first minute", On: bundletest.ThrottledPod, Edit: young(time.Minute, spent, quiet), Want: []string{"cpu-init-throttled@app proven"},
			Has: details{Values: []string{"300 400 75% 1m0s"}}},
		{Name: "throttled in its first five minutes", On: bundletest.ThrottledPod, Edit: young(5*time.Minute, spent, quiet), Want: []string{history}},
		{Name: "idle since", On: bundletest.ThrottledPod, Edit: young(time.Minute, spent, bundletest.CPUCounts{}), Want: []string{idle}},
		{Name: "9 periods since", On: bundletest.ThrottledPod, Edit: young(time.Minute, spent, bundletest.Counts(9, 0, 0, 10_000)), Want: []string{idle}},
		{Name: "one period cut short since", On: bundletest.ThrottledPod, Edit: young(time.Minute, spent, bundletest.Counts(300, 1, 1000, 600_000)), Want: []string{history}},
		{Name: "a start after the sample", On: bundletest.ThrottledPod, Edit: young(-time.Minute, spent, quiet), Want: []string{history}},
		{Name: "throttled still", On: bundletest.ThrottledPod, Edit: young(time.Minute, spent, busy), Want: nil},

		{Name: "an init container that spent the pod's quota", On: bundletest.SidecarPod, Edit: gone, Want: []string{"cpu-init-throttled@setup proven"},
			Has: details{Evidence: []string{"status.initContainerStatuses[setup].state.terminated"}}, Wording: bundletest.InSummary},
		{Name: "init container and sandbox shared it", On: bundletest.SidecarPod, Want: []string{idle, "cpu-throttle-history-only@proxy likely"}},
		{Name: "the containers that stand may have spent it", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			gone(b)
			b.CPU("app", bundletest.Counts(700, 0, 0, 24_000_000), bundletest.CPUCounts{})
		}, Want: nil},
		{Name: "a container restarted", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			gone(b)
			b.Status("app").RestartCount = 1
		}, Want: nil},
		{Name: "a pod without init containers", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			gone(b)
			b.Pod().Spec.InitContainers = slices.DeleteFunc(b.Pod().Spec.InitContainers, func(container corev1.Container) bool { return container.Name == "setup" })
		}, Want: nil},
		{Name: "no counters of a container that stands", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			gone(b)
			b.Drop("app", "cpu.stat")
		}, Want: nil},
		{Name: "an init container that dies again and again", On: bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom-init"), Want: []string{"cpu-init-throttled@migrate proven"},
			Has: details{Values: []string{"554"}}},
		{Name: "an init container that runs", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			b.CopyCgroup("setup", "app")
			b.Status("setup").State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
			b.CPU("setup", bundletest.CPUCounts{}, bundletest.Counts(300, 290, 20_000_000, 9_000_000))
		}, Want: []string{"cpu-init-throttled@setup proven"}, Has: details{Values: []string{"290 300"}}},
	}}
}

func kernelFamily() bundletest.Family {
	bug := "kernel-quota-bug@app "
	burst := "cpu-quota-burst-throttled@app "
	quota := "cpu-quota-throttled@app "
	on := func(kernel string, by bundletest.CPUCounts) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Object().Status.NodeInfo.KernelVersion = kernel
			both(bundletest.CPUCounts{}, by)(b)
		}
	}
	half := bundletest.Counts(300, 120, 8_400_000, 750_000)
	most := bundletest.Counts(300, 120, 8_400_000, 1_300_000)
	return bundletest.Family{Name: "the kernel's quota bug", Codes: []report.Code{report.KernelQuotaBug, report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled}, Cases: []bundletest.RuleCase{
		{Name: "4.18.20", On: bundletest.ThrottledPod, Edit: on("4.18.20", half), Want: []string{bug + "likely", burst + "likely"},
			Has: details{Values: []string{"4.18.20", "50%"}}},
		{Name: "5.3.8-custom", On: bundletest.ThrottledPod, Edit: on("5.3.8-custom", half), Want: []string{bug + "likely", burst + "likely"}},
		{Name: "5.3.9", On: bundletest.ThrottledPod, Edit: on("5.3.9", half), Want: []string{burst + "proven"}},
		{Name: "4.19.84", On: bundletest.ThrottledPod, Edit: on("4.19.84", half), Want: []string{burst + "proven"}},
		{Name: "5.4.0-1103-aws", On: bundletest.ThrottledPod, Edit: on("5.4.0-1103-aws", half), Want: []string{burst + "proven"}},
		{Name: "6.12", On: bundletest.ThrottledPod, Edit: on("6.12.95+deb12-amd64", half), Want: []string{burst + "proven"}},
		{Name: "a distribution's 4.18", On: bundletest.ThrottledPod, Edit: on("4.18.0-305.el8.x86_64", half), Want: []string{bug + "possible", burst + "likely"},
			Has: details{Edits: []string{"limits.cpu=4"}}, Wording: bundletest.InSummary},
		{Name: "4.18.20, 87% of the quota used", On: bundletest.ThrottledPod, Edit: on("4.18.20", most), Want: []string{burst + "proven"}},
		{Name: "4.18.20, all of the quota used", On: bundletest.ThrottledPod, Edit: on("4.18.20", busy), Want: []string{quota + "proven"}},
		{Name: "4.18.20, every period cut short with half of the quota used", On: bundletest.ThrottledPod, Edit: on("4.18.20", bundletest.Counts(300, 300, 8_400_000, 750_000)), Want: []string{bug + "likely", quota + "likely"}},
		{Name: "4.18.20, one reading", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			on("4.18.20", half)(b)
			b.OneReading()
		}, Want: []string{bug + "possible", burst + "likely"}},
		{Name: "4.18.20, not throttled", On: bundletest.ThrottledPod, Edit: on("4.18.20", bundletest.Counts(300, 1, 1000, 750_000)), Want: nil},
		{Name: "no version in the API, one in /proc/version", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			on("", half)(b)
			b.Files[b.Root("proc/version")] = "Linux version 4.18.20 (builder@host) #1 SMP\n"
		}, Want: []string{bug + "likely", burst + "likely"}},
		{Name: "no version at all", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			on("", half)(b)
			delete(b.Files, b.Root("proc/version"))
		}, Want: []string{burst + "proven"}},
	}}
}

// adviceFamily looks at what a throttled container is told to do.
func adviceFamily() bundletest.Family {
	burst := "cpu-quota-burst-throttled@app proven"
	quota := "cpu-quota-throttled@app proven"
	stalls := func(by bundletest.CPUCounts) func(*bundletest.Bundle) {
		return bundletest.InOrder(both(young, by), func(b *bundletest.Bundle) {
			b.SetLocalThrottling("app", by.ThrottledUsec)
			b.SetCPUPressure("app", by.Throttled*70_000)
		})
	}
	half := stalls(bundletest.Counts(300, 120, 8_400_000, 750_000))
	process := func(name string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			half(b)
			b.Put("app", "pids.current", "20")
			b.Processes("app", bundletest.Process{Name: name, AnonMiB: 10, Threads: make([][2]time.Duration, 20)})
		}
	}
	cases := []bundletest.RuleCase{
		// (5000 µs that ran + 70 ms that stood still) / 100 ms
		{Name: "below the quota", On: bundletest.ThrottledPod, Edit: half, Want: []string{burst},
			Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=1"},
			Has: details{Values: []string{"1"}, Arithmetic: []string{"5000 + 70 / 100000 = 750m"}}, Wording: bundletest.InRemedies},
		{Name: "at the quota", On: bundletest.ThrottledPod, Want: []string{quota}, Reason: "SustainedThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"},
			Has: details{Values: []string{"SteadyDemand"}}},
		{Name: "three CPUs stand still", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			stalls(bundletest.Counts(300, 100, 29_500_000, 750_000))(b)
		}, Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=3"}, Has: details{Values: []string{"3"}},
			Wording: bundletest.InFigures},
		{Name: "three CPUs stand still, two threads", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			stalls(bundletest.Counts(300, 100, 29_500_000, 750_000))(b)
			b.Put("app", "pids.current", "2")
		}, Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"}, Has: details{Values: []string{"2", "33.3%"}},
			Wording: bundletest.InArithmetic | bundletest.InRemedies},
		{Name: "one thread", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			half(b)
			b.Put("app", "pids.current", "1")
		}, Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=1"}, Wording: bundletest.InRemedies},
		{Name: "few periods", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(60, 24, 1_680_000, 150_000)), Want: []string{burst}, Reason: "OccasionalThrottling",
			CauseConfidence: report.Proven, Edits: []string{"limits.cpu=4"}, Has: details{Values: []string{"60"}}},
		{Name: "a limit between two CPUs", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				b.Put(who, "cpu.max", "150000 100000")
			}
			stalls(bundletest.Counts(300, 120, 6_000_000, 22_500_000))(b)
		}, Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"}, Has: details{Values: []string{"1", "2", "120"}},
			Wording: bundletest.InRemedies},
		{Name: "both meters of one limit", On: bundletest.ThrottledPod, Want: []string{quota}, Reason: "SustainedThrottling", CauseConfidence: report.Proven,
			Edits: []string{"limits.cpu=2"}, Has: details{Values: []string{"300 300 104.72", "305 305 67.78"}}, Wording: bundletest.InArithmetic},
		{Name: "the pod's meter stands still", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.CPU(bundletest.PodGroup, young, bundletest.CPUCounts{}) }, Want: []string{quota},
			Reason: "SustainedThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"}, Wording: bundletest.InArithmetic},
		{Name: "what waiting counts", On: bundletest.ThrottledPod, Want: []string{quota}, Reason: "SustainedThrottling", CauseConfidence: report.Proven,
			Edits: []string{"limits.cpu=2"}, Has: details{Values: []string{"22.45"}, Parts: []string{"cpu.stat.local"}, Evidence: []string{"throttled_usec=5446134278", "some total=2923468018", "full total=2902975387"}},
			Wording: bundletest.InArithmetic | bundletest.InEvidence},
		{Name: "no PSI", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Drop("app", "cpu.pressure") }, Want: []string{quota}, Reason: "SustainedThrottling",
			CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"}, Has: details{Values: []string{"98.75"}}, Wording: bundletest.InArithmetic},
		{Name: "stranded slices", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 120, 8_400_000, 900_000)), Want: []string{burst},
			Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=4"}, Has: details{Values: []string{"1 4 4", "60%"}}},
		{Name: "too much left to be stranded", On: bundletest.ThrottledPod, Edit: both(young, bundletest.Counts(300, 120, 8_400_000, 150_000)), Want: []string{burst},
			Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=4"}, Has: details{Values: []string{"10%"}}, Wording: bundletest.InArithmetic},
		{Name: "burst", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.max.burst", "5000") }, Want: []string{quota},
			Reason: "SustainedThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"}, Has: details{Parts: []string{"cpu.max.burst"}}},
		{Name: "no burst", On: bundletest.ThrottledPod, Want: []string{quota}, Reason: "SustainedThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"},
			HasNot: details{Parts: []string{"cpu.max.burst"}}},
		{Name: "the kernel has scaled the period", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				b.Put(who, "cpu.max", "1000 2000")
			}
			both(young, bundletest.Counts(15_000, 15_000, 15_000_000, 15_000_000))(b)
			b.KernelLog("[   12.500000] cfs_period_timer[cpu3]: period too short, scaling up (new cfs_period_us = 2000, cfs_quota_us = 1000)\n")
		}, Want: []string{quota}, Reason: "SustainedThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"},
			Has: details{Values: []string{"cfs_period_us 2000"}}, Wording: bundletest.InEvidence},
		{Name: "the kernel has scaled another period", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				b.Put(who, "cpu.max", "1000 2000")
			}
			both(young, bundletest.Counts(15_000, 15_000, 15_000_000, 15_000_000))(b)
			b.KernelLog("[   12.500000] cfs_period_timer[cpu3]: period too short, scaling up (new cfs_period_us = 4000, cfs_quota_us = 1000)\n")
		}, Want: []string{quota}, Reason: "SustainedThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=2"}, Wording: bundletest.InEvidence},
		{Name: "no usage_usec", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for _, who := range []string{"app", bundletest.PodGroup} {
				for k := range 2 {
					file := b.File(k, b.Dir(who), "cpu.stat")
					b.Files[file] = strings.Replace(b.Files[file], "usage_usec", "usage_other", 1)
				}
			}
		}, Want: []string{quota}, Reason: "SustainedThrottling", CauseConfidence: report.Likely, Edits: []string{"limits.cpu=2"}, Wording: bundletest.InSummary},
		{Name: "GOMAXPROCS in the spec", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			half(b)
			b.Put("app", "pids.current", "8")
			b.Processes("app", bundletest.Process{Name: "server", Go: true, Threads: make([][2]time.Duration, 8)})
			b.Container("app").Env = []corev1.EnvVar{{Name: "GOMAXPROCS", Value: "3"}, {Name: "SECRET", Value: "hidden"}}
		}, Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=1"},
			Has: details{Values: []string{"GOMAXPROCS 1", "spec.containers[app].env[GOMAXPROCS]", "GOMAXPROCS 3"}}, HasNot: details{Parts: []string{"hidden"}},
			Wording: bundletest.InArithmetic},
		{Name: "an option in JAVA_TOOL_OPTIONS", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			process("java")(b)
			b.Container("app").Env = []corev1.EnvVar{{Name: "JAVA_TOOL_OPTIONS", Value: "-Dpassword=hidden -XX:ActiveProcessorCount=16"}}
		}, Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=1"},
			Has: details{Values: []string{"-XX:ActiveProcessorCount 16"}}, HasNot: details{Parts: []string{"hidden"}}, Wording: bundletest.InRemedies},
		{Name: "GOMAXPROCS from the limit", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			half(b)
			b.Container("app").Env = []corev1.EnvVar{{Name: "GOMAXPROCS", ValueFrom: &corev1.EnvVarSource{ResourceFieldRef: &corev1.ResourceFieldSelector{Resource: "limits.cpu"}}}}
		}, Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Proven, Edits: []string{"limits.cpu=1"},
			Has: details{Values: []string{"limits.cpu", "node:/proc/2009/status"}, Evidence: []string{"spec.containers[app].env[GOMAXPROCS]"}}},
	}
	for comm, knob := range map[string]string{
		"java": "-XX:ActiveProcessorCount", "node": "UV_THREADPOOL_SIZE", "python3.12": "OMP_NUM_THREADS=1", "gunicorn": "--workers",
		"nginx": "worker_processes 1", "dotnet": "DOTNET_PROCESSOR_COUNT=1", "php-fpm": "pm.max_children", "puma": "--workers",
	} {
		cases = append(cases, bundletest.RuleCase{Name: "the process " + comm, On: bundletest.ThrottledPod, Edit: process(comm), Want: []string{burst}, Has: details{Values: []string{knob}}})
	}
	cases = append(cases, bundletest.RuleCase{Name: "the process server", On: bundletest.ThrottledPod, Edit: process("server"), Want: []string{burst}, Wording: bundletest.InRemedies})
	return bundletest.Family{Name: "advice", Codes: []report.Code{report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled}, Cases: cases}
}

func reservationFamily() bundletest.Family {
	return bundletest.Family{Name: "reservation by weight", Codes: []report.Code{report.NodeReservationByWeight}, Cases: []bundletest.RuleCase{
		{Name: "as recorded", Node: true, On: bundletest.ThrottledPod, Want: []string{"node-reservation-weight-only@ proven"}},
		{Name: "half of the CPUs are reserved", Node: true, On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Object().Status.Capacity[corev1.ResourceCPU] = resource.MustParse("16")
			b.SetKubeletConfig(map[string]any{"kubeReserved": nil, "reservedSystemCPUs": "", "systemReserved": map[string]any{"cpu": "8"}})
			b.Put(bundletest.KubepodsGroup, "cpu.weight", "313")
		}, Want: []string{"node-reservation-weight-only@ proven"}, Has: details{Values: []string{"3.9 8"}, Commands: []string{"CPUWeight=313"}}},
		{Name: "pods are kept off the reserved CPUs", Node: true, On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "static", "cpuManagerPolicyOptions": map[string]any{"strict-cpu-reservation": "true"}})
		}},
		{Name: "a quota on all pods", Node: true, On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.KubepodsGroup, "cpu.max", "600000 100000") }},
	}}
}
