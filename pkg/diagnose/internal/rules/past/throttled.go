package past

import (
	"fmt"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(throttled, report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled) }

// spans sums up the steps in which throttling or waiting reached a threshold.
type spans struct {
	lasted time.Duration
	// worst is the step with the most throttled periods, or seconds of waiting, per second.
	worst prometheus.Share
	// all sums up the times that count.
	all prometheus.Share
}

// spansOf sums up the steps whose ratio is at least minRatio. Gaps in the history do not count.
func (c *Pod) spansOf(shares []prometheus.Share, minRatio float64) spans {
	var s spans
	counts := func(i int) bool {
		if i < 0 || i >= len(shares) {
			return false
		}
		scraped := shares[i].Whole > 0 && shares[i].Until.Sub(shares[i].From) <= c.History.Silence()
		return scraped && shares[i].Ratio() >= minRatio
	}
	for i, x := range shares {
		if !counts(i) {
			continue
		}
		part := 1.0 // of a step that it began or ended in
		switch {
		case counts(i-1) && !counts(i+1):
			part = min(1, x.Ratio()/shares[i-1].Ratio())
		case counts(i+1) && !counts(i-1):
			part = min(1, x.Ratio()/shares[i+1].Ratio())
		}
		s.lasted += time.Duration(part * float64(x.Until.Sub(x.From)))
		s.all.Part += x.Part
		s.all.Whole += x.Whole
		if s.worst.From.IsZero() || perSecond(x) > perSecond(s.worst) {
			s.worst = x
		}
		if s.all.From.IsZero() {
			s.all.From = x.From
		}
		s.all.Until = x.Until
	}
	return s
}

func perSecond(s prometheus.Share) float64 { return s.Part / max(s.Until.Sub(s.From).Seconds(), 1) }

// steady drops the steps of container startup, unless the throttling continues after it.
func steady(shares []prometheus.Share) []prometheus.Share {
	var out []prometheus.Share
	continues := false
	for _, s := range slices.Backward(shares) {
		if !s.Starting || continues {
			out = append(out, s)
		}
		if !s.Starting {
			continues = s.Ratio() >= cputime.FrequentShare
		}
	}
	slices.Reverse(out)
	return out
}

// throttled reports containers that their own or their pod's CPU limit throttled.
func throttled(c *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range c.History.Containers(c.name) {
		if f, ok := c.throttledBy(container, container); ok {
			out = append(out, f)
		}
	}
	if len(out) == 0 {
		if f, ok := c.throttledBy("", c.OnlyContainerName()); ok {
			out = append(out, f)
		}
	}
	return out
}

// throttledSpans are the steps in which a cgroup was throttled, and whether that lasted longer than a start explains. A history has
// no throttled time, so only frequent throttling counts.
func (c *Pod) throttledSpans(cgroup string) ([]prometheus.Share, spans, bool) {
	shares := steady(c.History.Throttled(c.name, cgroup))
	s := c.spansOf(shares, cputime.FrequentShare)
	return shares, s, s.lasted >= cputime.BeyondStartup
}

