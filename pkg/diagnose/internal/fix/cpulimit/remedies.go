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

// Fixes returns the fixes for the CPU throttling of a container or pod, starting with the cheapest that is expected to work.
func Fixes(pod *facts.Pod, m cputime.Measurement) []check.Remedy {
	return demandOf(pod, m).fixes(pod)
}

// fixes returns the fixes for the throttling, best first: raise the CPU limit, remove it, or run fewer threads.
func (d demand) fixes(pod *facts.Pod) []check.Remedy {
	if !d.Limited() {
		return nil
	}
	if advice := d.adviceIfSpecIsRaised(pod); advice != nil {
		return advice
	}
	pool, fittingThreads, tooMany := d.oversizedPool()
	settable := tooMany && d.threads.canResizePool(pool) // A command can shrink the pool.
	var alternatives []check.Remedy
	if tooMany && !settable {
		alternatives = []check.Remedy{d.poolAlternative(pool, fittingThreads)}
	} else if concurrent, _ := d.concurrentCPUs(); !tooMany {
		alternatives = d.threads.shorterStallsAdvice(concurrent, d.LimitCPUs())
	}
	raise := d.raiseLimitFix(pod, len(alternatives) == 0)
	if d.Container.Name == "" || pod.Sandboxed {
		return append([]check.Remedy{raise}, alternatives...)
	}
	remove, removable := d.removeLimitFix(pod)
	afterPoolFix := func() []check.Remedy {
		if isGuessed := pool.busyWaits || pool.condition != ""; !isGuessed {
			return []check.Remedy{raise, remove}
		}
		remove.Alternative = true
		return []check.Remedy{d.raiseAlternative(pod, pool), remove}
	}
	if settable {
		return append([]check.Remedy{d.threads.withOverwriteWarnings(d.poolFix(pod, pool, fittingThreads), pool)}, afterPoolFix()...)
	}
	if tooMany && d.LimitCPUs() >= 1 {
		if fewer := d.manualPoolFix(pool, fittingThreads); len(fewer.Settings)+len(fewer.Steps) > 0 {
			return append([]check.Remedy{fewer}, afterPoolFix()...)
		}
	}
	out := []check.Remedy{raise, remove}
	if removable && d.prefersNoLimit() {
		out = []check.Remedy{remove, raise}
	}
	if len(alternatives) == 0 {
		alternatives = threadAdvice(d)
	}
	return append(out, alternatives...)
}

// adviceIfSpecIsRaised returns advice to use instead of a fix if the pod's spec already has a higher CPU limit than the measured one:
// it was raised after the peak in the history, or it is high enough but not in effect. Otherwise it returns nil.
func (d demand) adviceIfSpecIsRaised(pod *facts.Pod) []check.Remedy {
	const roundingMargin = 1.01
	if limitInSpec := specLimit(pod, d.Container.Name); d.Window == cputime.HistoryPeak && limitInSpec > roundingMargin*d.LimitCPUs() {
		return []check.Remedy{check.NoChange(fmt.Sprintf("No change is needed if that is enough: limits.cpu is now %s.", check.Cores(limitInSpec)))}
	}
	if proposed, _ := d.proposedLimit(); specLimit(pod, d.Container.Name) >= float64(proposed) {
		return []check.Remedy{{Summary: fmt.Sprintf("Check why the limit of %s in the pod's spec is not in effect. A resize may be pending.", check.Cores(specLimit(pod, d.Container.Name))),
			Steps: change.Describe(change.Pod(pod.Object.Namespace, pod.Object.Name))}}
	}
	return nil
}

// prefersNoLimit reports whether removing the CPU limit is better than raising it. That is so for bursts, if a limit that covers them would
// allow all CPUs, or many times the current limit.
func (d demand) prefersNoLimit() bool {
	proposed, enough := d.proposedLimit()
	capsNothing := d.cpus > 0 && proposed >= d.cpus
	capsLittle := proposed > modestCPULimit && float64(proposed) > 4*d.LimitCPUs()
	return !d.Steady() && enough && (capsNothing || capsLittle)
}

