package cpu

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// load is a container on a node with 32 CPUs, sampled for 309 periods.
type load struct {
	limit, used float64
	// throttled periods, and the CPUs whose threads were stopped in each of them.
	throttled, cpus int64
	process         bundletest.Process
	env             []corev1.EnvVar
}

func (l load) bundle(t *testing.T) *bundletest.Bundle {
	b := bundletest.ThrottledPod(t)
	quota := int64(l.limit * 100_000)
	stalled := l.throttled * max(l.cpus*100_000-quota, 0)
	both(young, bundletest.Counts(309, l.throttled, stalled, int64(l.used*30.9e6)))(b)
	b.SetLocalThrottling("app", stalled)
	b.SetCPUPressure("app", stalled/max(l.cpus, 1))
	for _, who := range []string{"app", bundletest.PodGroup} {
		b.Put(who, "cpu.max", fmt.Sprintf("%d 100000", quota))
	}
	b.Put("app", "cpuset.cpus.effective", "0-31")
	b.Put("app", "pids.current", fmt.Sprint(max(len(l.process.Threads), 1)))
	b.Processes("app", l.process)
	b.Container("app").Env = l.env
	b.Container("app").Resources.Limits[corev1.ResourceCPU] = cpulimit.RoundedQuantity(l.limit)
	return b
}

// running is a process of which some threads were runnable throughout.
func running(name string, threads, runnable int) bundletest.Process {
	p := bundletest.Process{Name: name, Go: name == "server", AnonMiB: 10, Threads: make([][2]time.Duration, threads)}
	for i := range runnable {
		p.Threads[i] = [2]time.Duration{time.Second, 30 * time.Second}
	}
	return p
}

func TestCauseAndFirstFix(t *testing.T) {
	set := func(name, value string) []corev1.EnvVar { return []corev1.EnvVar{{Name: name, Value: value}} }
	fromLimit := []corev1.EnvVar{{Name: "GOMAXPROCS", ValueFrom: &corev1.EnvVarSource{ResourceFieldRef: &corev1.ResourceFieldSelector{Resource: "limits.cpu"}}}}
	limit := func(cpus int) string { return fmt.Sprintf(`"resources":{"limits":{"cpu":"%d"}}`, cpus) }
	env := func(name string, n int) string { return fmt.Sprintf(`"env":[{"name":%q,"value":"%d"}]`, name, n) }
	for name, tc := range map[string]struct {
		load
		cause string
		edits []string
	}{
		"one busy thread":                      {load{0.05, 0.05, 309, 1, running("python3", 1, 1), nil}, "SteadyDemand", []string{limit(1)}},
		"three busy threads of many":           {load{0.5, 0.5, 309, 3, running("java", 40, 3), nil}, "SteadyDemand", []string{limit(3)}},
		"busy threads that share a CPU":        {load{0.5, 0.5, 309, 1, running("java", 40, 3), nil}, "SteadyDemand", []string{limit(3)}},
		"a backlog":                            {load{2, 2, 309, 32, running("java", 200, 100), nil}, "SteadyDemand", []string{limit(8)}},
		"a backlog of Go":                      {load{2, 2, 309, 32, running("server", 40, 32), nil}, "SteadyDemand", []string{limit(8), env("GOMAXPROCS", 8)}},
		"Go sized by the node":                 {load{2, 0.9, 90, 20, running("server", 40, 0), nil}, "TooManyThreads", []string{env("GOMAXPROCS", 2)}},
		"Go sized by hand":                     {load{2.5, 0.9, 90, 8, running("server", 14, 0), set("GOMAXPROCS", "8")}, "TooManyThreads", []string{env("GOMAXPROCS", 2)}},
		"Go sized from the limit":              {load{2, 0.9, 90, 4, running("server", 10, 0), fromLimit}, "Bursts", []string{limit(4)}},
		"Go whose work fewer cannot do":        {load{1.9, 1.2, 90, 4, running("server", 10, 0), nil}, "Bursts", []string{limit(4)}},
		"Go below one CPU":                     {load{0.5, 0.2, 90, 4, running("server", 10, 0), nil}, "Bursts", []string{limit(4)}},
		"Go sized by the node, below one CPU":  {load{0.1, 0.05, 150, 17, running("server", 40, 0), nil}, "TooManyThreads", []string{limit(1), env("GOMAXPROCS", 1)}},
		"a numeric library":                    {load{4, 1, 60, 32, running("python3", 33, 0), nil}, "TooManyThreads", []string{"OMP_NUM_THREADS=4"}},
		"a library's own variable":             {load{4, 1, 60, 16, running("python3", 17, 0), set("MKL_NUM_THREADS", "16")}, "TooManyThreads", []string{env("MKL_NUM_THREADS", 4)}},
		"a program of the table":               {load{2, 0.9, 90, 20, running("haproxy", 32, 0), nil}, "TooManyThreads", []string{"nbthread 2"}},
		"a pool for I/O":                       {load{1, 0.3, 60, 4, running("node", 20, 0), set("UV_THREADPOOL_SIZE", "16")}, "Bursts", []string{limit(4)}},
		"application threads of a JVM":         {load{0.4, 0.11, 90, 4, running("java", 20, 0), nil}, "Bursts", []string{limit(4)}},
		"a program that is known not to be Go": {load{2, 0.9, 90, 20, running("proxyd", 40, 0), nil}, "Bursts", []string{limit(20)}},
	} {
		t.Run(name, func(t *testing.T) {
			all := findings(tc.bundle(t), false)
			f := all[slices.IndexFunc(all, func(f report.Finding) bool {
				return f.Code == report.CPUQuotaThrottled || f.Code == report.CPUQuotaBurstThrottled
			})]
			if settings := f.Remedies[0].Settings; len(settings) > 0 { // advice at the present limit, and a modest raise as the alternative
				raise := string(f.Remedies[1].Steps.Edits()[0].Patch)
				if f.Key != tc.cause || settings[0].Argument != tc.edits[0] || !strings.Contains(raise, limit(2*int(tc.limit))) {
					t.Errorf("%s with %v or %s, want %s with %s", f.Key, settings, raise, tc.cause, tc.edits)
				}
				return
			}
			patch := string(f.Remedies[0].Steps.Edits()[0].Patch)
			if f.Key != tc.cause || slices.ContainsFunc(tc.edits, func(e string) bool { return !strings.Contains(patch, e) }) || strings.Count(patch, `"env"`)+strings.Count(patch, `"resources"`) != len(tc.edits) {
				t.Errorf("%s with %s, want %s with %s", f.Key, patch, tc.cause, tc.edits)
			}
		})
	}
}

