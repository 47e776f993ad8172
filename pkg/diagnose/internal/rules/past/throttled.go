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
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(throttled, report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled) }

// stepSummary sums up the steps in which throttling or waiting reached a threshold.
type stepSummary struct {
	duration time.Duration
	// worst is the step with the most throttled periods, or seconds of waiting, per second.
	worst prometheus.Share
	// total is the sum of the steps that reached the threshold.
	total prometheus.Share
}

// summarizeSteps sums up the steps whose ratio is at least minRatio. Gaps in the history do not count.
func (p *Pod) summarizeSteps(shares []prometheus.Share, minRatio float64) stepSummary {
	var s stepSummary
	qualifies := func(i int) bool {
		if i < 0 || i >= len(shares) {
			return false
		}
		scraped := shares[i].Whole > 0 && shares[i].Until.Sub(shares[i].From) <= p.History.Silence()
		return scraped && shares[i].Ratio() >= minRatio
	}
	for i, share := range shares {
		if !qualifies(i) {
			continue
		}
		// Throttling or waiting may cover only part of its first or last step. The neighboring step gives an estimate.
		fraction := 1.0
		switch {
		case qualifies(i-1) && !qualifies(i+1):
			fraction = min(1, share.Ratio()/shares[i-1].Ratio())
		case qualifies(i+1) && !qualifies(i-1):
			fraction = min(1, share.Ratio()/shares[i+1].Ratio())
		}
		s.duration += time.Duration(fraction * float64(share.Until.Sub(share.From)))
		s.total.Part += share.Part
		s.total.Whole += share.Whole
		if s.worst.From.IsZero() || perSecond(share) > perSecond(s.worst) {
			s.worst = share
		}
		if s.total.From.IsZero() {
			s.total.From = share.From
		}
		s.total.Until = share.Until
	}
	return s
}

func perSecond(s prometheus.Share) float64 { return s.Part / max(s.Until.Sub(s.From).Seconds(), 1) }

