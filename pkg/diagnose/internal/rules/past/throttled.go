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

// throttlingFinding returns the finding for a throttled cgroup, based on its worst step and with a timeline. cgroup is a container's name
// or "" for the pod, and subject is the container that the finding names.
func (p *Pod) throttlingFinding(cgroup, subject string) (check.Finding, bool) {
	shares, summary, sustained := p.History.Episode(p.name, cgroup)
	if !sustained {
		return check.Finding{}, false
	}
	m := p.measureStep(cgroup, subject, summary.Worst)
	f := cpulimit.Finding(p.Pod, m)
	limit := "its own limit"
	if cgroup == "" {
		limit = "the pod's limit"
	}
	if m.Limited() {
		limit += " of " + check.Cores(m.LimitCPUs())
	}
	f.State = "was throttled"
	f.Headline = fmt.Sprintf("throttled for %s %s by %s", check.Duration(summary.Duration), p.timeRangeText(), limit)
	f.Summary += fmt.Sprintf(" The peak was at %s. Throttling lasted %s %s, in %s of the periods.", p.formatTime(summary.Worst.Until), check.Duration(summary.Duration), p.timeRangeText(), check.Percent(roundToPercent(summary.Total.Ratio())))
	f.Harm = summary.Total.Ratio() * p.shareOfWindow(summary.Duration)

	cells := p.History.Join(shares, timelineCells)
	var figures []report.Figure
	row := report.Figure{Name: "throttled", Label: screen.CPU, Prefix: "throttled "}
	figures, f.Course = p.timeline(row, func(cell int) rune { return shareMark(cells[cell], cputime.FrequentShare) })
	if waits := p.History.Summarize(p.History.Waited(prometheus.CPUWaiting, p.name, cgroup), cputime.FrequentShare); waits.Worst.Whole > 0 {
		share := waits.Worst.Ratio()
		figures = append(figures, report.Figure{Name: "waiting", Label: screen.CPU, Share: &share, Text: "waited " + check.Percent(share) + " of the time at the peak, " + p.formatTime(waits.Worst.Until)})
	}
	f.Figures = report.Figures(append(figures, f.Figures...)).Top(report.MaxFigures)
	f.Episode = episodeBetween(summary.Total.From, summary.Total.Until, report.SpanPartly)
	f.Episode.ThrottledSeconds = int(summary.Duration.Seconds())
	f.Episode.Spans = slices.DeleteFunc(slices.Clone(f.Course.Spans), func(s report.Span) bool { return s.What == report.SpanUnknown })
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
	if r, ok := p.noChangeIfRolledBack(); ok {
		f.Remedies = []check.Remedy{r}
	}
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
