package past

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(nonOOMRestarts, report.ContainerRestarted) }

// nonOOMRestarts reports containers that terminated without a recorded OOM kill.
func nonOOMRestarts(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.History.Containers(pod.name) {
		var exits []prometheus.Termination
		count := 0
		for _, t := range pod.terminations(container) {
			if !t.IsOOMKill {
				exits = append(exits, t)
				count += t.Count
			}
		}
		if len(exits) == 0 {
			continue
		}
		last := exits[len(exits)-1]
		var how string
		switch {
		case last.ExitCode >= 0:
			how = fmt.Sprintf("with exit code %d", last.ExitCode)
		case last.Reason != "":
			how = "as " + check.Clip(last.Reason)
		default:
			how = "for an unknown reason"
		}
		f := check.NewFinding(report.ContainerRestarted, report.Likely, pod.Subject(container),
			fmt.Sprintf("Container %s terminated %s %s, the last time %s, %s.", container, check.Times(uint64(count)), pod.timeRangeText(), pod.terminationTimeText(last.End), how))
		f.Headline = fmt.Sprintf("terminated %s %s, last %s", check.Times(uint64(count)), pod.timeRangeText(), how)
		f.Because = []report.Evidence{{Source: metricSource(prometheus.Restarts), Field: "restarts", Value: fmt.Sprintf("+%d", count), Means: "restarts", At: metav1.NewTime(last.At)}}
		if last.Reason != "" {
			f.Because = append(f.Because, report.Evidence{Source: metricSource(prometheus.LastReason), Field: "reason", Value: check.Clip(last.Reason), At: metav1.NewTime(last.At)})
		}
		row := report.Figure{Name: "exited", Label: screen.Detail, Prefix: "exited: "}
		f.Figures, f.Course = pod.timeline(row, func(cell int) rune {
			for _, t := range exits {
				if pod.cellOf(t.At) == cell {
					return markExited
				}
			}
			return 0
		})
		anonFullOrUnknown := last.Anon.Value == 0 || last.AnonAtLimit()
		if last.Reached != prometheus.NoLimitReached && last.ExitCode != 0 && anonFullOrUnknown {
			f.Figures = append(f.Figures, report.Figure{Name: "memory", Label: screen.Memory, Text: fmt.Sprintf("was at the limit of %s, so it may have been OOM-killed", check.Bytes(uint64(last.LimitBytes)))})
		}
		f.Remedies = []check.Remedy{fix.ShowLastLog(pod.Pod, container, "Read the log of the previous container.")}
		out = append(out, f)
	}
	return out
}
