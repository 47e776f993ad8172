package cpu

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// cpuQuotaThrottled speaks of a container's own cpu.max: cpu-quota-throttled
// where use reaches the quota, cpu-quota-burst-throttled where average use
// stays below it and periods are exhausted all the same.
//
// Where the pod's slice repeats the container's quota (a pod of one
// container), both are one limit with two meters whose periods are not
// aligned: the meter with the larger share speaks.
//
// Where cgroups were not read the kubelet's own counters stand in.
func cpuQuotaThrottled(c *Pod) []report.Finding {
	out := append(c.throttledByCounters(), c.throttledUntilKilled()...)
	for _, k := range c.CPU() {
		speaks, meters := c.quotaMeters(k)
		if speaks == nil {
			continue
		}
		if yes, _ := speaks.Throttles(); yes && !c.starved(k) {
			v := c.quotaVerdict(k, speaks, meters)
			out = append(out, c.quotaFinding(v, c.quotaReadings(v)))
		}
	}
	return out
}

// quotaMeters are the levels that measure a container's own limit, and the one
// that shows the most throttling. Nil for a container without a quota, or with
// one left on exclusive CPUs, which has a code of its own.
func (c *Pod) quotaMeters(k Container) (speaks *Level, meters []*Level) {
	own := k.Own()
	if !own.Limited() || c.OwnsCPUs(c.UID, k.Name) {
		return nil, nil
	}
	meters = []*Level{own}
	if pod := k.Levels[1]; cputime.OneConstraint(c.Pod, own, pod) {
		meters = append(meters, pod)
	}
	speaks = own
	for _, m := range meters {
		if yes, _ := m.Throttles(); yes && ratioOf(m) > ratioOf(speaks) {
			speaks = m
		}
	}
	return speaks, meters
}

// quotaVerdict is a quota that throttles a container, and what the counters decide of it.
type quotaVerdict struct {
	container Container
	level     *Level   // whose counters speak
	meters    []*Level // all that count the same limit
	throttle  cgroup.Throttle
	sampled   bool // not the totals of the cgroup's life
	// whose says whether the limit is the container's own or the pod's.
	whose      facts.LimitOwner
	confidence report.Confidence
	threads    runtimeThreads
}

// quotaVerdict decides how a container spends its quota, and how sure that is.
func (c *Pod) quotaVerdict(k Container, l *Level, meters []*Level) quotaVerdict {
	v := quotaVerdict{container: k, level: l, meters: meters, confidence: report.Likely, threads: c.threadsOf(k)}
	v.throttle, v.sampled = l.RateOrLifetime()
	_, v.whose = c.LimitField(k.Name, corev1.ResourceCPU)
	if _, sure := l.Throttles(); sure && !c.mayExpireSlices(v.throttle) {
		v.confidence = report.Proven
	}
	return v
}

// quotaFinding says what was decided.
func (c *Pod) quotaFinding(v quotaVerdict, because []report.Evidence) report.Finding {
	k, l, t := v.container, v.level, v.throttle
	window := "since the container's cgroup was created"
	if v.sampled {
		window = "within " + check.Usec(float64(t.WallUsec))
	}
	file := "cpu.max " + l.Max.String()
	if l.Assumed {
		file += " according to the spec; the file was not read"
	}
	code, why := cputime.Classify(t, l.Max.Quota, l.Max.Period)
	f := report.NewFinding(code, v.confidence, c.Subject(k.Name),
		fmt.Sprintf("Container %s is throttled in %d of %s (%s) %s at %s by %s limit of %s (%s); %s.",
			k.Name, t.Throttled, check.Plural(t.Periods, "period"), check.Percent(t.Ratio), window, l.Label(), v.whose,
			check.Cores(float64(l.Max.Quota)/float64(l.Max.Period)), file, why), because...)
	f.Headline, f.Figures = quotaHeadline(t, v.sampled, c.limitName(k.Name)), c.quotaFigures(k, l, t)
	f.Reason, f.Arithmetic = cputime.Reason(t), c.quotaArithmetic(v)
	c.explain(&f, c.demandOf(v))
	return f
}

// cpusOf counts the CPUs a container may run on, 0 where that is not known.
func (c *Pod) cpusOf(k Container) int {
	if set, err := k.Own().Group.CPUSetCPUsEffective(); err == nil && !set.IsEmpty() {
		return set.Size()
	}
	return c.nodeCPUs()
}

// nodeCPUs is 0 where the node was not read.
func (c *Pod) nodeCPUs() int {
	if c.Node.Object != nil {
		return int(min(max(c.Node.Object.Status.Capacity.Cpu().Value(), 0), 1<<16))
	}
	return 0
}
