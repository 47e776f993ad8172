package past

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// provenKills say why a container was OOM-killed, and unexplainedKills that no evidence of it is left.
var (
	provenKills = []report.Code{
		report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.NodeAllocatableOOM, report.NodeOOM, report.NUMAConstrainedOOM,
		report.InitContainerOOM, report.ContainerStartOOM, report.SystemdOOMDKill,
	}
	unexplainedKills = []report.Code{report.OOMCauseUnproven, report.SIGKILLUnexplained}
	terminations     = []report.Code{report.CrashedBySignal, report.RestartedByProbe, report.Exit137NotOOM, report.ProgramLackedMemory, report.PodDisrupted, report.SIGKILLUnexplained, report.CrashLoopBackOff}
	throttling       = []report.Code{report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled, report.CPUParentThrottled, report.CPUQuotaOnExclusiveCPUs, report.KernelQuotaBug}
)

// Merge adds the findings of the history to the current ones. Where both have one cause, a proven finding keeps its text and gets the
// timeline; otherwise the history replaces it. For a time range that ended long ago, current findings are dropped.
func Merge(c *facts.Pod, now []report.Finding, h *prometheus.History) []report.Finding {
	p := NewPod(c, h)
	before := check.Apply(PodRules, p)
	if p.Over() {
		now = nil
	}
	for _, f := range before {
		i := slices.IndexFunc(now, func(n report.Finding) bool { return sameCause(n, f) })
		switch {
		case i < 0:
			now = append(now, f)
		case now[i].Confidence != report.Proven && (now[i].Code == f.Code || slices.Contains(unexplainedKills, now[i].Code) && slices.Contains(provenKills, f.Code)):
			// The history has every occurrence, and the present at most the last.
			f.Because = append(f.Because, now[i].Because...)
			f.Figures = withStrip(f.Figures, slices.Concat(f.Figures, lacking(now[i], f)))
			f.Remedies = mergedRemedies(now[i], f)
			now[i] = f
		default:
			now[i].Because = append(now[i].Because, f.Because...)
			now[i].Figures = withStrip(f.Figures, now[i].Figures)
		}
	}
	if len(before) == 0 && !h.Unasked {
		now = append(now, p.Quiet()...)
	}
	return now
}

// sameCause reports whether a current finding and one of the history are about the same problem.
func sameCause(now, before report.Finding) bool {
	if now.Subject.Container != before.Subject.Container {
		return false
	}
	both := func(codes ...report.Code) bool { return slices.Contains(codes, now.Code) }
	switch before.Code {
	case report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.OOMCauseUnproven, report.ContainerStartOOM:
		return both(provenKills...) || both(unexplainedKills...)
	case report.ContainerRestarted:
		return both(terminations...)
	case report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled:
		return both(throttling...)
	}
	return false
}

// mergedRemedies replace the first remedy of a current finding by those of the history, which knows the peaks of memory.
// The demand for CPU and the settings of a program are only known now, so such a remedy stays first.
func mergedRemedies(now, history report.Finding) []report.Remedy {
	if len(now.Remedies) == 0 {
		return history.Remedies
	}
	if first := now.Remedies[0]; len(first.Settings) > 0 || now.Code.Has(report.Throttling) && len(first.Steps.Edits()) > 0 {
		return now.Remedies
	}
	return slices.Concat(history.Remedies, now.Remedies[1:])
}

// lacking are the Cause row and the bar of a current finding, where the finding that replaces it has none.
func lacking(now, replacement report.Finding) []report.Figure {
	isBar := func(f report.Figure) bool { return f.Share != nil }
	hasCause, hasBar := report.Figures(replacement.Figures).Has(report.FigureCause), slices.ContainsFunc(replacement.Figures, isBar)
	return slices.DeleteFunc(slices.Clone(now.Figures), func(f report.Figure) bool {
		return (f.Kind != report.FigureCause || hasCause) && (!isBar(f) || hasBar)
	})
}

// withStrip puts the timelines of the history before other figures, as many as an answer has room for.
func withStrip(history, others []report.Figure) []report.Figure {
	strips := slices.DeleteFunc(slices.Clone(history), func(f report.Figure) bool { return f.Marks == "" })
	others = slices.DeleteFunc(slices.Clone(others), func(f report.Figure) bool {
		return slices.Contains(strips, f) || len(strips) > 0 && f.Kind == report.FigureKilled // a timeline shows when
	})
	return append(strips, report.Figures(others).Top(report.MaxFigures-len(strips))...)
}

// FindingsOfGone are those of a pod that only the history knows, for one container or with "" for all.
func (c *Pod) FindingsOfGone(container string) []report.Finding {
	findings := check.OfContainer(check.Apply(PodRules, c), container)
	if len(findings) == 0 {
		findings = c.Quiet()
	}
	check.Order(findings)
	if len(findings) > 0 && findings[0].Code != report.EvictedNodePressure { // which says so itself
		findings[0].Figures = append(findings[0].Figures, c.Gone())
	}
	return findings
}