// throttledBy judges a subject by the worst step of one cgroup, a container's or for "" the pod's, and adds the course over time.
func (c *Pod) throttledBy(cgroup, subject string) (check.Finding, bool) {
	shares, s, long := c.throttledSpans(cgroup)
	if !long {
		return check.Finding{}, false
	}
	m := c.measure(cgroup, subject, s.worst)
	f := cpulimit.Finding(c.Pod, m)
	limit := "its own limit"
	if cgroup == "" {
		limit = "the pod's limit"
	}
	if m.Limited() {
		limit += " of " + check.Cores(m.LimitCPUs())
	}
	f.State, f.Headline = "was throttled", fmt.Sprintf("throttled for %s %s by %s", check.Duration(s.lasted), c.since(), limit)
	f.Summary += fmt.Sprintf(" The peak was at %s. Throttling lasted %s %s, in %s of the periods.", c.clock(s.worst.Until), check.Duration(s.lasted), c.since(), check.Percent(rounded(s.all.Ratio())))
	f.Harm = s.all.Ratio() * c.shareOfWindow(s.lasted)

	joined := c.History.Join(shares, cells)
	var strip []report.Figure
	strip, f.Course = c.strip("throttled", "", func(cell int) rune { return shareMark(joined[cell], cputime.FrequentShare) })
	if waits := c.spansOf(c.History.Waited(prometheus.CPUWaiting, c.name, cgroup), cputime.FrequentShare); waits.worst.Whole > 0 {
		share := waits.worst.Ratio()
		strip = append(strip, report.Figure{Name: "waiting", Share: &share, Text: check.Percent(share) + " of the time for a CPU at the peak, " + c.clock(waits.worst.Until)})
	}
	f.Figures = report.Figures(append(strip, f.Figures...)).Top(report.MaxFigures)
	if cgroup == "" && c.Object.Spec.Resources != nil {
		m.Container = cputime.Container{} // the pod-level limit is the one to raise
		f.Remedies = cpulimit.Remedies(c.Pod, m)
	}
	// The alternatives depend on the threads and the limit of now, so they are left to the finding about now.
	f.Remedies = slices.Clip(f.Remedies[:min(1, len(f.Remedies))])
	if r, ok := c.raised(subject, corev1.ResourceCPU, m.LimitCPUs()); ok && m.Limited() {
		f.Remedies = []check.Remedy{r}
	}
	return f, true
}

func (c *Pod) shareOfWindow(d time.Duration) float64 {
	return d.Seconds() / max(c.History.Until.Sub(c.History.From).Seconds(), 1)
}

// measure is one step of a cgroup's history, under the limit of that time.
func (c *Pod) measure(group, subject string, step prometheus.Share) cputime.Measurement {
	limit, known := c.History.Limit(string(corev1.ResourceCPU), c.name, group, step.Until)
	if !known {
		limit, _ = c.specLimit(group, corev1.ResourceCPU)
	}
	because := []report.Evidence{
		{Source: source(prometheus.ThrottledPeriods), Field: "throttled", Value: fmt.Sprintf("+%.0f", step.Part), Means: "throttled periods at the peak, " + c.between(step.From, step.Until)},
		{Source: source(prometheus.Periods), Field: "periods", Value: fmt.Sprintf("+%.0f", step.Whole), Means: "periods with runnable threads then"},
	}
	used := math.NaN()
	growths := c.History.Growths(prometheus.CPUSeconds, c.name, group)
	if i := slices.IndexFunc(growths, func(g prometheus.Growth) bool { return g.From.Equal(step.From) && g.Until.Equal(step.Until) }); i >= 0 {
		used = growths[i].By
		because = append(because, report.Evidence{Source: source(prometheus.CPUSeconds), Field: "usage", Value: fmt.Sprintf("+%.1f", used), Means: "seconds of CPU used then"})
	}
	counters := cputime.CountersFromCadvisor(math.Round(step.Whole), math.Round(min(step.Part, step.Whole)), math.NaN(), used)
	m := cputime.NewMeasurement(cputime.HistoryPeak, counters, step.Until.Sub(step.From), cputime.QuotaFor(c.Pod, limit), because...)
	m.Container.Name = subject
	if i := slices.IndexFunc(c.Containers(), func(k facts.Container) bool { return k.Name == subject }); i >= 0 {
		m.Container.Container = c.Containers()[i]
	}
	return m
}

func rounded(ratio float64) float64 { return math.Round(ratio*100) / 100 }

// shareMark returns the timeline mark for a cell's ratio.
func shareMark(s prometheus.Share, minRatio float64) rune {
	switch {
	case s.Whole <= 0:
		return 0
	case s.Ratio() >= 0.5:
		return mostly
	case s.Ratio() >= minRatio:
		return partly
	}
	return 0
}
