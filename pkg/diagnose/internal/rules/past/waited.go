package past

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(waitedForCPU, report.CPUStarvedByWeight) }

const (
	// Waiting is reported if it takes minWaitShare of the time, for minWaitTotal in all.
	minWaitShare = 0.25
	minWaitTotal = 15 * time.Minute
)

// waitedForCPU reports containers that waited for a CPU without being throttled. Contention is only a possible cause: the history does
// not show who used the CPUs, and a program with more threads than CPUs waits for itself.
func waitedForCPU(c *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range c.History.Containers(c.name) {
		_, _, own := c.throttledSpans(container)
		if _, _, pod := c.throttledSpans(""); own || pod {
			continue
		}
		shares := steady(c.History.Waited(prometheus.CPUWaiting, c.name, container))
		s := c.spansOf(shares, minWaitShare)
		if s.lasted < minWaitTotal {
			continue
		}
		f := check.NewFinding(report.CPUStarvedByWeight, report.Possible, c.Subject(container), fmt.Sprintf(
			"A thread of container %s waited for a CPU for %s of the time over %s %s, at worst %s (%s), and was not throttled: other containers used the CPUs, or it has more threads than CPUs.",
			container, check.Percent(rounded(s.all.Ratio())), check.Duration(s.lasted), c.since(), check.Percent(rounded(s.worst.Ratio())), c.clock(s.worst.Until)))
		f.Severity, f.State, f.Harm = report.Info, "waited for CPU", s.all.Ratio()*c.shareOfWindow(s.lasted)
		f.Headline = fmt.Sprintf("waited for a CPU for %s %s, without being throttled", check.Duration(s.lasted), c.since())
		f.Because = []report.Evidence{{Source: source(prometheus.CPUWaiting), Field: "waited", Value: fmt.Sprintf("+%.0f", s.all.Part), Means: fmt.Sprintf("seconds of %.0f in which some thread waited", s.all.Whole)}}
		joined := c.History.Join(shares, cells)
		f.Figures, f.Course = c.strip("waited", "", func(cell int) rune { return shareMark(joined[cell], minWaitShare) })
		out = append(out, f)
	}
	return out
}
