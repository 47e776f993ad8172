package cpu

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuInitThrottled, report.CPUInitThrottled) }

// startWindow is how long after its start a container counts as starting: a
// convention of this project.
const startWindow = 2 * time.Minute

// cpuInitThrottled speaks of throttling that belongs to the start of a pod:
// that of an init container, and that of a young container which has started
// and runs below its limit since. What the counters do not prove to lie at the
// start is left to cpu-throttle-history-only.
func cpuInitThrottled(c *Pod) []check.Finding {
	if c.GroupsErr != nil || c.Ended() {
		return nil
	}
	out := c.goneInitThrottled()
	for _, m := range c.throttledByOwnLimit() {
		if k := m.Container; k.Init && !k.Sidecar && len(k.Levels) > 0 {
			out = append(out, c.runningInitThrottled(m))
		}
	}
	for _, k := range c.CPU() {
		own := k.OwnLevel()
		if k.Init && !k.Sidecar {
			continue
		}
		if age, ok := c.startThrottled(k); ok {
			f := check.NewFinding(report.CPUInitThrottled, report.Proven, c.Subject(k.Name),
				fmt.Sprintf("Container %s was throttled only during startup: in %d of %s (%s) of its first %s, and in none of %s since.",
					k.Name, own.Lifetime.Throttled-own.Rate.Throttled, check.Plural(own.Lifetime.Periods-own.Rate.Periods, "period"), check.Percent(facts.TimeFraction(own.Lifetime.Throttled-own.Rate.Throttled, own.Lifetime.Periods-own.Rate.Periods)),
					age.Round(time.Second), check.Plural(own.Rate.Periods, "period")))
			f.Because = append(own.Evidence(),
				c.PodField(k.Field("status")+".state.running.startedAt", check.UTC(k.Status.State.Running.StartedAt.Time), "the start; "+own.Readings.FirstRead()))
			f.Arithmetic = fmt.Sprintf("nr_throttled %d − 0 in the sample, nr_periods %d − %d in the sample", own.Lifetime.Throttled, own.Lifetime.Periods, own.Rate.Periods)
			f.Remedies, f.Harm = c.startRemedies(k.Name), own.MeasureLifetime().Harm()
			out = append(out, f)
		}
	}
	return out
}

func (c *Pod) startRemedies(container string) []check.Remedy {
	field, _ := c.LimitField(container, corev1.ResourceCPU)
	return []check.Remedy{{
		NoChange: true,
		Summary:  "No change is needed unless startup is too slow. If it is, raise " + field + ".",
		Effect:   "Startup is faster. An in-place resize can lower the limit afterwards (Kubernetes 1.33 and later).",
	}}
}

// startThrottled says whether all throttling of a container's life lies in its
// first moments, and how long these were: it was younger than startWindow at the
// first sample, and none of the periods since was cut short.
func (c *Pod) startThrottled(k Container) (time.Duration, bool) {
	own := k.OwnLevel()
	if !k.Running() || own.RateErr != nil || own.Readings.From.IsZero() || !wasThrottled(own.MeasureLifetime()) || c.throttledNow() {
		return 0, false
	}
	age := own.Readings.From.Sub(k.Status.State.Running.StartedAt.Time)
	if age < 0 || age > startWindow || own.Rate.Throttled != 0 || own.Rate.Periods < cgroup.LeastPeriods {
		return 0, false
	}
	state, _ := c.checkNotThrottled(k)
	return age, state == facts.Yes && own.Recurrence() == cputime.Over
}

// runningInitThrottled reports an init container that is running now.
func (c *Pod) runningInitThrottled(m Measurement) check.Finding {
	name := m.Container.Name
	f := check.NewFinding(report.CPUInitThrottled, m.MaxConfidence, c.Subject(name),
		fmt.Sprintf("Init container %s is throttled in %s: its limit of %s delays the pod's start, and has no effect afterwards.", name, m.CountsText(), check.Cores(m.LimitCPUs())), m.Evidence()...)
	f.Arithmetic, f.Harm, f.Remedies = m.CalculationText(), m.Harm(), c.startRemedies(name)
	return f
}