// On a crowded node, a busy loop waits for a CPU in some periods, and so leaves a part of its quota unused.
func TestUnusedQuotaAloneProvesNoBursts(t *testing.T) {
	for name, tc := range map[string]struct {
		load       load
		code       report.Code
		confidence report.Confidence
	}{
		"a thread that never sleeps":     {load{0.2, 0.188, 261, 1, running("sh", 1, 1), nil}, report.CPUQuotaThrottled, report.Proven},
		"two that get half of the quota": {load{1.5, 0.75, 90, 2, running("sh", 2, 2), nil}, report.CPUQuotaThrottled, report.Proven},
		"too few for the quota":          {load{2, 1.2, 90, 3, running("sh", 3, 1), nil}, report.CPUQuotaBurstThrottled, report.Proven},
		"children that were not seen":    {load{0.2, 0.188, 261, 1, running("sh", 1, 0), nil}, report.CPUQuotaBurstThrottled, report.Likely},
		"a thread that mostly sleeps":    {load{0.2, 0.1, 90, 1, running("sh", 1, 0), nil}, report.CPUQuotaBurstThrottled, report.Proven},
	} {
		t.Run(name, func(t *testing.T) {
			all := findings(tc.load.bundle(t), false)
			i := slices.IndexFunc(all, func(f report.Finding) bool { return f.Code == tc.code })
			if i < 0 {
				t.Fatalf("no finding %s", tc.code)
			}
			if got := all[i].CauseConfidence; got != tc.confidence {
				t.Errorf("the cause is %s, want %s", got, tc.confidence)
			}
		})
	}
}

