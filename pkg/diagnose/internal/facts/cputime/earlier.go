package cputime

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/lastrun"
)

// measureRecordedRun measures CPU throttling during the container's last failed run, from the stats recorded for that run. It returns
// false if that run was not throttled, or once the current run has lasted twice as long.
func measureRecordedRun(pod *facts.Pod, container facts.Container) (Measurement, bool) {
	run, ok := lastrun.OfLastTermination(pod, container)
	if !ok || !run.End.Failed() {
		return Measurement{}, false
	}
	outlivesFailedRun := container.Running() && pod.At.Sub(container.Status.State.Running.StartedAt.Time) > 2*run.Lasted()
	counters, wall, counted := run.LastCPUCounters()
	if outlivesFailedRun || !counted || counters.Periods < cgroup.LeastPeriods {
		return Measurement{}, false
	}
	limit := cgroup.CPUMax{Quota: run.QuotaUsec, Period: run.PeriodUsec}
	if limit.Quota == 0 {
		limit = QuotaFor(pod, container.Resources.Limits.Cpu().AsApproximateFloat64())
	}
	// The run lasted at least as long as its CFS periods. The cap prevents an overflow.
	wall = max(wall, time.Duration(min(float64(counters.Periods)*float64(limit.Period), 1e15))*time.Microsecond)
	m := NewMeasurement(EarlierRuns, counters, wall, limit,
		run.Evidence("nr_throttled", fmt.Sprint(counters.Throttled), fmt.Sprintf("of %d periods, with %d µs used in %s", counters.Periods, counters.UsageUsec, wall.Round(time.Second))))
	return m.WithContainer(pod, Container{Container: container}), m.Limited() && m.IsThrottled()
}

// busyInRecordedRun reports whether the container was CPU-bound during its last terminated run, from the stats recorded for that run.
func busyInRecordedRun(pod *facts.Pod, container facts.Container) (b Busy, busy bool) {
	run, ok := lastrun.OfLastTermination(pod, container)
	if !ok {
		return Busy{}, false
	}
	counters, wall, counted := run.LastCPUCounters()
	if !counted || wall < time.Second {
		return Busy{}, false
	}
	usec := counters.UsageUsec + counters.ThrottledUsec
	share := facts.TimeFraction(usec, uint64(wall.Microseconds()))
	b.Text = busyText("ran or waited", share)
	b.Evidence = append(b.Evidence, run.Evidence("usage_usec + throttled_usec", fmt.Sprint(usec), "in "+wall.Round(time.Second).String()))
	return b, share >= busyShare
}

// inferThrottlingFromPodUsage infers that a container's earlier runs were throttled from the pod's CPU counters, which survive restarts.
// The usage must match the container's limit, and the pod must also have waited for CPU. This is needed if another container has no limit,
// because the pod's cgroup then has no quota and counts no throttling.
func inferThrottlingFromPodUsage(pod *facts.Pod, container facts.Container) (Measurement, bool) {
	limit := container.Resources.Limits.Cpu().AsApproximateFloat64()
	if pod.GroupsErr != nil || container.Status == nil || limit <= 0 || QuotaDisabled(pod) || !wasSampledBetweenRuns(pod, container) {
		return Measurement{}, false
	}
	runSeconds, known := totalRunSeconds(pod, container)
	used, measured := podCounterWithoutOthers(pod, container, usageUsec)
	busy, _ := podCounterWithoutOthers(pod, container, busyUsec)
	waitSeconds := float64(busy-min(busy, used)) / 1e6 // busy is the time spent running or waiting for CPU
	if !known || !measured || waitSeconds < busyShare*runSeconds {
		return Measurement{}, false
	}
	meaning := fmt.Sprintf("µs that the pod used without its other containers, in about %s of runs; it waited for %d µs more", time.Duration(min(runSeconds, 1e9))*time.Second, busy-used)
	m := NewMeasurement(EarlierUsage, cgroup.CPUCounters{HasUsage: true}, 0, QuotaFor(pod, limit),
		pod.FileEvidence(pod.Groups.Pod.File("cpu.stat"), "usage_usec", fmt.Sprint(used), meaning), pod.PodField(container.Field("spec")+".resources.limits.cpu", container.Resources.Limits.Cpu().String(), ""))
	m.UsedCPUs = float64(used) / 1e6 / runSeconds
	m.UsedOfQuota = m.UsedCPUs / limit
	return m, m.IsThrottled()
}

// usageUsec returns a cgroup's total CPU time, usage_usec of cpu.stat.
func usageUsec(g cgroup.Group) (uint64, bool) {
	stat, err := g.CPUStat()
	used, ok := stat.UsageUsec()
	return min(used, 1<<62), err == nil && ok
}
