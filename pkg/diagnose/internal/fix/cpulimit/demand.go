package cpulimit

import (
	"fmt"
	"math"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// demand estimates how much CPU a throttled container, or pod, would use without its quota. Usage cannot show that, because the quota caps
// it. The number of runnable threads does: each can use at most one CPU.
type demand struct {
	cputime.Measurement
	cpus    int // that it may run on, 0 if unknown
	threads Threads
	// runnable is the average number of runnable threads by schedstat, 0 if unknown.
	runnable float64
	// busyThreads is how many threads were runnable for a noticeable part of the sample.
	busyThreads int
}

// demandOf combines a CPU throttling measurement with the container's usable CPUs and thread activity, to estimate its CPU demand.
func demandOf(pod *facts.Pod, m cputime.Measurement) demand {
	container := m.Container
	d := demand{Measurement: m, cpus: cputime.UsableCPUs(pod, container.Name)}
	// The threads that the node sees of a sandboxed pod are those of the sandbox.
	if !pod.Sandboxed {
		switch {
		case container.Name != "":
			d.threads = ThreadsOf(pod, container.Container)
		case m.Level != nil:
			d.threads.count = taskCount(m.Level.Group)
		}
	}
	if len(container.Levels) == 0 {
		return d
	}
	// The pod's and the container's quota each count only their own part of the wait; cpu.stat.local has both.
	throttledInSample := m.Sampled() && m.Throttled > 0
	if local, ok := pod.GrowthOf(container.OwnLevel().Group, facts.LocalThrottled); ok && throttledInSample && local.Usec > m.ThrottledUsec {
		d.ThrottledUsec = local.Usec
		d.MeanStallUsec = float64(local.Usec) / float64(m.Throttled)
	}
	if activity, ok := profile.Of(pod, container.Container).ThreadActivity(); ok {
		d.runnable = activity.AverageRunnable()
		const minBusyShare = 0.05
		d.busyThreads = activity.CountBusy(minBusyShare)
	}
	return d
}

// averageUsage returns the average usage in CPUs: over wall time if that is known, else over the CFS periods in which the cgroup ran.
func (d demand) averageUsage() float64 {
	if d.WallUsec > 0 {
		return d.UsedCPUs
	}
	return d.UsedOfQuota * d.LimitCPUs()
}

// concurrentCPUs estimates how many CPUs the threads needed at the same time, 0 if unknown. It also returns the calculation as text.
func (d demand) concurrentCPUs() (int, string) {
	const tolerance = 0.1 // An estimate of up to this many CPUs above a whole number is rounded down.
	needed, calculation := d.cpusFromThrottledTime()
	if d.runnable > needed {
		needed = d.runnable
		calculation = fmt.Sprintf("by schedstat, %.1f threads were runnable on average", d.runnable)
	}
	if d.threads.MaxParallel() == 1 && d.LimitCPUs() < 1 {
		return 1, "it has one thread"
	}
	if needed == 0 {
		return 0, ""
	}
	n := max(int(math.Ceil(min(needed, maxCPUs)-tolerance)), 1)
	for _, upperBound := range []int{d.threads.MaxParallel(), d.cpus} {
		// A thread count that is too low to reach the limit must be from another moment, so it is ignored.
		if float64(upperBound) > d.LimitCPUs() && upperBound < n {
			n = upperBound
		}
	}
	if float64(n) < needed-tolerance {
		calculation += fmt.Sprintf(", but it has no more threads or CPUs than %d", n)
	}
	return n, calculation
}

// cpusFromThrottledTime estimates the CPUs that the threads needed as their running time plus their throttled time, per CFS period.
// For bursts, it counts only the throttled periods. It also returns the calculation as text. It returns 0 if nothing was throttled.
func (d demand) cpusFromThrottledTime() (needed float64, calculation string) {
	t := d.Throttle
	wasThrottled := t.ThrottledUsec != 0 && t.Throttled != 0
	switch {
	case wasThrottled && d.Steady() && t.HasUsage:
		needed = (float64(t.UsageUsec) + float64(t.ThrottledUsec)) / float64(t.Periods) / float64(d.Max.Period)
		calculation = fmt.Sprintf("(%s running + %s throttled) / (%d × %s) = %s", check.Usec(float64(t.UsageUsec)), check.Usec(float64(t.ThrottledUsec)), t.Periods, check.Usec(float64(d.Max.Period)), check.Cores(needed))
	case wasThrottled:
		needed = (float64(d.Max.Quota) + t.MeanStallUsec) / float64(d.Max.Period)
		calculation = fmt.Sprintf("in an average throttled period, (%d µs running + %s throttled) / %d µs = %s", d.Max.Quota, check.Usec(t.MeanStallUsec), d.Max.Period, check.Cores(needed))
	}
	return needed, calculation
}

// maxCPUs caps a number of CPUs before it is converted to an integer.
const maxCPUs = 1 << 16

// modestCPULimit is a limit, in CPUs, that is modest on any node.
const modestCPULimit = 4

// proposedLimit returns the CPU limit to recommend, in whole CPUs. enough is false if the threads may need even more.
func (d demand) proposedLimit() (cpus int, enough bool) {
	nextWholeCPU := int(min(d.LimitCPUs(), maxCPUs)) + 1
	concurrent, _ := d.concurrentCPUs()
	_, fittingThreads, tooMany := d.oversizedPool()
	maxForBacklog := max(modestCPULimit, 4*int(math.Ceil(min(d.LimitCPUs(), maxCPUs))))
	maxForOversizedPool := max(modestCPULimit, 2*fittingThreads)
	switch {
	case concurrent == 0: // The demand is unknown, so double the limit, up to the usable CPUs.
		cpus = max(nextWholeCPU, int(math.Ceil(2*min(d.LimitCPUs(), maxCPUs))))
		if d.cpus >= nextWholeCPU {
			cpus = min(cpus, d.cpus)
		}
		return cpus, false
	case tooMany && d.LimitCPUs() >= 1 && concurrent > maxForOversizedPool:
		return maxForOversizedPool, false // the work fits the limit, so a CPU for each thread would be far too much
	case d.Steady() && concurrent > maxForBacklog:
		return maxForBacklog, false // a backlog makes every thread runnable, whatever the load needs
	}
	return max(concurrent, nextWholeCPU), true
}

// oversizedPool returns the thread pool that causes the throttling, if any, and the number of threads that fits the limit. A pool is
// oversized if it busy-waits, or if average usage fits the limit but far more threads run at once. A limit below one CPU must be raised
// even for one thread, so it then reports only a known pool with more than modestCPULimit concurrent threads.
func (d demand) oversizedPool() (pool threadPool, fittingThreads int, ok bool) {
	fittingThreads = max(int(min(d.LimitCPUs(), maxCPUs)), 1)
	concurrent, _ := d.concurrentCPUs()
	pool, ok = d.threads.findPoolLargerThan(fittingThreads, concurrent, d.cpus)
	// OpenMP may start a thread for each core, which is half of the CPUs, and not all are runnable at every moment.
	if wholePoolRuns := concurrent >= d.cpus/3 && concurrent >= modestCPULimit*fittingThreads; pool.busyWaits && wholePoolRuns && d.LimitCPUs() >= 1 {
		return pool, fittingThreads, true
	}
	farMoreRun := concurrent >= max(2*fittingThreads, fittingThreads+2)
	if d.Steady() || !farMoreRun || !d.usageFitsThreads(fittingThreads) {
		return threadPool{}, 0, false
	}
	knownLargePool := concurrent > modestCPULimit && pool.condition == ""
	return pool, fittingThreads, ok && (d.LimitCPUs() >= 1 || knownLargePool)
}

// usageFitsThreads reports whether the average usage is known, and at most 80% of one CPU for each thread.
func (d demand) usageFitsThreads(threads int) bool {
	const headroom = 0.8
	return d.HasUsage && d.averageUsage() <= headroom*float64(threads)
}

// Keys of the causes, for scan and JSON.
const (
	steadyDemand   = "SteadyDemand"
	bursts         = "Bursts"
	tooManyThreads = "TooManyThreads"
)

// cause is why a quota is exhausted.
type cause struct {
	key, text  string
	confidence report.Confidence
}

// classifyCause classifies the throttling as steady demand, bursts or too many threads, with an explanation and a confidence.
func (d demand) classifyCause() cause {
	n, _ := d.concurrentCPUs()
	pool, _, tooMany := d.oversizedPool()
	threads := d.describeThreads(n, pool, tooMany)
	usecToSpendQuota := math.Round(float64(d.Max.Quota)/float64(max(n, 1))/100) * 100 // rounded to 0.1 ms
	quotaText := fmt.Sprintf("the quota in %s of a %s period", check.Usec(usecToSpendQuota), check.Usec(float64(d.Max.Period)))
	confidence := d.causeConfidence()
	// The count is rounded, so it can be one that would never exhaust the quota.
	countExplainsBursts := n > 0 && usecToSpendQuota < float64(d.Max.Period)
	switch {
	case n == 0 && d.Steady():
		return cause{steadyDemand, "Demand is above the limit; by how much was not measured.", confidence}
	case !d.Steady() && !countExplainsBursts && confidence == report.Possible:
		return cause{bursts, check.NotDetermined + ". Bursts spend the quota before the period ends, or demand is steady between idle phases. A sample under load decides.", confidence}
	case !d.Steady() && !countExplainsBursts:
		return cause{bursts, "Bursts spend the quota before the period ends.", confidence}
	case tooMany:
		// The threads are counted, but which pool they belong to is inferred.
		if confidence == report.Proven {
			confidence = report.Likely
		}
		return cause{tooManyThreads, fmt.Sprintf("%s run at once and spend %s.", threads, quotaText), confidence}
	case d.Steady() && n == 1:
		return cause{steadyDemand, "Steady demand from one thread at a time, which can use 1 CPU.", confidence}
	case d.Steady():
		return cause{steadyDemand, fmt.Sprintf("Steady demand: %s run at once, and each can use 1 CPU.", threads), confidence}
	case n == 1:
		return cause{bursts, "Bursts. One thread spends " + quotaText + ".", confidence}
	}
	return cause{bursts, fmt.Sprintf("Bursts. %s run at once and spend %s.", threads, quotaText), confidence}
}

// describeThreads returns a phrase for n concurrent threads, with their origin if that is known. tooMany is set if pool is oversized.
// The phrase starts with "At least" if the number of usable CPUs capped n.
func (d demand) describeThreads(n int, pool threadPool, tooMany bool) string {
	threads := check.Plural(n, "thread")
	if tooMany {
		threads += " (" + pool.origin + ")"
	} else if p, ok := d.threads.findPoolLargerThan(int(math.Ceil(min(d.LimitCPUs(), maxCPUs))), 0, d.cpus); ok && n > 1 {
		threads += " (" + p.origin + ")"
	} else if d.hasThreadPerCPU() {
		threads += " (most likely one for each of the node's CPUs)"
	}
	if n == d.cpus && n > 1 && d.threads.MaxParallel() != n {
		threads = "At least " + threads
	}
	return threads
}

// causeConfidence returns how certain it is that the measurement separates steady demand from bursts.
func (d demand) causeConfidence() report.Confidence {
	const nearQuotaShare = 0.9
	staysNearQuota := !d.Intermittent() && d.UsedOfQuota >= nearQuotaShare
	cumulative := d.Window == cputime.Lifetime || d.Window == cputime.EarlierRuns || d.Window == cputime.PastedReadings
	switch {
	case !d.Steady() && (cumulative || !d.HasUsage):
		return report.Possible // Steady demand between idle phases would look the same.
	case !d.Steady() && staysNearQuota:
		return report.Likely // Steady demand that sometimes waits for a CPU leaves as much unused.
	case !d.HasUsage:
		return report.Likely
	}
	return report.Proven
}

// hasThreadPerCPU reports whether the number of busy threads equals the number of usable CPUs, or that number plus a main thread.
// It is false for few threads, and if the limit covers all the CPUs.
func (d demand) hasThreadPerCPU() bool {
	matches := d.busyThreads == d.cpus || d.busyThreads == d.cpus+1
	return d.busyThreads >= modestCPULimit && matches && float64(d.cpus) > d.LimitCPUs()
}
