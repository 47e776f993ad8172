package memory

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(memoryHighHistoryOnly, report.MemoryHighHistoryOnly) }

// memoryHighHistoryOnly reports cgroups that memory.high throttled in the past, but not now: the counter has no timestamp. If the
// file itself is wrong, that finding has the count.
func memoryHighHistoryOnly(c *facts.Pod) []check.Finding {
	if len(memoryHighThrottled(c)) > 0 || len(memoryHighDiffers(c)) > 0 {
		return nil
	}
	var out []check.Finding
	for _, m := range memoryGroups(c) {
		times, local, counted := m.EventCount("high")
		if ofContainers := m.IsPod(c) && !local; !counted || times == 0 || ofContainers {
			continue // without memory.events.local the pod's count is that of its containers
		}
		if now, _, _ := atMemoryHigh(c, m); now {
			continue // reclaim keeps up; otherwise there would be another finding
		}
		name := "memory.high"
		f := check.NewFinding(report.MemoryHighHistoryOnly, report.Proven, c.Subject(m.Container), "", memoryCount(c, m, "high", "memory.high throttling events")...)
		f.Headline = check.Plural(times, "time") + " throttled by memory.high"
		if high, err := m.Group.MemoryHigh(); err == nil {
			f.Because = append(f.Because, c.FileEvidence(m.Group.File("memory.high"), "", high.String(), m.Who))
			if !high.Max {
				name += " of " + check.BytesWithExact(high.Bytes)
				f.Headline = fmt.Sprintf("throttled %s at memory.high of %s", check.Plural(times, "time"), check.Bytes(high.Bytes))
			}
		}
		f.Summary = fmt.Sprintf("%s has throttled %s %s since its cgroup was created", name, m.Who, check.Plural(times, "time"))
		if m.CurrentErr == nil {
			f.Summary += fmt.Sprintf("; current usage is %s", check.Bytes(m.Current))
			f.Because = append(f.Because, c.FileEvidence(m.Group.File("memory.current"), "", fmt.Sprint(m.Current), "current usage"))
		}
		if peak, err := m.Group.MemoryPeak(); err == nil {
			f.Because = append(f.Because, c.FileEvidence(m.Group.File("memory.peak"), "", fmt.Sprint(peak), "peak usage"))
		}
		f.Summary += ". Each event slowed the workload but killed nothing."
		out = append(out, f)
	}
	return out
}