// withoutStartup drops the steps of container startup, unless the throttling continues after it.
func withoutStartup(shares []prometheus.Share) []prometheus.Share {
	var out []prometheus.Share
	continues := false // whether the first step after this startup is throttled; walking backward finds that step first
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
func throttled(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.History.Containers(pod.name) {
		if f, ok := pod.throttlingFinding(container, container); ok {
			out = append(out, f)
		}
	}
	if len(out) == 0 { // try the pod's cgroup
		if f, ok := pod.throttlingFinding("", pod.OnlyContainerName()); ok {
			out = append(out, f)
		}
	}
	return out
}

// throttledSteps returns a cgroup's throttling per history step, its summary, and whether it lasted longer than a startup explains. The
// history has no throttled time, so only frequent throttling counts.
func (p *Pod) throttledSteps(cgroup string) ([]prometheus.Share, stepSummary, bool) {
	shares := withoutStartup(p.History.Throttled(p.name, cgroup))
	s := p.summarizeSteps(shares, cputime.FrequentShare)
	return shares, s, s.duration >= cputime.MaxStartupThrottling
}

// throttlingFinding returns the finding for a throttled cgroup, based on its worst step and with a timeline. cgroup is a container's name
// or "" for the pod, and subject is the container that the finding names.
func (p *Pod) throttlingFinding(cgroup, subject string) (check.Finding, bool) {
	shares, summary, sustained := p.throttledSteps(cgroup)
	if !sustained {
		return check.Finding{}, false
	}
	m := p.measureStep(cgroup, subject, summary.worst)
	f := cpulimit.Finding(p.Pod, m)
	limit := "its own limit"
	if cgroup == "" {
		limit = "the pod's limit"
	}
	if m.Limited() {
		limit += " of " + check.Cores(m.LimitCPUs())
	}
	f.State = "was throttled"
	f.Headline = fmt.Sprintf("throttled for %s %s by %s", check.Duration(summary.duration), p.timeRangeText(), limit)
	f.Summary += fmt.Sprintf(" The peak was at %s. Throttling lasted %s %s, in %s of the periods.", p.formatTime(summary.worst.Until), check.Duration(summary.duration), p.timeRangeText(), check.Percent(roundToPercent(summary.total.Ratio())))
	f.Harm = summary.total.Ratio() * p.shareOfWindow(summary.duration)

	cells := p.History.Join(shares, timelineCells)
	var figures []report.Figure
	row := report.Figure{Name: "throttled", Label: screen.CPU, Prefix: "throttled "}
	figures, f.Course = p.timeline(row, func(cell int) rune { return shareMark(cells[cell], cputime.FrequentShare) })
	if waits := p.summarizeSteps(p.History.Waited(prometheus.CPUWaiting, p.name, cgroup), cputime.FrequentShare); waits.worst.Whole > 0 {
		share := waits.worst.Ratio()
		figures = append(figures, report.Figure{Name: "waiting", Label: screen.CPU, Share: &share, Text: "waited " + check.Percent(share) + " of the time at the peak, " + p.formatTime(waits.worst.Until)})
	}
	f.Figures = report.Figures(append(figures, f.Figures...)).Top(report.MaxFigures)
	p.narrowThrottlingFixes(&f, cgroup, subject, m)
	return f, true
}

// narrowThrottlingFixes leaves a finding about past throttling with one fix, which is "no change" if newer pods already have a higher
// limit. cgroup is a container's name or "" for the pod, and subject is the container that the finding names.
func (p *Pod) narrowThrottlingFixes(f *check.Finding, cgroup, subject string, m cputime.Measurement) {
	if cgroup == "" && p.Object.Spec.Resources != nil {
		m.Container = cputime.Container{} // the pod-level limit is the one to raise
		f.Remedies = cpulimit.Fixes(p.Pod, m)
	}
	// The alternatives depend on the current threads and limit, so only a current finding offers them.
	f.Remedies = slices.Clip(f.Remedies[:min(1, len(f.Remedies))])
	if r, ok := p.noChangeIfSuccessorRaised(subject, corev1.ResourceCPU, m.LimitCPUs()); ok && m.Limited() {
		f.Remedies = []check.Remedy{r}
	}
}

func (p *Pod) shareOfWindow(d time.Duration) float64 {
	return d.Seconds() / max(p.History.Until.Sub(p.History.From).Seconds(), 1)
}

// measureStep converts one step of a cgroup's throttling history into a measurement, using the CPU limit that applied at that time.
func (p *Pod) measureStep(group, subject string, step prometheus.Share) cputime.Measurement {
	limit, known := p.History.Limit(string(corev1.ResourceCPU), p.name, group, step.Until)
	if !known {
		limit = p.specLimit(group, corev1.ResourceCPU)
	}
	because := []report.Evidence{
		{Source: metricSource(prometheus.ThrottledPeriods), Field: "throttled", Value: fmt.Sprintf("+%.0f", step.Part), Means: "throttled periods at the peak, " + p.betweenText(step.From, step.Until)},
		{Source: metricSource(prometheus.Periods), Field: "periods", Value: fmt.Sprintf("+%.0f", step.Whole), Means: "periods with runnable threads then"},
	}
	used := math.NaN()
	growths := p.History.Growths(prometheus.CPUSeconds, p.name, group)
	if i := slices.IndexFunc(growths, func(g prometheus.Growth) bool { return g.From.Equal(step.From) && g.Until.Equal(step.Until) }); i >= 0 {
		used = growths[i].By
		because = append(because, report.Evidence{Source: metricSource(prometheus.CPUSeconds), Field: "usage", Value: fmt.Sprintf("+%.1f", used), Means: "seconds of CPU used then"})
	}
	counters := cputime.CountersFromCadvisor(math.Round(step.Whole), math.Round(min(step.Part, step.Whole)), math.NaN(), used)
	m := cputime.NewMeasurement(cputime.HistoryPeak, counters, step.Until.Sub(step.From), cputime.QuotaFor(p.Pod, limit), because...)
	m.Container.Name = subject
	if i := slices.IndexFunc(p.Containers(), func(container facts.Container) bool { return container.Name == subject }); i >= 0 {
		m.Container.Container = p.Containers()[i]
	}
	return m
}

func roundToPercent(ratio float64) float64 { return math.Round(ratio*100) / 100 }

// shareMark returns the timeline mark for a cell: markMostly from a ratio of 50%, markPartly from minRatio, and 0 below that or without
// data.
func shareMark(s prometheus.Share, minRatio float64) rune {
	switch {
	case s.Whole <= 0:
		return 0
	case s.Ratio() >= 0.5:
		return markMostly
	case s.Ratio() >= minRatio:
		return markPartly
	}
	return 0
}
