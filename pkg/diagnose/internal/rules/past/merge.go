package past

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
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
func Merge(pod *facts.Pod, now []check.Finding, h *prometheus.History) []check.Finding {
	p := NewPod(pod, h)
	before := check.Apply(PodRules, p)
	if p.IsRangeOver() {
		now = nil
	}
	for _, f := range before {
		i := slices.IndexFunc(now, func(finding check.Finding) bool { return sameCause(finding, f) })
		switch {
		case i < 0:
			now = append(now, f)
		case supersedes(f, now[i]):
			// The history has every occurrence, while the current state shows at most the last one.
			f.Because = append(f.Because, now[i].Because...)
			f.Figures = withTimelines(f.Figures, slices.Concat(f.Figures, missingFigures(now[i], f)))
			f.Remedies = mergedFixes(now[i], f)
			now[i] = f
		default:
			now[i].Because = append(now[i].Because, f.Because...)
			now[i].Figures = withTimelines(f.Figures, now[i].Figures)
		}
	}
	if len(before) == 0 && !h.Unasked {
		now = append(now, p.NoProblemFindings()...)
	}
	return now
}

// supersedes reports whether a finding of the history replaces a current one: that is not proven, and the history has its code or its cause.
func supersedes(history, now check.Finding) bool {
	explainsKill := slices.Contains(unexplainedKills, now.Code) && slices.Contains(provenKills, history.Code)
	return now.Confidence != report.Proven && (now.Code == history.Code || explainsKill)
}

// sameCause reports whether a current finding and one of the history are about the same problem.
func sameCause(now, before check.Finding) bool {
	if now.Subject.Container != before.Subject.Container {
		return false
	}
	nowIsOneOf := func(codes ...report.Code) bool { return slices.Contains(codes, now.Code) }
	switch before.Code {
	case report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.OOMCauseUnproven, report.ContainerStartOOM:
		return nowIsOneOf(provenKills...) || nowIsOneOf(unexplainedKills...)
	case report.ContainerRestarted:
		return nowIsOneOf(terminations...)
	case report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled:
		return nowIsOneOf(throttling...)
	}
	return false
}

// mergedFixes replaces the first fix of a current finding by those of the history, which has the memory peaks. CPU demand and a program's
// settings are known only for the present, so a fix that changes those stays first.
func mergedFixes(now, history check.Finding) []check.Remedy {
	if len(now.Remedies) == 0 {
		return history.Remedies
	}
	first := now.Remedies[0]
	changesCPU := now.Code.Has(report.Throttling) && len(first.Steps.Edits()) > 0
	if len(first.Settings) > 0 || changesCPU {
		return now.Remedies
	}
	return slices.Concat(history.Remedies, now.Remedies[1:])
}

// missingFigures returns the Cause row and the bar of a current finding, if the finding that replaces it has none.
func missingFigures(now, replacement check.Finding) []report.Figure {
	isBar := func(f report.Figure) bool { return f.Share != nil }
	hasCause := report.Figures(replacement.Figures).Has(report.FigureCause)
	hasBar := slices.ContainsFunc(replacement.Figures, isBar)
	return slices.DeleteFunc(slices.Clone(now.Figures), func(f report.Figure) bool {
		missingCause := f.Kind == report.FigureCause && !hasCause
		missingBar := isBar(f) && !hasBar
		return !missingCause && !missingBar
	})
}

// withTimelines puts the timelines of the history before other figures, as many as an answer has room for.
func withTimelines(history, others []report.Figure) []report.Figure {
	strips := slices.DeleteFunc(slices.Clone(history), func(f report.Figure) bool { return f.Marks == "" })
	others = slices.DeleteFunc(slices.Clone(others), func(f report.Figure) bool {
		return slices.Contains(strips, f) || (len(strips) > 0 && f.Kind == report.FigureKilled) // a timeline shows when
	})
	return append(strips, report.Figures(others).Top(report.MaxFigures-len(strips))...)
}

// FindingsOfDeleted returns the findings of a deleted pod from its history, for one container or with "" for all.
func (p *Pod) FindingsOfDeleted(container string) []check.Finding {
	findings := check.FilterByContainer(check.Apply(PodRules, p), container)
	if len(findings) == 0 {
		findings = p.NoProblemFindings()
	}
	if len(p.Object.OwnerReferences) == 0 {
		removePodCommands(findings)
	}
	check.Order(findings)
	if len(findings) > 0 && findings[0].Code != report.EvictedNodePressure { // an eviction finding already says that the pod is gone
		findings[0].Figures = append(findings[0].Figures, p.LastSeenFigure())
	}
	return findings
}

// removePodCommands reduces the fixes that would read or edit a deleted pod to their text.
func removePodCommands(findings []check.Finding) {
	for _, f := range findings {
		for i, r := range f.Remedies {
			if r.Intent != nil {
				f.Remedies[i] = check.Remedy{Summary: fix.SummaryWithValues(r) + " Make the change where the pod is defined: it no longer exists.", Effect: r.Effect, Alternative: r.Alternative, Guessed: r.Guessed}
			}
		}
	}
}