// goneInitThrottled reads the throttling of finished init containers off the
// pod's cgroup, which outlives theirs. A throttled period has spent the quota;
// what the groups that still stand have used in all their life cannot have spent
// it so often, so the rest was the init containers'.
func (c *Pod) goneInitThrottled() []check.Finding {
	pod := cputime.PodAndAncestorLevels(c.Pod)[0]
	if !pod.HasQuota() || pod.StatErr != nil || pod.Lifetime.Periods == 0 || !pod.Lifetime.HasUsage {
		return nil
	}
	if m := pod.Measure(); m.Sampled() && m.IsThrottled() {
		return nil // throttled now: not only the start
	}
	var inits []facts.Container
	for _, k := range c.Containers() {
		_, stands := c.ContainerGroup(k.Name)
		switch {
		case k.Init && !k.Sidecar && k.End() != nil && !stands:
			inits = append(inits, k)
		case k.Init && !k.Sidecar:
		case k.Status != nil && k.Status.RestartCount > 0:
			return nil // an earlier run of it may have spent the quota
		case k.Status != nil && k.End() != nil && !stands:
			return nil
		}
	}
	if len(inits) == 0 || len(c.Object.Spec.EphemeralContainers) > 0 {
		return nil
	}
	// The sandbox and containers that the status does not name stand too.
	var standing uint64
	for _, k := range c.Groups.Containers {
		used, ok := usedTotal(k.Group)
		if !ok {
			return nil
		}
		standing += used
	}
	for _, g := range c.Groups.Unknown {
		used, ok := usedTotal(g)
		if !ok {
			return nil
		}
		standing += used
	}
	// Slices that lie unused are spent quota too.
	cpus := 1
	if set, err := c.Groups.Pod.CPUSetCPUsEffective(); err == nil && !set.IsEmpty() {
		cpus = set.Size()
	} else if c.Node.Object != nil {
		cpus = max(1, int(min(c.Node.Object.Status.Capacity.Cpu().Value(), 4096)))
	}
	least := pod.Max.Quota - min(pod.Max.Quota, cgroup.StrandedUsec(cpus))
	if least == 0 {
		return nil
	}
	byStanding := standing/least + 1
	if pod.Lifetime.Throttled <= byStanding || pod.Lifetime.Throttled-byStanding < cgroup.LeastPeriods {
		return nil
	}
	atLeast := pod.Lifetime.Throttled - byStanding
	subject, who := c.Subject(""), "init containers"
	if len(inits) == 1 {
		subject, who = c.Subject(inits[0].Name), "init container "+inits[0].Name
	}
	f := check.NewFinding(report.CPUInitThrottled, report.Proven, subject,
		fmt.Sprintf("The pod's quota of %s throttled its %s in at least %s while the pod started; the current cgroups cannot have used that much.",
			check.Cores(float64(pod.Max.Quota)/float64(pod.Max.Period)), who, check.Plural(atLeast, "period")))
	f.Because = pod.Evidence()
	for _, k := range inits {
		f.Because = append(f.Because, c.EndEvidence(k, "a completed init container; its cgroup and counters are gone"))
	}
	f.Arithmetic = fmt.Sprintf("%d periods throttled; %d µs used by the current cgroups / (%d µs − %d µs that %d CPUs may leave unused) < %d periods; %d − %d = %d",
		pod.Lifetime.Throttled, standing, pod.Max.Quota, pod.Max.Quota-least, cpus, byStanding, pod.Lifetime.Throttled, byStanding, atLeast)
	f.Remedies, f.Harm = c.startRemedies(inits[0].Name), facts.TimeFraction(atLeast, pod.Lifetime.Periods)
	return []check.Finding{f}
}

// usedTotal is all CPU time that a group has used.
func usedTotal(g cgroup.Group) (uint64, bool) {
	stat, err := g.CPUStat()
	if err != nil {
		return 0, false
	}
	return stat.UsageUsec()
}
