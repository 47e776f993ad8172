package cpu

import (
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// quotaRemedies are the ways to end the throttling, the cheapest that is expected to work first.
func (c *Pod) quotaRemedies(d demand) []report.Remedy {
	if c.leastForNone(d.container) {
		return []report.Remedy{otherRuntime}
	}
	if step, _ := d.step(); c.limitOf(d.container) >= float64(step) {
		return []report.Remedy{{Summary: fmt.Sprintf("Check why the limit of %s in the pod's spec is not in effect. A resize may be pending.", check.Cores(c.limitOf(d.container))),
			Steps: change.Describe(change.Pod(c.Object.Namespace, c.Object.Name))}}
	}
	raise := c.raiseRemedy(d)
	if d.container == "" {
		return []report.Remedy{raise}
	}
	remove, removable := c.removeRemedy(d)
	if pool, n, ok := d.fewerThreads(); ok {
		return []report.Remedy{c.poolRemedy(d, pool, n), raise, remove}
	}
	out := []report.Remedy{raise, remove}
	// A limit for the bursts would cap nothing if it is all CPUs, and little if it is many times the usage.
	if step, enough := d.step(); removable && !d.steady && enough && (step >= d.cpus && d.cpus > 0 || step > 4 && float64(step) > 4*d.limit()) {
		out[0], out[1] = remove, raise
	}
	return append(out, threadAdvice(d)...)
}

// raiseRemedy is one step to a limit that the runnable threads cannot reach.
func (c *Pod) raiseRemedy(d demand) report.Remedy {
	step, enough := d.step()
	n, how := d.atOnce()
	to := check.Cores(float64(step))
	summary := fmt.Sprintf("Raise limits.cpu to %s, enough for %s at once.", to, check.Plural(step, "thread"))
	effect := check.Sentence(how) + "."
	var env []corev1.EnvVar
	switch {
	case n == 0:
		summary, effect = fmt.Sprintf("Raise limits.cpu to %s as a generous step, then run this again to see the usage.", to), "Neither the throttled time nor the runnable threads were read."
	case !enough:
		summary = fmt.Sprintf("Raise limits.cpu to %s as a generous step, then run this again.", to)
		if pool, ok := d.threads.poolAbove(step, n, d.cpus); ok && pool.condition == "" {
			env = pool.env(step)
			summary = fmt.Sprintf("Raise limits.cpu to %s and set %s to match, then run this again.", to, check.Join(pool.variables))
		}
	case d.steady:
		summary += " Then run this again to see the usage."
	}
	if t := d.throttle; n > 0 && !d.steady && t.Periods < 100 {
		effect += fmt.Sprintf(" This is based on only %s.", check.Plural(t.Periods, "period"))
	}
	if n > 0 && !d.sampled {
		effect += " This is based on averages over the cgroup's lifetime, which mix busy and idle times."
	}
	return c.setLimit(d.container, summary, effect, float64(step), env...)
}

// removeRemedy has a command, and is true, only where the limit is known to stay removed.
func (c *Pod) removeRemedy(d demand) (report.Remedy, bool) {
	const effect = "Without a quota there is no throttling. Runtimes that size their threads by the limit then count the node's CPUs."
	summary := "Remove limits.cpu. Busy CPUs are still shared by requests.cpu."
	if !d.steady && d.throttle.HasUsage {
		summary = "Remove limits.cpu: the bursts are short, and busy CPUs are still shared by requests.cpu."
	}
	if r, ok := c.RemoveLimit(d.container, summary, corev1.ResourceCPU); ok {
		r.Effect = effect
		return r, true
	}
	r := report.Remedy{Summary: "Or remove limits.cpu and keep the request, unless a LimitRange or ResourceQuota requires a limit.", Effect: effect}
	if alloc.QOSClass(c.Object, c.Rules) == corev1.PodQOSGuaranteed {
		r.Warn(report.CautionSideEffect, "The pod becomes Burstable and cannot have exclusive CPUs.")
	}
	return r, false
}

func (p threadPool) env(n int) []corev1.EnvVar {
	var out []corev1.EnvVar
	for _, name := range p.variables {
		out = append(out, corev1.EnvVar{Name: name, Value: strconv.Itoa(n)})
	}
	return out
}

// poolRemedy sizes a pool to the limit.
func (c *Pod) poolRemedy(d demand, pool threadPool, n int) report.Remedy {
	summary := fmt.Sprintf("Set %s to %d, so that its threads fit the limit.", check.Join(pool.variables), n)
	if pool.condition != "" {
		summary = fmt.Sprintf("Run at most %s at once. %s, set %s; otherwise lower its own thread count.", check.Plural(n, "thread"), pool.condition, check.Join(pool.variables))
	}
	r := c.Configure(summary, change.Resources{Container: d.container, Env: pool.env(n)})
	r.Effect = fmt.Sprintf("%d × %s cannot exceed the quota of %s, and can deliver the average usage of %s. A burst takes about as long, but no longer stops every thread.",
		n, check.Usec(float64(d.period)), check.Usec(float64(d.quota)), check.Cores(d.used()))
	return r
}

// threadAdvice names the setting of the runtime where fewer threads are an option, but not expected to be enough.
func threadAdvice(d demand) []report.Remedy {
	fits, counted := cgroup.FittingThreads(d.quota, d.period), cgroup.CountedCPUs(d.quota, d.period)
	if n := d.threads.parallel(); n > 0 && n <= fits {
		return nil
	}
	effect := "Fewer threads spend the quota more evenly; the work done per second stays the same."
	if d.limit() < 1 {
		effect += fmt.Sprintf(" One thread still exhausts a limit below one CPU when it runs for more than %s of a period.", check.Usec(float64(d.quota)))
	} else if counted != fits {
		effect += fmt.Sprintf(" Runtimes that follow the limit round it up to %d threads, which can still reach it.", counted)
	}
	return []report.Remedy{{Summary: fmt.Sprintf("Or run no more than %s at once in container %s: %s.", check.Plural(fits, "thread"), d.container, d.threads.knob(counted)), Effect: effect}}
}

// setLimit gives a container, or the pod where the limit is its, so much CPU.
func (c *Pod) setLimit(container, summary, effect string, cpus float64, env ...corev1.EnvVar) report.Remedy {
	if static, _ := c.StaticCPU(); static && wholeMilli(cpus)%1000 == 0 && alloc.QOSClass(c.Object, c.Rules) == corev1.PodQOSGuaranteed {
		effect += " In a Guaranteed pod, a whole number gives the container exclusive CPUs, which have no quota."
	}
	var r report.Remedy
	switch _, whose := c.LimitField(container, corev1.ResourceCPU); {
	case container != "" && facts.OfContainer(whose):
		r = c.RaiseLimit(container, summary, corev1.ResourceCPU, cpuQuantity(cpus), env...)
	case c.limitOf("") > 0:
		r = c.ChangePod(summary, nil, corev1.ResourceList{corev1.ResourceCPU: cpuQuantity(cpus)})
	default:
		// The pod's limit is the sum of its containers': the one that uses most gets what is missing.
		busiest, used := "", -1.0
		for _, k := range c.CPU() {
			if t, _ := k.Own().RateOrLifetime(); t.UsedCPUs > used {
				busiest, used = k.Name, t.UsedCPUs
			}
		}
		r = c.RaiseLimit(busiest, summary, corev1.ResourceCPU, cpuQuantity(max(cpus, c.limitOf(busiest))))
	}
	r.Effect = effect
	return r
}

func cpuQuantity(cpus float64) resource.Quantity {
	return *resource.NewMilliQuantity(wholeMilli(cpus), resource.DecimalSI)
}
