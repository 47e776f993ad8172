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

// demandOf combines a throttling measurement with the container's usable CPUs and thread activity.
func demandOf(c *facts.Pod, m cputime.Measurement) demand {
	k := m.Container
	d := demand{Measurement: m, cpus: cputime.UsableCPUs(c, k.Name)}
	switch {
	case c.Sandboxed: // the threads that the node sees are those of the sandbox
	case k.Name != "":
		d.threads = ThreadsOf(c, k.Container)
	case m.Level != nil:
		d.threads.count = tasksIn(m.Level.Group)
	}
	if len(k.Levels) == 0 {
		return d
	}
	// The pod's and the container's quota each count only their own part of the wait; cpu.stat.local has both.
	throttledInSample := m.Sampled() && m.Throttled > 0
	if local, ok := c.GrowthOf(k.Own().Group, facts.LocalThrottled); ok && throttledInSample && local.Usec > m.ThrottledUsec {
		d.ThrottledUsec, d.MeanStallUsec = local.Usec, float64(local.Usec)/float64(m.Throttled)
	}
	if a, ok := profile.Of(c, k.Container).Activity(); ok {
		d.runnable, d.busyThreads = a.Runnable(), a.Busy(0.05)
	}
	return d
}

// averageUsage is the average usage in CPUs: over wall time where that is known, else over the periods in which it ran.
func (d demand) averageUsage() float64 {
	if d.WallUsec > 0 {
		return d.UsedCPUs
	}
	return d.UsedOfQuota * d.Limit()
}

// concurrentCPUs estimates how many CPUs the threads needed at the same time, 0 if unknown. It also returns the calculation as text.
func (d demand) concurrentCPUs() (int, string) {
	const clockSkew = 0.1
	t, wanted, how := d.Throttle, 0.0, ""
	switch {
	case t.ThrottledUsec == 0 || t.Throttled == 0:
	case d.Steady() && t.HasUsage:
		wanted = (float64(t.UsageUsec) + float64(t.ThrottledUsec)) / float64(t.Periods) / float64(d.Max.Period)
		how = fmt.Sprintf("(%s running + %s throttled) / (%d × %s) = %s", check.Usec(float64(t.UsageUsec)), check.Usec(float64(t.ThrottledUsec)), t.Periods, check.Usec(float64(d.Max.Period)), check.Cores(wanted))
	default:
		wanted = (float64(d.Max.Quota) + t.MeanStallUsec) / float64(d.Max.Period)
		how = fmt.Sprintf("in an average throttled period, (%d µs running + %s throttled) / %d µs = %s", d.Max.Quota, check.Usec(t.MeanStallUsec), d.Max.Period, check.Cores(wanted))
	}
	if d.runnable > wanted {
		wanted, how = d.runnable, fmt.Sprintf("by schedstat, %.1f threads were runnable on average", d.runnable)
	}
	if d.threads.Parallel() == 1 && d.Limit() < 1 {
		return 1, "it has one thread"
	}
	if wanted == 0 {
		return 0, ""
	}
	n := max(int(math.Ceil(min(wanted, 1<<16)-clockSkew)), 1)
	for _, most := range []int{d.threads.Parallel(), d.cpus} {
		// Threads that together cannot reach the limit were counted at another moment.
		if float64(most) > d.Limit() && most < n {
			n = most
		}
	}
	if float64(n) < wanted-clockSkew {
		how += fmt.Sprintf(", but it has no more threads or CPUs than %d", n)
	}
	return n, how
}

// ordinaryStep is a limit, in CPUs, that is modest on any node.
const ordinaryStep = 4

// proposedLimit is the limit to set, in whole CPUs. enough is false if the threads may need even more.
func (d demand) proposedLimit() (cpus int, enough bool) {
	above := int(min(d.Limit(), 1<<16)) + 1
	n, _ := d.concurrentCPUs()
	_, fits, tooMany := d.oversizedPool()
	switch most := max(ordinaryStep, 4*int(math.Ceil(min(d.Limit(), 1<<16)))); {
	case n == 0:
		cpus = max(above, int(math.Ceil(2*min(d.Limit(), 1<<16))))
		if d.cpus >= above {
			cpus = min(cpus, d.cpus)
		}
		return cpus, false
	case tooMany && d.Limit() >= 1 && n > max(ordinaryStep, 2*fits):
		return max(ordinaryStep, 2*fits), false // the work fits the limit, so a CPU for each thread would be far too much
	case d.Steady() && n > most:
		return most, false // a backlog makes every thread runnable, whatever the load needs
	}
	return max(n, above), true
}

