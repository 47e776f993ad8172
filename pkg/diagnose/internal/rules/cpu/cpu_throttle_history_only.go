package cpu

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuThrottleHistoryOnly, report.CPUThrottleHistoryOnly) }

// cpuThrottleHistoryOnly reports containers whose totals show throttling that newer data do not: a sample, PSI or the recent usage.
// It is silent while any container of the pod is throttled.
func cpuThrottleHistoryOnly(c *Pod) []check.Finding {
	if c.throttledNow() {
		return nil
	}
	var out []check.Finding
	for _, m := range cputime.Measurements(c.Pod) {
		if m.Level == nil && m.Stopped && wasThrottled(m) && !c.OwnsCPUs(c.UID, m.Container.Name) {
			out = append(out, c.idleNow(m))
		}
	}
	for _, k := range c.CPU() {
		own, totals := k.OwnLevel(), k.OwnLevel().MeasureLifetime().WithContainer(c.Pod, k)
		if !wasThrottled(totals) {
			continue
		}
		state, quiet := c.notThrottled(k)
		if _, start := c.startThrottled(k); start || state != facts.Yes {
			continue
		}
		var f check.Finding
		switch m := own.Measure(); {
		case m.Sampled():
			f = c.throttledEarlier(totals, quiet.Confidence, fmt.Sprintf("in %d of %s of %s", m.Throttled, check.Plural(m.Periods, "period"), own.Between.Timed()), m.Evidence())
			if !m.Conclusive() {
				f.Cap(report.Likely) // an idle moment does not show what the next burst meets
			}
		case m.Stopped:
			f = c.throttledEarlier(totals, report.Likely, "it has not waited for a CPU in the last 5 minutes",
				append(m.Evidence(), c.FileEvidence(own.Group.File("cpu.pressure"), "some avg300", "below 0.1", "percent of the time in which a thread waited")))
		default:
			continue
		}
		c.settle(k, &f)
		out = append(out, f)
	}
	return out
}

// wasThrottled reports whether totals show throttling, even if it has stopped.
func wasThrottled(m Measurement) bool {
	return m.Conclusive() && cputime.IsSignificantThrottling(m.Throttle)
}

func (c *Pod) throttledEarlier(totals Measurement, confidence report.Confidence, now string, because []report.Evidence) check.Finding {
	name := totals.Container.Name
	f := check.NewFinding(report.CPUThrottleHistoryOnly, confidence, c.Subject(name), fmt.Sprintf("Container %s was throttled in %s, but %s.", name, totals.CountsText(), now), because...)
	f.Arithmetic, f.Harm = totals.CalculationText(), totals.Harm()
	f.Remedies = []check.Remedy{{Summary: "Run this again while the container is slow.", Effect: "Only a sample under load shows whether the limit throttles it."}}
	return f
}

// idleNow is the finding for a container that hardly uses its quota by the recent average.
func (c *Pod) idleNow(m Measurement) check.Finding {
	used, e, _ := inuse.CPUUsageOf(c.Pod, m.Container.Container)
	f := c.throttledEarlier(m, m.Ceiling, fmt.Sprintf("uses only %s of its limit of %s now", check.Cores(used), check.Cores(m.LimitCPUs())), append(m.Evidence(), e))
	f.Headline = fmt.Sprintf("throttled in %s of periods since start, but nearly idle now", check.Percent(m.Ratio))
	f.Figures = append(quietFigures(m), report.Figure{Name: "usage", Text: check.Cores(used) + " now"})
	f.Remedies[0].Summary += " If short bursts of work take too long, raise or remove limits.cpu."
	return f
}