// raiseLimitFix returns the fix that raises the CPU limit to the proposed value. If mentionPool is set, it also suggests shrinking
// a thread pool that is larger than the new limit and that no command can resize.
func (d demand) raiseLimitFix(pod *facts.Pod, mentionPool bool) check.Remedy {
	newLimit, enough := d.proposedLimit()
	concurrent, calculation := d.concurrentCPUs()
	summary := fmt.Sprintf("Raise limits.cpu, so that %s can run without throttling.", check.Plural(newLimit, "thread"))
	effect := check.Capitalize(calculation) + "."
	var resized threadPool // the pool that the fix shrinks to the new limit, if any
	switch {
	case concurrent == 0:
		summary = "Raise limits.cpu by a generous step."
		effect = "The quota caps usage, and neither the throttled time nor the runnable threads were read, so demand is unknown."
	case !enough:
		summary = "Raise limits.cpu by a generous step."
		if pool, ok := d.threads.findPoolLargerThan(newLimit, concurrent, d.cpus); ok && d.threads.canResizePool(pool) {
			resized = pool
			summary = fmt.Sprintf("Raise limits.cpu, and set %s to match.", check.Join(pool.variables))
		} else if ok && pool.condition == "" && mentionPool {
			summary += fmt.Sprintf(" Also consider lowering %s to %d.", check.Join(pool.variables), newLimit)
		}
	}
	const fewPeriods = 100
	if concurrent > 0 && !d.Steady() && d.Periods < fewPeriods {
		effect += fmt.Sprintf(" This is based on only %s.", check.Plural(d.Periods, "period"))
	}
	if concurrent > 0 && !d.Sampled() && d.Periods > 0 && d.Window != cputime.HistoryPeak {
		effect += " This is based on averages over the cgroup's lifetime, which mix busy and idle times."
	}
	r := setLimitFix(pod, d.Container.Name, summary, effect, float64(newLimit), resized.env(newLimit)...)
	r.Guessed = !enough
	return d.threads.withOverwriteWarnings(r, resized)
}

// raiseAlternative returns the higher limit as the alternative to shrinking a pool whose variable the program may not read.
func (d demand) raiseAlternative(pod *facts.Pod, pool threadPool) check.Remedy {
	newLimit, enough := d.proposedLimit()
	_, calculation := d.concurrentCPUs()
	summary := fmt.Sprintf("If the program ignores %s, use its own setting for threads, or raise limits.cpu to %d.", check.Join(pool.variables), newLimit)
	r := setLimitFix(pod, d.Container.Name, summary, check.Capitalize(calculation)+".", float64(newLimit))
	r.Guessed = !enough
	r.Alternative = true
	return r
}

// removeLimitFix returns the fix that removes limits.cpu. If it is not known that the new pod would be admitted and stay without a
// limit, the fix is advice without a command, and the second result is false.
func (d demand) removeLimitFix(pod *facts.Pod) (check.Remedy, bool) {
	const effect = "Without a quota there is no throttling. Runtimes that size their threads by the limit then count the node's CPUs."
	summary := "Remove limits.cpu. Busy CPUs are still shared by requests.cpu."
	if !d.Steady() && d.HasUsage {
		summary = "Remove limits.cpu: the bursts are short, and busy CPUs are still shared by requests.cpu."
	}
	if r, ok := fix.RemoveLimit(pod, d.Container.Name, summary, corev1.ResourceCPU); ok {
		r.Effect = effect
		return r, true
	}
	r := check.Remedy{Summary: "Remove limits.cpu and keep the request, unless a LimitRange or ResourceQuota requires a limit.", Effect: effect}
	if alloc.QOSClass(pod.Object, pod.Rules) == corev1.PodQOSGuaranteed {
		r.Warn(report.CautionSideEffect, "The pod becomes Burstable and cannot have exclusive CPUs.")
	}
	return r, false
}

// env returns the environment variables that set the pool's size to n threads.
func (p threadPool) env(n int) []corev1.EnvVar {
	var out []corev1.EnvVar
	for _, name := range p.variables {
		out = append(out, corev1.EnvVar{Name: name, Value: strconv.Itoa(n)})
	}
	return out
}

