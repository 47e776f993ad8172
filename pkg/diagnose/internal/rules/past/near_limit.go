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

// nearMemoryLimit reports containers that came close to their memory limit in the history. It skips containers that are near it now
// or had an OOM kill, because those findings are more informative.
func nearMemoryLimit(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.Containers() {
		now, measuredNow := inuse.MemoryOf(pod.Pod, container)
		mayBeNearNow := measuredNow && (now.NearLimit() != facts.No || now.Flat)
		oomKilled := container.End() != nil && container.End().Reason == facts.ReasonOOMKilled
		if !pod.IsRangeOver() && (mayBeNearNow || oomKilled) {
			continue
		}
		peak, last := inuse.MemoryFromHistory(pod.Pod, container, pod.History)
		f, near := diagnosis.NearLimitFinding(peak, pod.Subject(container.Name), "container "+container.Name)
		if !near || slices.ContainsFunc(pod.terminations(container.Name), func(t prometheus.Termination) bool { return t.IsOOMKill }) {
			continue
		}
		f.Headline += " " + pod.timeRangeText()
		if hasFallen := measuredNow && !pod.IsRangeOver(); hasFallen || last.NearLimit() != facts.Yes {
			f.Severity = report.Info
			f.Past = true
		}
		if r, ok := pod.raiseLimitFix(container.Name, false, float64(peak.Limit), memsize.HeadroomNeed(peak.Limit)); ok {
			f.Remedies = []check.Remedy{r}
		}
		out = append(out, f)
	}
	return out
}
