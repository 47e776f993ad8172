package cpu

import (
	"fmt"
	"math"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// demand is what a throttled container, or pod, would use without its quota. Usage cannot show that, because the quota caps it.
// The threads that were runnable do: each can use one CPU at most.
type demand struct {
	container     string // "" for the pod
	quota, period uint64
	throttle      cgroup.Throttle
	sampled       bool
	steady        bool
	cpus          int // that it may run on, 0 where not known
	threads       runtimeThreads
	// runnable is the average number of runnable threads by schedstat, 0 where not known.
	runnable float64
}

func newDemand(container string, m cgroup.CPUMax, t cgroup.Throttle, sampled bool, cpus int) demand {
	code, _ := cputime.Classify(t, m.Quota, m.Period)
	return demand{container: container, quota: m.Quota, period: m.Period, throttle: t, sampled: sampled, steady: code == report.CPUQuotaThrottled, cpus: cpus}
}

// demandOf adds what the container's own files show.
func (c *Pod) demandOf(v quotaVerdict) demand {
	d := newDemand(v.container.Name, v.level.Max, v.throttle, v.sampled, c.cpusOf(v.container))
	d.threads = v.threads
	// The pod's and the container's quota each count only their own part of the wait; cpu.stat.local has both.
	if local, ok := c.GrowthOf(v.container.Own().Group, facts.LocalThrottled); ok && v.sampled && d.throttle.Throttled > 0 && local.Usec > d.throttle.ThrottledUsec {
		d.throttle.ThrottledUsec, d.throttle.MeanStallUsec = local.Usec, float64(local.Usec)/float64(d.throttle.Throttled)
	}
	if a, ok := profile.Of(c.Pod, v.container.Container).Activity(); ok {
		d.runnable = a.Runnable()
	}
	return d
}

func (d demand) limit() float64 { return float64(d.quota) / float64(max(d.period, 1)) }

// used is the average usage in CPUs: over wall time where that is known, else over the periods in which it ran.
func (d demand) used() float64 {
	if d.throttle.WallUsec > 0 {
		return d.throttle.UsedCPUs
	}
	return d.throttle.UsedOfQuota * d.limit()
}

// atOnce is how many CPUs its threads wanted at the same time, with the arithmetic. It is 0 where nothing shows that.
func (d demand) atOnce() (int, string) {
	const clockSkew = 0.1
	t, wanted, how := d.throttle, 0.0, ""
	switch {
	case t.ThrottledUsec == 0 || t.Throttled == 0:
	case d.steady && t.HasUsage:
		wanted = (float64(t.UsageUsec) + float64(t.ThrottledUsec)) / float64(t.Periods) / float64(d.period)
		how = fmt.Sprintf("(%s running + %s throttled) / (%d × %s) = %s", check.Usec(float64(t.UsageUsec)), check.Usec(float64(t.ThrottledUsec)), t.Periods, check.Usec(float64(d.period)), check.Cores(wanted))
	default:
		wanted = (float64(d.quota) + t.MeanStallUsec) / float64(d.period)
		how = fmt.Sprintf("in an average throttled period, (%d µs running + %s throttled) / %d µs = %s", d.quota, check.Usec(t.MeanStallUsec), d.period, check.Cores(wanted))
	}
	if d.runnable > wanted {
		wanted, how = d.runnable, fmt.Sprintf("by schedstat, %.1f threads were runnable on average", d.runnable)
	}
	if d.threads.parallel() == 1 && d.limit() < 1 {
		return 1, "it has one thread"
	}
	if wanted == 0 {
		return 0, ""
	}
	n := max(int(math.Ceil(min(wanted, 1<<16)-clockSkew)), 1)
	for _, most := range []int{d.threads.parallel(), d.cpus} {
		// Threads that together cannot reach the limit were counted at another moment.
		if float64(most) > d.limit() && most < n {
			n = most
		}
	}
	if float64(n) < wanted-clockSkew {
		how += fmt.Sprintf(", but it has no more threads or CPUs than %d", n)
	}
	return n, how
}

// step is the limit to set, in whole CPUs. enough is false if the threads may want more still.
func (d demand) step() (cpus int, enough bool) {
	above := int(min(d.limit(), 1<<16)) + 1
	n, _ := d.atOnce()
	switch most := max(4, 4*int(math.Ceil(min(d.limit(), 1<<16)))); {
	case n == 0:
		cpus = max(above, int(math.Ceil(2*min(d.limit(), 1<<16))))
		if d.cpus >= above {
			cpus = min(cpus, d.cpus)
		}
		return cpus, false
	case d.steady && n > most:
		return most, false // a backlog makes every thread runnable, whatever the load needs
	}
	return max(n, above), true
}

// fewerThreads finds a pool whose size is the cause: the work fits the limit, but far more threads than that run at once. Two threads
// in place of one are no such case, and below one CPU a single thread exhausts the quota too.
func (d demand) fewerThreads() (threadPool, int, bool) {
	const headroom = 0.8
	fits := int(min(d.limit(), 1<<16))
	n, _ := d.atOnce()
	if d.steady || fits < 1 || n < max(2*fits, fits+2) || !d.throttle.HasUsage || d.used() > headroom*float64(fits) {
		return threadPool{}, 0, false
	}
	p, ok := d.threads.poolAbove(fits, n, d.cpus)
	return p, fits, ok
}

// cause names it for scan and JSON, and says it in a sentence.
func (d demand) cause() (key, text string) {
	n, _ := d.atOnce()
	threads := check.Plural(n, "thread")
	pool, _, tooMany := d.fewerThreads()
	if tooMany {
		threads += " (" + pool.origin + ")"
	} else if p, ok := d.threads.poolAbove(int(math.Ceil(min(d.limit(), 1<<16))), 0, d.cpus); ok && n > 1 {
		threads += " (" + p.origin + ")"
	}
	if n == d.cpus && n > 1 && d.threads.parallel() != n {
		threads = "At least " + threads
	}
	lasts := fmt.Sprintf("the quota in %s of a %s period", check.Usec(math.Round(float64(d.quota)/float64(max(n, 1))/100)*100), check.Usec(float64(d.period)))
	switch {
	case n == 0 && d.steady:
		return "SteadyDemand", "Demand is above the limit; by how much was not measured."
	case n == 0:
		return "Bursts", "Bursts spend the quota before the period ends."
	case tooMany:
		return "TooManyThreads", fmt.Sprintf("%s run at once and spend %s.", threads, lasts)
	case d.steady && n == 1:
		return "SteadyDemand", "Steady demand from one thread at a time, which can use up to 1 CPU."
	case d.steady:
		return "SteadyDemand", fmt.Sprintf("Steady demand. %s are runnable at once, and each can use 1 CPU.", threads)
	case n == 1:
		return "Bursts", "Bursts. One thread spends " + lasts + "."
	}
	return "Bursts", fmt.Sprintf("Bursts. %s run at once and spend %s.", threads, lasts)
}

// explain gives a finding its cause and its fixes. The cause follows the first figure, because later ones give way on a full screen.
func (c *Pod) explain(f *report.Finding, d demand) {
	key, text := d.cause()
	at := min(1, len(f.Figures))
	f.Key, f.Figures = key, append(f.Figures[:at:at], append([]report.Figure{report.FigureCause.Row(text)}, f.Figures[at:]...)...)
	if key == "TooManyThreads" {
		f.ShortFix = "run fewer threads"
	}
	f.Remedies = c.quotaRemedies(d)
}
