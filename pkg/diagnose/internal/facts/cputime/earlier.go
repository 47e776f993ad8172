package cputime

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/lastrun"
)

// measureRecordedRun measures CPU throttling in the recorded run that matches the container's last failure. It returns false if that run
// was not throttled, or once the current run has lasted twice as long.
func measureRecordedRun(c *facts.Pod, k facts.Container) (Measurement, bool) {
	r, ok := lastrun.OfLastTermination(c, k)
	if !ok || !r.End.Failed() {
		return Measurement{}, false
	}
	outlived := k.Running() && c.At.Sub(k.Status.State.Running.StartedAt.Time) > 2*r.Lasted()
	counters, wall, counted := r.CPU()
	if outlived || !counted || counters.Periods < cgroup.LeastPeriods {
		return Measurement{}, false
	}
	limit := cgroup.CPUMax{Quota: r.QuotaUsec, Period: r.PeriodUsec}
	if limit.Quota == 0 {
		limit = QuotaFor(c, k.Resources.Limits.Cpu().AsApproximateFloat64())
	}
	wall = max(wall, time.Duration(min(float64(counters.Periods)*float64(limit.Period), 1e15))*time.Microsecond)
	m := FromCounters(EarlierRuns, counters, wall, limit,
		r.Evidence("nr_throttled", fmt.Sprint(counters.Throttled), fmt.Sprintf("of %d periods, with %d µs used in %s", counters.Periods, counters.UsageUsec, wall.Round(time.Second))))
	return m.WithContainer(c, Container{Container: k}), m.Limited() && m.Throttles()
}

// busyInRecordedRun reports whether the recorded run that matches the container's last termination was CPU-bound.
func busyInRecordedRun(c *facts.Pod, k facts.Container) (b Busy, busy bool) {
	r, ok := lastrun.OfLastTermination(c, k)
	if !ok {
		return Busy{}, false
	}
	counters, wall, counted := r.CPU()
	if !counted || wall < time.Second {
		return Busy{}, false
	}
	usec := counters.UsageUsec + counters.ThrottledUsec
	share := facts.Share(usec, uint64(wall.Microseconds()))
	b.Text = busyText("ran or waited", share)
	b.Evidence = append(b.Evidence, r.Evidence("usage_usec + throttled_usec", fmt.Sprint(usec), "in "+wall.Round(time.Second).String()))
	return b, share >= busyShare
}

// inferFromPodUsage infers throttling if the pod's cgroup has no quota, because another container has no limit. The pod's CPU time survives
// restarts: if it matches what the limit allows for the runs, and the pod also waited for CPU, the runs were throttled.
func inferFromPodUsage(c *facts.Pod, k facts.Container) (Measurement, bool) {
	limit := k.Resources.Limits.Cpu().AsApproximateFloat64()
	if c.GroupsErr != nil || k.Status == nil || limit <= 0 || QuotaDisabled(c) || !readBetweenRuns(c, k) {
		return Measurement{}, false
	}
	ran, known := totalRunSeconds(c, k)
	used, measured := podCounterWithoutOthers(c, k, usageUsec)
	busy, _ := podCounterWithoutOthers(c, k, busyUsec)
	if waits := float64(busy-min(busy, used)) / 1e6; !known || !measured || waits < busyShare*ran {
		return Measurement{}, false
	}
	means := fmt.Sprintf("µs that the pod used without its other containers, in about %s of runs; it waited for %d µs more", time.Duration(min(ran, 1e9))*time.Second, busy-used)
	m := FromCounters(EarlierUsage, cgroup.CPUCounters{HasUsage: true}, 0, QuotaFor(c, limit),
		c.FileEvidence(c.Groups.Pod.File("cpu.stat"), "usage_usec", fmt.Sprint(used), means), c.PodField(k.Field("spec")+".resources.limits.cpu", k.Resources.Limits.Cpu().String(), ""))
	m.UsedCPUs = float64(used) / 1e6 / ran
	m.UsedOfQuota = m.UsedCPUs / limit
	return m, m.Throttles()
}

// usageUsec returns a cgroup's total CPU time, usage_usec of cpu.stat.
func usageUsec(g cgroup.Group) (uint64, bool) {
	stat, err := g.CPUStat()
	used, ok := stat.UsageUsec()
	return min(used, 1<<62), err == nil && ok
}
