package past

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(waitedForCPU, report.CPUStarvedByWeight) }

const (
	// Waiting is reported if it takes minWaitShare of the time, for minWaitTotal in all.
	minWaitShare = 0.25
	minWaitTotal = 15 * time.Minute
)

// waitedForCPU reports containers that waited for a CPU without being throttled. Contention is only a possible cause: the history does
// not show who used the CPUs, and a program with more threads than CPUs waits for itself.
func waitedForCPU(podFacts *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range podFacts.History.Containers(podFacts.name) {
		_, _, containerThrottled := podFacts.History.Episode(podFacts.name, container)
		if _, _, podThrottled := podFacts.History.Episode(podFacts.name, ""); containerThrottled || podThrottled {
			continue
		}
		shares := prometheus.WithoutStartup(podFacts.History.Waited(prometheus.CPUWaiting, podFacts.name, container))
		s := podFacts.History.Summarize(shares, minWaitShare)
		if s.Duration < minWaitTotal {
			continue
		}
		f := check.NewFinding(report.CPUStarvedByWeight, report.Possible, podFacts.Subject(container), fmt.Sprintf(
			"A thread of container %s waited for a CPU for %s of the time over %s %s, at worst %s (%s), and was not throttled: other containers used the CPUs, or it has more threads than CPUs.",
			container, check.Percent(roundToPercent(s.Total.Ratio())), check.Duration(s.Duration), podFacts.timeRangeText(), check.Percent(roundToPercent(s.Worst.Ratio())), podFacts.formatTime(s.Worst.Until)))
		f.Severity = report.Info
		f.State = "waited for CPU"
		f.Harm = s.Total.Ratio() * podFacts.shareOfWindow(s.Duration)
		f.Headline = fmt.Sprintf("waited for a CPU for %s %s, without being throttled", check.Duration(s.Duration), podFacts.timeRangeText())
		f.Because = []report.Evidence{{Source: metricSource(prometheus.CPUWaiting), Field: "waited", Value: fmt.Sprintf("+%.0f", s.Total.Part), Means: fmt.Sprintf("seconds of %.0f in which some thread waited", s.Total.Whole)}}
		cells := podFacts.History.Join(shares, timelineCells)
		row := report.Figure{Name: "waited", Label: screen.Detail, Prefix: "waited: "}
		f.Figures, f.Course = podFacts.timeline(row, func(cell int) rune { return shareMark(cells[cell], minWaitShare) })
		out = append(out, f)
	}
	return out
}