// oversizedPool finds an oversized thread pool, and the size that fits: average usage fits the limit, but far more threads run at once.
// Below one CPU even a single thread exhausts the quota, so the limit must rise too; that is worthwhile only for a known pool that is too
// large for an ordinary raise. A pool that busy-waits is the cause at any usage.
func (d demand) oversizedPool() (pool threadPool, fits int, ok bool) {
	fits = max(int(min(d.Limit(), 1<<16)), 1)
	n, _ := d.concurrentCPUs()
	pool, ok = d.threads.poolAbove(fits, n, d.cpus)
	// OpenMP may start a thread for each core, which is half of the CPUs, and not all are runnable at every moment.
	if wholePoolRuns := n >= d.cpus/3 && n >= ordinaryStep*fits; pool.spins && wholePoolRuns && d.Limit() >= 1 {
		return pool, fits, true
	}
	if d.Steady() || n < max(2*fits, fits+2) || !d.usageFitsThreads(fits) {
		return threadPool{}, 0, false
	}
	knownLargePool := n > ordinaryStep && pool.condition == ""
	return pool, fits, ok && (d.Limit() >= 1 || knownLargePool)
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

// cause classifies the throttling as steady demand, bursts or too many threads, with an explanation and a confidence.
func (d demand) cause() cause {
	n, _ := d.concurrentCPUs()
	threads := check.Plural(n, "thread")
	pool, _, tooMany := d.oversizedPool()
	if tooMany {
		threads += " (" + pool.origin + ")"
	} else if p, ok := d.threads.poolAbove(int(math.Ceil(min(d.Limit(), 1<<16))), 0, d.cpus); ok && n > 1 {
		threads += " (" + p.origin + ")"
	} else if d.hasThreadPerCPU() {
		threads += " (most likely one for each of the node's CPUs)"
	}
	if n == d.cpus && n > 1 && d.threads.Parallel() != n {
		threads = "At least " + threads
	}
	lasts := fmt.Sprintf("the quota in %s of a %s period", check.Usec(math.Round(float64(d.Max.Quota)/float64(max(n, 1))/100)*100), check.Usec(float64(d.Max.Period)))
	sure := report.Proven
	if !d.HasUsage {
		sure = report.Likely
	}
	if totals := d.Window == cputime.Lifetime || d.Window == cputime.EarlierRuns; !d.Steady() && (totals || !d.HasUsage) {
		sure = report.Possible // a phase of steady demand among quiet ones looks the same
	}
	switch {
	case n == 0 && d.Steady():
		return cause{steadyDemand, "Demand is above the limit; by how much was not measured.", sure}
	case n == 0:
		return cause{bursts, "Bursts spend the quota before the period ends.", sure}
	case tooMany:
		// The threads are counted, but which pool they belong to is inferred.
		if sure == report.Proven {
			sure = report.Likely
		}
		return cause{tooManyThreads, fmt.Sprintf("%s run at once and spend %s.", threads, lasts), sure}
	case d.Steady() && n == 1:
		return cause{steadyDemand, "Steady demand from one thread at a time, which can use up to 1 CPU.", sure}
	case d.Steady():
		return cause{steadyDemand, fmt.Sprintf("Steady demand. %s are runnable at once, and each can use 1 CPU.", threads), sure}
	case n == 1:
		return cause{bursts, "Bursts. One thread spends " + lasts + ".", sure}
	}
	return cause{bursts, fmt.Sprintf("Bursts. %s run at once and spend %s.", threads, lasts), sure}
}

// hasThreadPerCPU reports whether the busy threads are as many as the usable CPUs, with or without a main thread.
func (d demand) hasThreadPerCPU() bool {
	matches := d.busyThreads == d.cpus || d.busyThreads == d.cpus+1
	return d.busyThreads >= ordinaryStep && matches && float64(d.cpus) > d.Limit()
}