// poolAlternative returns advice, as an alternative to the main fix, to reduce a thread pool to the n threads that fit the CPU limit.
func (d demand) poolAlternative(pool threadPool, n int) check.Remedy {
	switch variables := check.Join(pool.variables); {
	case pool.sizing != nil && d.LimitCPUs() < 1:
		return setting.FitToLimit(*pool.sizing, 1).AsAlternative("With a limit of 1 CPU")
	case pool.sizing != nil:
		return setting.FitToLimit(*pool.sizing, uint64(n)).AsAlternative("To keep the limit")
	case d.LimitCPUs() < 1:
		return check.Instead(fmt.Sprintf("To need only 1 CPU, set %s to 1 and limits.cpu to 1.", variables))
	case pool.condition != "":
		return check.Instead(fmt.Sprintf("%s, setting %s to %d is enough.", pool.condition, variables, n))
	default:
		return check.Instead(fmt.Sprintf("To keep the limit, set %s to %d.", variables, n))
	}
}

// manualPoolFix returns a fix that keeps the CPU limit and reduces a thread pool to n threads, for a pool whose size cannot safely
// be set as an environment variable.
func (d demand) manualPoolFix(pool threadPool, n int) check.Remedy {
	r := check.Remedy{Short: "run fewer threads", Effect: d.poolEffect(n),
		Summary: fmt.Sprintf("Keep the limit, and set %s to %d, so that the threads fit it.", check.Join(pool.variables), n)}
	for _, v := range pool.env(n) {
		r.Settings = append(r.Settings, report.Setting{Name: v.Name, Value: v.Value, Argument: v.Name + "=" + v.Value, Where: "the container's environment"})
	}
	switch {
	case pool.sizing != nil:
		r = setting.FitToLimit(*pool.sizing, uint64(n)).Remedy(fmt.Sprintf("Run %s at once, which fits the limit.", check.Plural(n, "thread")), corev1.ResourceRequirements{})
		r.Short = "run fewer threads"
		r.Effect = d.poolEffect(n)
	case pool.condition != "":
		r.Summary = fmt.Sprintf("Keep the limit, and run at most %s at once. %s, set %s to %d.", check.Plural(n, "thread"), pool.condition, check.Join(pool.variables), n)
	}
	return r
}

// poolEffect explains why running n threads ends the throttling under the current CPU limit.
func (d demand) poolEffect(n int) string {
	if !d.usageFitsThreads(n) {
		return fmt.Sprintf("Idle OpenMP threads busy-wait, so they spend any quota. %d × %s cannot exceed the quota of %s. If the work is still too slow, raise limits.cpu and the threads together.",
			n, check.Usec(float64(d.Max.Period)), check.Usec(float64(d.Max.Quota)))
	}
	return fmt.Sprintf("%d × %s cannot exceed the quota of %s, and can deliver the average usage of %s. A burst takes about as long, but no longer stops every thread.",
		n, check.Usec(float64(d.Max.Period)), check.Usec(float64(d.Max.Quota)), check.Cores(d.averageUsage()))
}

// poolFix returns a fix that sets a thread pool's environment variables to n threads. If the limit is below one CPU, the fix sets
// one thread and raises the limit to one CPU.
func (d demand) poolFix(pod *facts.Pod, pool threadPool, n int) check.Remedy {
	if d.LimitCPUs() < 1 {
		return setLimitFix(pod, d.Container.Name, fmt.Sprintf("Set %s to 1 and raise limits.cpu to 1 CPU, which one thread cannot exceed.", check.Join(pool.variables)),
			fmt.Sprintf("One thread can deliver the average usage of %s, and a burst ends sooner than it does under the present quota.", check.Cores(d.averageUsage())), 1, pool.env(1)...)
	}
	summary := fmt.Sprintf("Set %s to %d, so that its threads fit the limit.", check.Join(pool.variables), n)
	r := fix.Configure(pod, summary, change.Resources{Container: d.Container.Name, Env: pool.env(n)})
	r.Effect = d.poolEffect(n)
	return r
}

