package past

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// decideOpenCause names a leak as the cause of a kill for which the present data left that open, if the history has measured one. The raise
// was to be the test for it, and so becomes an alternative.
func (p *Pod) decideOpenCause(f *check.Finding) {
	container, found := p.ContainerNamed(f.Subject.Container)
	if !f.Undetermined || !found {
		return
	}
	demand := p.measureDemand(container.Name)
	if demand.leakPerHour == 0 {
		return
	}
	f.Undetermined = false
	f.Reason = diagnosis.UnboundedGrowth
	f.ShortFix = "find the memory leak"
	f.CauseConfidence = check.MinConfidence(f.Confidence, report.Likely)
	f.RunShows = ""
	f.RunDecides = false
	f.Explains = append(slices.Clip(f.Explains), report.MemoryGrows)
	f.Because = append(slices.Clip(f.Because), report.Evidence{Source: metricSource(prometheus.Anon), Field: "growth in an hour",
		Value: check.Bytes(uint64(demand.leakPerHour)), Means: "a run grew steadily"})
	cause := report.FigureCause.Row("Most likely a leak: in the history, " + demand.describeLeak())
	f.Figures = slices.Clone(f.Figures)
	if i := slices.IndexFunc(f.Figures, func(figure report.Figure) bool { return figure.Kind == report.FigureCause }); i >= 0 {
		f.Figures[i] = cause
	}
	f.Remedies = []check.Remedy{p.findLeak("Find the memory leak, with a heap profiler. It will reach any limit.", demand, 1)}
	if raise, ok := memsize.RaiseLimit(p.Pod, container, false, memsize.Need{Condition: "To make the kills rarer meanwhile"}); ok {
		f.Remedies = append(f.Remedies, raise)
	}
}

const findTheLeak = "find the leak"

func (demand memoryDemand) describeLeak() string {
	return "usage grew steadily by " + check.Bytes(uint64(demand.leakPerHour)) + " an hour"
}

func (p *Pod) findLeak(summary string, demand memoryDemand, kills int) check.Remedy {
	return check.Remedy{Action: report.ActionNext, Short: findTheLeak, Summary: summary, Effect: "A higher limit only lengthens the time between kills. " + p.describeBasis(demand, kills)}
}
