package past

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(nearMemoryLimit, report.MemoryNearLimit) }

// nearMemoryLimit reports containers that came close to an OOM kill. A current reading or a kill says more, and takes precedence.
func nearMemoryLimit(c *Pod) []check.Finding {
	var out []check.Finding
	for _, k := range c.Containers() {
		_, measuredNow := inuse.MemoryOf(c.Pod, k)
		oomKilled := k.End() != nil && k.End().Reason == facts.ReasonOOMKilled
		if !c.Over() && (measuredNow || oomKilled) {
			continue
		}
		peak, last := inuse.MemoryFromHistory(c.Pod, k, c.History)
		f, near := diagnosis.NearLimitFinding(peak, c.Subject(k.Name), "container "+k.Name)
		if !near || slices.ContainsFunc(c.ends(k.Name), func(e end) bool { return e.oom }) {
			continue
		}
		f.Headline += " " + c.since()
		if last.NearLimit() != facts.Yes {
			f.Severity, f.Past = report.Info, true
		}
		if r, ok := c.raise(k.Name, false, float64(peak.Limit), memsize.HeadroomNeed(peak.Limit)); ok {
			f.Remedies = []check.Remedy{r}
		}
		out = append(out, f)
	}
	return out
}