// The processes of an exec share the container's quota. Here they add a CPU's worth of throttled time, and 9 to pids.current.
func TestExecIsNotCountedAsDemand(t *testing.T) {
	for threads := 1; threads <= 3; threads++ {
		for name, tc := range map[string]struct {
			byExec         bool
			runnable, cpus int
		}{
			"the exec saw the busy threads":      {true, threads, threads},
			"short-lived children do the work":   {true, 0, threads + 1},
			"a debug pod adds no processes here": {false, threads, threads + 1},
		} {
			process := running("perl", threads, tc.runnable)
			process.PID = 70000
			b := load{limit: 0.1, used: 0.1, throttled: 309, cpus: int64(threads + 1), process: process}.bundle(t)
			b.Put("app", "pids.current", fmt.Sprint(threads+9))
			if tc.byExec {
				b.ReadByExec("app", process.PID)
			}
			all := findings(b, false)
			throttled := all[slices.IndexFunc(all, func(f report.Finding) bool { return f.Code == report.CPUQuotaThrottled })]
			patch := string(throttled.Remedies[0].Steps.Edits()[0].Patch)
			if want := fmt.Sprintf(`"limits":{"cpu":"%d"}`, tc.cpus); !strings.Contains(patch, want) {
				t.Errorf("%d threads, %s: %s, want %s", threads, name, patch, want)
			}
		}
	}
}

func TestSettlesAfterAGenerousStep(t *testing.T) {
	for name, tc := range map[string]struct {
		used       float64
		request    string
		guaranteed bool
		want       string
	}{
		"the limit stays":             {0.4, "50m", false, `{"requests":{"cpu":"500m"}}`},
		"a Guaranteed pod":            {0.4, "1", true, `{"limits":{"cpu":"560m"},"requests":{"cpu":"560m"}}`},
		"a request that fits already": {0.4, "500m", false, ""},
		"nearly idle":                 {0.02, "1", true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := load{limit: 1, used: tc.used, process: running("python3", 1, 0)}.bundle(t)
			b.Container("app").Resources.Requests = bundletest.Amounts("cpu", tc.request)
			if tc.guaranteed {
				// The cgroups stay where they were recorded.
				b.Pod().Status.QOSClass = ""
				b.Container("app").Resources.Requests = bundletest.Amounts("cpu", "1", "memory", "64Mi")
				b.Container("app").Resources.Limits = bundletest.Amounts("cpu", "1", "memory", "64Mi")
			}
			got := ""
			for _, f := range findings(b, false) {
				if f.Reason == cputime.RequestDiffersFromUsage && f.Severity == report.Info {
					got = string(f.Remedies[0].Steps.Edits()[0].Patch)
				}
			}
			if !strings.Contains(got, tc.want) || (tc.want == "" && got != "") {
				t.Errorf("%s, want %s", got, tc.want)
			}
		})
	}
}

// A sibling that uses less than its share leaves the rest to those that want more.
func TestClaim(t *testing.T) {
	level := weightLevel{weight: 20, rivals: []rival{{weight: 40, cpus: 1.4}, {weight: 100, cpus: 0.2}}}
	if got := level.fairShareCPUs(2); got < 0.599 || got > 0.601 {
		t.Errorf("%v, want (2 − 0.2) × 20 / 60", got)
	}
}

// The recording is one thread that requests 10m beside a pod that requests 1 CPU and fills the node. The sample lasts 5.2 s.
func TestNoWarningOnceItKeepsUp(t *testing.T) {
	for name, tc := range map[string]struct {
		request, weight string
		usedMs, waitMs  int64
		warns           bool
	}{
		"as recorded":                     {"10m", "1", 265, 2600, true},
		"with the request of the fix":     {"560m", "22", 2050, 1700, false},
		"always runnable all the same":    {"560m", "22", 2050, 3100, true},
		"a weight below what it requests": {"560m", "8", 1500, 1700, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := wholeNode("cpu/noisy-neighbor/bundle", "shop", "checkout-58fd855d6c-7z4k8")(t)
			b.Container("app").Resources.Requests = bundletest.Amounts("cpu", tc.request)
			b.Put(bundletest.PodGroup, "cpu.weight", tc.weight)
			both(bundletest.CPUCounts{}, bundletest.CPUCounts{UsageUsec: tc.usedMs * 1000})(b)
			b.SetCPUPressure("app", tc.waitMs*1000)
			warns := slices.ContainsFunc(findings(b, false), func(f report.Finding) bool { return f.Code.Group() == report.GroupCPU && f.Severity != report.Info })
			if warns != tc.warns {
				t.Errorf("warns: %t", warns)
			}
		})
	}
}
