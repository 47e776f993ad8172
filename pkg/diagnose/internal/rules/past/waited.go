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
	// waits is the part of a time from which on waiting is worth telling, longWait how long it has to last in all.
	waits    = 0.25
	longWait = 15 * time.Minute
)

// waitedForCPU tells of containers that waited for a CPU though no quota held them back. Who had the CPUs is not stored, and a program with more
// threads than CPUs waits for itself, so that it is no more than possible that others were in its way.
func waitedForCPU(c *Pod) []report.Finding {
	var out []report.Finding
	for _, container := range c.History.Containers(c.name) {
		_, _, own := c.throttledSpans(container)
		if _, _, pod := c.throttledSpans(""); own || pod {
			continue
		}
		shares := steady(c.History.Waited(prometheus.CPUWaiting, c.name, container))
		s := c.spansOf(shares, waits)
		if s.lasted < longWait {
			continue
		}
		f := report.NewFinding(report.CPUStarvedByWeight, report.Possible, c.Subject(container), fmt.Sprintf(
			"A thread of container %s waited for a CPU for %s of the time over %s %s, at worst %s (%s), and was not throttled: other containers used the CPUs, or it has more threads than CPUs.",
			container, check.Percent(rounded(s.all.Ratio())), check.Lasted(s.lasted), c.since(), check.Percent(rounded(s.worst.Ratio())), c.clock(s.worst.Until)))
		f.Severity, f.State, f.Harm = report.Info, "waited for CPU", s.all.Ratio()*c.shareOfWindow(s.lasted)
		f.Headline = fmt.Sprintf("waited for a CPU for %s %s, without being throttled", check.Lasted(s.lasted), c.since())
		f.Because = []report.Evidence{{Source: source(prometheus.CPUWaiting), Field: "waited", Value: fmt.Sprintf("+%.0f", s.all.Part), Means: fmt.Sprintf("seconds of %.0f in which some thread waited", s.all.Whole)}}
		joined := c.History.Join(shares, cells)
		f.Figures, f.Course = c.strip("waited", "", func(cell int) rune { return shareMark(joined[cell], waits) })
		out = append(out, f)
	}
	return out
}
