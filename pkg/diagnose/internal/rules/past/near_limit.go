package past

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(nearMemoryLimit, report.MemoryNearLimit) }

// nearMemoryLimit reports containers that came close to their memory limit in the history, even if they stayed there. It skips those that
// had an OOM kill, because that finding is more informative.
func nearMemoryLimit(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.Containers() {
		now, measuredNow := inuse.MemoryOf(pod.Pod, container)
		measuredNow = measuredNow && !pod.IsRangeOver()
		mayBeNearNow := measuredNow && now.NearLimit() != facts.No
		oomKilled := !pod.IsRangeOver() && container.End() != nil && container.End().Reason == facts.ReasonOOMKilled
		if oomKilled || (mayBeNearNow && pod.History.Unasked) {
			continue
		}
		peak, last, staysAtPeak := inuse.MemoryFromHistory(pod.Pod, container, pod.History)
		f, near := diagnosis.NearLimitFinding(peak, pod.Subject(container.Name), "container "+container.Name)
		if !near || slices.ContainsFunc(pod.terminations(container.Name), func(t prometheus.Termination) bool { return t.IsOOMKill }) {
			continue
		}
		f.Headline += " " + pod.timeRangeText()
		f.Past = !mayBeNearNow && (measuredNow || last.NearLimit() != facts.Yes)
		if f.Past || staysAtPeak || measuredNow { // a measurement of the present gives its own warning
			f.Severity = report.Info
		}
		if r, ok := pod.raiseLimitFix(container.Name, false, float64(peak.Limit), memsize.HeadroomNeed(peak.Limit)); ok {
			f.Remedies = []check.Remedy{r}
		}
		out = append(out, f)
	}
	return out
}
