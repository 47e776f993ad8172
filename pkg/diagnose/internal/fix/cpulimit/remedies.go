package cpulimit

import (
	"fmt"
	"math"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Remedies are the ways to end the throttling of a container or pod, the cheapest that is expected to work first.
func Remedies(c *facts.Pod, m cputime.Measurement) []check.Remedy { return demandOf(c, m).remedies(c) }

func (d demand) remedies(c *facts.Pod) []check.Remedy {
	if !d.Limited() {
		return nil
	}
	if now := specLimit(c, d.Container.Name); d.Window == cputime.HistoryPeak && now > 1.01*d.Limit() {
		return []check.Remedy{check.NoChange(fmt.Sprintf("No change is needed if that is enough: limits.cpu is now %s.", check.Cores(now)))}
	}
	if step, _ := d.proposedLimit(); specLimit(c, d.Container.Name) >= float64(step) {
		return []check.Remedy{{Summary: fmt.Sprintf("Check why the limit of %s in the pod's spec is not in effect. A resize may be pending.", check.Cores(specLimit(c, d.Container.Name))),
			Steps: change.Describe(change.Pod(c.Object.Namespace, c.Object.Name))}}
	}
	pool, n, tooMany := d.oversizedPool()
	settable := tooMany && d.threads.canSet(pool)
	var instead []check.Remedy
	if tooMany && !settable {
		instead = []check.Remedy{d.poolAlternative(pool, n)}
	} else if atOnce, _ := d.concurrentCPUs(); !tooMany {
		instead = d.threads.smoothing(atOnce, d.Limit())
	}
	raise := d.raiseRemedy(c, len(instead) == 0)
	if d.Container.Name == "" || c.Sandboxed {
		return append([]check.Remedy{raise}, instead...)
	}
	remove, removable := d.removeRemedy(c)
	if settable {
		return []check.Remedy{d.threads.warned(d.poolRemedy(c, pool, n), pool), raise, remove}
	}
	if tooMany && d.Limit() >= 1 {
		if fewer := d.poolSetting(pool, n); len(fewer.Settings)+len(fewer.Steps) > 0 {
			return []check.Remedy{fewer, raise, remove}
		}
	}
	out := []check.Remedy{raise, remove}
	// A limit for the bursts would cap nothing if it is all CPUs, and little if it is many times the usage.
	if step, enough := d.proposedLimit(); removable && !d.Steady() && enough && (step >= d.cpus && d.cpus > 0 || step > ordinaryStep && float64(step) > 4*d.Limit()) {
		out[0], out[1] = remove, raise
	}
	if len(instead) == 0 {
		instead = threadAdvice(d)
	}
	return append(out, instead...)
}

// raiseRemedy is one step to a limit that the runnable threads cannot reach. With namesPool, it mentions a pool that is larger still.
func (d demand) raiseRemedy(c *facts.Pod, namesPool bool) check.Remedy {
	step, enough := d.proposedLimit()
	n, how := d.concurrentCPUs()
	summary := fmt.Sprintf("Raise limits.cpu, so that %s can run without throttling.", check.Plural(step, "thread"))
	effect := check.Capitalize(how) + "."
	var resized threadPool
	switch {
	case n == 0:
		summary, effect = "Raise limits.cpu by a generous step.", "The quota caps usage, and neither the throttled time nor the runnable threads were read, so demand is unknown."
	case !enough:
		summary = "Raise limits.cpu by a generous step."
		if pool, ok := d.threads.poolAbove(step, n, d.cpus); ok && d.threads.canSet(pool) {
			resized = pool
			summary = fmt.Sprintf("Raise limits.cpu, and set %s to match.", check.Join(pool.variables))
		} else if ok && pool.condition == "" && namesPool {
			summary += fmt.Sprintf(" Also consider lowering %s to %d.", check.Join(pool.variables), step)
		}
	}
	if n > 0 && !d.Steady() && d.Periods < 100 {
		effect += fmt.Sprintf(" This is based on only %s.", check.Plural(d.Periods, "period"))
	}
	if n > 0 && !d.Sampled() && d.Periods > 0 && d.Window != cputime.HistoryPeak {
		effect += " This is based on averages over the cgroup's lifetime, which mix busy and idle times."
	}
	r := setLimit(c, d.Container.Name, summary, effect, float64(step), resized.env(step)...)
	r.Guessed = !enough
	return d.threads.warned(r, resized)
}

// removeRemedy is the fix that removes limits.cpu. It has a command, and returns true, only if the limit is known to stay removed.
func (d demand) removeRemedy(c *facts.Pod) (check.Remedy, bool) {
	const effect = "Without a quota there is no throttling. Runtimes that size their threads by the limit then count the node's CPUs."
	summary := "Remove limits.cpu. Busy CPUs are still shared by requests.cpu."
	if !d.Steady() && d.HasUsage {
		summary = "Remove limits.cpu: the bursts are short, and busy CPUs are still shared by requests.cpu."
	}
	if r, ok := fix.RemoveLimit(c, d.Container.Name, summary, corev1.ResourceCPU); ok {
		r.Effect = effect
		return r, true
	}
	r := check.Remedy{Summary: "Remove limits.cpu and keep the request, unless a LimitRange or ResourceQuota requires a limit.", Effect: effect}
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

// poolAlternative names the settings that would size a pool to the limit.
func (d demand) poolAlternative(pool threadPool, n int) check.Remedy {
	switch variables := check.Join(pool.variables); {
	case pool.sizing != nil && d.Limit() < 1:
		return setting.Fit(*pool.sizing, 1).AsAlternative("With a limit of 1 CPU")
	case pool.sizing != nil:
		return setting.Fit(*pool.sizing, uint64(n)).AsAlternative("To keep the limit")
	case d.Limit() < 1:
		return check.Instead(fmt.Sprintf("To need only 1 CPU, set %s to 1 and limits.cpu to 1.", variables))
	case pool.condition != "":
		return check.Instead(fmt.Sprintf("%s, setting %s to %d is enough.", pool.condition, variables, n))
	default:
		return check.Instead(fmt.Sprintf("To keep the limit, set %s to %d.", variables, n))
	}
}

// poolSetting is the advice to size a pool to the present limit, where no command may do that.
func (d demand) poolSetting(pool threadPool, n int) check.Remedy {
	r := check.Remedy{Short: "run fewer threads", Effect: d.poolEffect(n),
		Summary: fmt.Sprintf("Keep the limit, and set %s to %d, so that the threads fit it.", check.Join(pool.variables), n)}
	for _, v := range pool.env(n) {
		r.Settings = append(r.Settings, report.Setting{Name: v.Name, Value: v.Value, Argument: v.Name + "=" + v.Value})
	}
	switch {
	case pool.sizing != nil:
		r = setting.Fit(*pool.sizing, uint64(n)).Remedy(fmt.Sprintf("Run %s at once, which fits the limit.", check.Plural(n, "thread")), corev1.ResourceRequirements{})
		r.Short, r.Effect = "run fewer threads", d.poolEffect(n)
	case pool.condition != "":
		r.Summary = fmt.Sprintf("Keep the limit, and run at most %s at once. %s, set %s to %d.", check.Plural(n, "thread"), pool.condition, check.Join(pool.variables), n)
	}
	return r
}

func (d demand) poolEffect(n int) string {
	if !d.usageFitsThreads(n) {
		return fmt.Sprintf("Idle OpenMP threads busy-wait, so they spend any quota. %d × %s cannot exceed the quota of %s. If the work is still too slow, raise limits.cpu and the threads together.",
			n, check.Usec(float64(d.Max.Period)), check.Usec(float64(d.Max.Quota)))
	}
	return fmt.Sprintf("%d × %s cannot exceed the quota of %s, and can deliver the average usage of %s. A burst takes about as long, but no longer stops every thread.",
		n, check.Usec(float64(d.Max.Period)), check.Usec(float64(d.Max.Quota)), check.Cores(d.averageUsage()))
}

// poolRemedy sizes a pool to the limit, and raises a limit that is too low for one thread.
func (d demand) poolRemedy(c *facts.Pod, pool threadPool, n int) check.Remedy {
	if d.Limit() < 1 {
		return setLimit(c, d.Container.Name, fmt.Sprintf("Set %s to 1 and raise limits.cpu to 1 CPU, which one thread cannot exceed.", check.Join(pool.variables)),
			fmt.Sprintf("One thread can deliver the average usage of %s, and a burst ends sooner than it does under the present quota.", check.Cores(d.averageUsage())), 1, pool.env(1)...)
	}
	summary := fmt.Sprintf("Set %s to %d, so that its threads fit the limit.", check.Join(pool.variables), n)
	r := fix.Configure(c, summary, change.Resources{Container: d.Container.Name, Env: pool.env(n)})
	r.Effect = d.poolEffect(n)
	return r
}

// threadAdvice names the setting of the runtime where fewer threads are an option, but not expected to be enough.
func threadAdvice(d demand) []check.Remedy {
	fits, counted := cgroup.FittingThreads(d.Max.Quota, d.Max.Period), cgroup.CountedCPUs(d.Max.Quota, d.Max.Period)
	if n := d.threads.Parallel(); n > 0 && n <= fits {
		return nil
	}
	effect := "Fewer threads spend the quota more evenly; the work done per second stays the same."
	if d.Limit() < 1 {
		effect += fmt.Sprintf(" One thread still exhausts a limit below one CPU when it runs for more than %s of a period.", check.Usec(float64(d.Max.Quota)))
	} else if counted != fits {
		effect += fmt.Sprintf(" Runtimes that follow the limit round it up to %d threads, which can still reach it.", counted)
	}
	return []check.Remedy{{Summary: fmt.Sprintf("Run no more than %s at once in container %s: %s.", check.Plural(fits, "thread"), d.Container.Name, d.threads.Advice(counted)), Effect: effect}}
}

// setLimit sets a container's CPU limit, or the pod-level limit if that is the one that applies.
func setLimit(c *facts.Pod, container, summary, effect string, cpus float64, env ...corev1.EnvVar) check.Remedy {
	if static, _ := c.StaticCPU(); static && cpus == math.Trunc(cpus) && alloc.QOSClass(c.Object, c.Rules) == corev1.PodQOSGuaranteed {
		effect += " In a Guaranteed pod, a whole number gives the container exclusive CPUs, which have no quota."
	}
	var r check.Remedy
	switch _, whose := c.LimitField(container, corev1.ResourceCPU); {
	case container != "" && facts.IsContainerLimit(whose):
		r = fix.RaiseLimit(c, container, summary, corev1.ResourceCPU, Quantity(cpus), env...)
	case specLimit(c, "") > 0:
		r = fix.ChangePod(c, summary, nil, corev1.ResourceList{corev1.ResourceCPU: Quantity(cpus)})
	default:
		// The pod's limit is the sum of its containers': the one that uses most gets what is missing.
		busiest, used := "", -1.0
		for _, k := range cputime.Containers(c) {
			if m := k.Own().Measure().WithContainer(c, k); m.UsedCPUs > used {
				busiest, used = k.Name, m.UsedCPUs
			}
		}
		if busiest == "" {
			return check.Remedy{Summary: "Raise limits.cpu of the busiest container; the pod's limit is the sum of all."}
		}
		r = fix.RaiseLimit(c, busiest, summary, corev1.ResourceCPU, Quantity(max(cpus, specLimit(c, busiest))))
	}
	r.Effect = effect
	return r
}

// specLimit is the limit that the spec names, which may be above the one in force.
func specLimit(c *facts.Pod, container string) float64 {
	if _, whose := c.LimitField(container, corev1.ResourceCPU); container != "" && facts.IsContainerLimit(whose) {
		for _, k := range c.Containers() {
			if k.Name == container {
				return k.Resources.Limits.Cpu().AsApproximateFloat64()
			}
		}
	}
	if c.Object.Spec.Resources == nil {
		return 0
	}
	return c.Object.Spec.Resources.Limits.Cpu().AsApproximateFloat64()
}

// Quantity rounds CPUs up: to 10m above 100m, and to 100m above 1 CPU.
func Quantity(cpus float64) resource.Quantity {
	milli := math.Ceil(cpus*1000 - 1e-6)
	step := 1.0
	switch {
	case milli > 1000:
		step = 100
	case milli > 100:
		step = 10
	}
	return *resource.NewMilliQuantity(int64(min(math.Ceil(milli/step)*step, 1e9)), resource.DecimalSI)
}