// threadAdvice returns advice to run fewer threads, for cases where that helps but is not expected to end the throttling.
// It returns nil if the number of threads already fits the limit.
func threadAdvice(d demand) []check.Remedy {
	fittingThreads := cgroup.FittingThreads(d.Max.Quota, d.Max.Period)
	runtimeCPUs := cgroup.CountedCPUs(d.Max.Quota, d.Max.Period)
	if n := d.threads.MaxParallel(); n > 0 && n <= fittingThreads {
		return nil
	}
	effect := "Fewer threads spend the quota more evenly; the work done per second stays the same."
	if d.LimitCPUs() < 1 {
		effect += fmt.Sprintf(" One thread still exhausts a limit below one CPU when it runs for more than %s of a period.", check.Usec(float64(d.Max.Quota)))
	} else if runtimeCPUs != fittingThreads {
		effect += fmt.Sprintf(" Runtimes that follow the limit round it up to %d threads, which can still reach it.", runtimeCPUs)
	}
	return []check.Remedy{{Summary: fmt.Sprintf("Run no more than %s at once in container %s: %s.", check.Plural(fittingThreads, "thread"), d.Container.Name, d.threads.Advice(runtimeCPUs)), Effect: effect}}
}

// setLimitFix returns a fix that sets the CPU limit that applies: the container's, or else the pod-level limit. If the pod's limit
// is only the sum of its containers' limits, the fix raises that of the busiest container.
func setLimitFix(pod *facts.Pod, container, summary, effect string, cpus float64, env ...corev1.EnvVar) check.Remedy {
	if static, _ := pod.StaticCPU(); static && cpus == math.Trunc(cpus) && alloc.QOSClass(pod.Object, pod.Rules) == corev1.PodQOSGuaranteed {
		effect += " In a Guaranteed pod, a whole number gives the container exclusive CPUs, which have no quota."
	}
	var r check.Remedy
	switch _, limitSource := pod.LimitField(container, corev1.ResourceCPU); {
	case container != "" && facts.IsContainerLimit(limitSource):
		r = fix.RaiseLimit(pod, container, summary, corev1.ResourceCPU, RoundedQuantity(cpus), env...)
	case specLimit(pod, "") > 0:
		r = fix.ChangePod(pod, summary, nil, corev1.ResourceList{corev1.ResourceCPU: RoundedQuantity(cpus)})
	default:
		// The pod's limit is the sum of its containers': raise the limit of the busiest one.
		busiest := busiestContainer(pod)
		if busiest == "" {
			return check.Remedy{Summary: "Raise limits.cpu of the busiest container; the pod's limit is the sum of all."}
		}
		r = fix.RaiseLimit(pod, busiest, summary, corev1.ResourceCPU, RoundedQuantity(max(cpus, specLimit(pod, busiest))))
	}
	r.Effect = effect
	return r
}

// busiestContainer returns the name of the pod's container that uses the most CPU, or "" if none was measured.
func busiestContainer(pod *facts.Pod) string {
	busiest := ""
	used := -1.0
	for _, ctr := range cputime.Containers(pod) {
		if m := ctr.OwnLevel().Measure().WithContainer(pod, ctr); m.UsedCPUs > used {
			busiest = ctr.Name
			used = m.UsedCPUs
		}
	}
	return busiest
}

// specLimit returns the container's CPU limit in the pod spec, or else the pod-level limit, in CPUs. It returns 0 if neither is set.
// The limit in effect may be lower, for example during a resize.
func specLimit(pod *facts.Pod, container string) float64 {
	if _, limitSource := pod.LimitField(container, corev1.ResourceCPU); container != "" && facts.IsContainerLimit(limitSource) {
		for _, containerFacts := range pod.Containers() {
			if containerFacts.Name == container {
				return containerFacts.Resources.Limits.Cpu().AsApproximateFloat64()
			}
		}
	}
	if pod.Object.Spec.Resources == nil {
		return 0
	}
	return pod.Object.Spec.Resources.Limits.Cpu().AsApproximateFloat64()
}

// RoundedQuantity converts a number of CPUs to a quantity, rounding up to a multiple of 10m above 100m, and of 100m above 1 CPU.
func RoundedQuantity(cpus float64) resource.Quantity {
	const (
		floatError = 1e-6
		maxMilli   = 1e9 // keeps the conversion to an integer from overflowing
	)
	milli := math.Ceil(cpus*1000 - floatError)
	step := 1.0
	switch {
	case milli > 1000:
		step = 100
	case milli > 100:
		step = 10
	}
	return *resource.NewMilliQuantity(int64(min(math.Ceil(milli/step)*step, maxMilli)), resource.DecimalSI)
}
