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
func memoryHighHistoryOnly(pod *facts.Pod) []check.Finding {
	if len(memoryHighThrottled(pod)) > 0 || len(memoryHighDiffers(pod)) > 0 {
		return nil
	}
	var out []check.Finding
	for _, group := range memoryGroups(pod) {
		times, local, counted := group.EventCount("high")
		if countsContainers := group.IsPod(pod) && !local; !counted || times == 0 || countsContainers {
			continue // without memory.events.local the pod's count is that of its containers
		}
		if atHighNow, _, _ := atMemoryHigh(pod, group); atHighNow {
			continue // reclaim keeps up; otherwise there would be another finding
		}
		name := "memory.high"
		f := check.NewFinding(report.MemoryHighHistoryOnly, report.Proven, pod.Subject(group.Container), "", memoryEventEvidence(pod, group, "high", "memory.high throttling events")...)
		f.Headline = check.Plural(times, "time") + " throttled by memory.high"
		if high, err := group.Group.MemoryHigh(); err == nil {
			f.Because = append(f.Because, pod.FileEvidence(group.Group.File("memory.high"), "", high.String(), group.Who))
			if !high.Max {
				name += " of " + check.BytesWithExact(high.Bytes)
				f.Headline = fmt.Sprintf("throttled %s at memory.high of %s", check.Plural(times, "time"), check.Bytes(high.Bytes))
			}
		}
		f.Summary = fmt.Sprintf("%s has throttled %s %s since its cgroup was created", name, group.Who, check.Plural(times, "time"))
		if group.CurrentErr == nil {
			f.Summary += fmt.Sprintf("; current usage is %s", check.Bytes(group.Current))
			f.Because = append(f.Because, pod.FileEvidence(group.Group.File("memory.current"), "", fmt.Sprint(group.Current), "current usage"))
		}
		if peak, err := group.Group.MemoryPeak(); err == nil {
			f.Because = append(f.Because, pod.FileEvidence(group.Group.File("memory.peak"), "", fmt.Sprint(peak), "peak usage"))
		}
		f.Summary += ". Each event slowed the workload but killed nothing."
		out = append(out, f)
	}
	return out
}
