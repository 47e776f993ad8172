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
func Merge(pod *facts.Pod, current []check.Finding, h *prometheus.History) []check.Finding {
	p := NewPod(pod, h)
	historical := p.Findings()
	if p.IsRangeOver() {
		current = nil
	}
	for _, f := range historical {
		if slices.ContainsFunc(current, func(finding check.Finding) bool { return isNearLimitNow(finding, f) }) {
			continue
		}
		i := slices.IndexFunc(current, func(finding check.Finding) bool { return sameCause(finding, f) })
		switch {
		case i < 0:
			f.FromHistory = true
			current = append(current, f)
		case supersedes(f, current[i]):
			// The history has every occurrence, while the current state shows at most the last one.
			f.Because = append(f.Because, current[i].Because...)
			f.Figures = withTimelines(f.Figures, slices.Concat(f.Figures, missingFigures(current[i], f)))
			f.Remedies = mergedFixes(current[i], f)
			current[i] = f
		default:
			current[i].Because = append(current[i].Because, f.Because...)
			current[i].Figures = withTimelines(f.Figures, current[i].Figures)
			current[i].Episode = f.Episode
		}
	}
	for i := range current {
		p.decideOpenCause(&current[i])
	}
	if len(historical) == 0 && !h.Unasked {
		current = append(current, p.NoProblemFindings()...)
	}
	return current
}

// isNearLimitNow reports whether a current finding makes that of a past peak needless, because the container or its pod is at that limit now.
func isNearLimitNow(current, history check.Finding) bool {
	isOfContainer := current.Subject.Container == "" || current.Subject.Container == history.Subject.Container
	return history.Code == report.MemoryNearLimit && current.Code == report.MemoryNearLimit && isOfContainer
}

// supersedes reports whether a finding from the history replaces a current one. The current finding must be unproven, and must have the
// same code or be a kill that the history explains.
func supersedes(history, current check.Finding) bool {
	explainsKill := slices.Contains(unexplainedKills, current.Code) && slices.Contains(provenKills, history.Code)
	return current.Confidence != report.Proven && (current.Code == history.Code || explainsKill)
}

// sameCause reports whether a current finding and one of the history are about the same problem.
func sameCause(current, history check.Finding) bool {
	if current.Subject.Container != history.Subject.Container {
		return false
	}
	currentIsOneOf := func(codes ...report.Code) bool { return slices.Contains(codes, current.Code) }
	switch history.Code {
	case report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.OOMCauseUnproven, report.ContainerStartOOM:
		return currentIsOneOf(provenKills...) || currentIsOneOf(unexplainedKills...)
	case report.ContainerRestarted:
		return currentIsOneOf(terminations...)
	case report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled:
		return currentIsOneOf(throttling...)
	}
	return false
}

// mergedFixes returns the current finding's fixes with the first one replaced by the history's fixes, which are based on memory peaks. It
// keeps the current fixes if the first one changes CPU or program settings, because the history has no data on those.
func mergedFixes(current, history check.Finding) []check.Remedy {
	if len(current.Remedies) == 0 {
		return history.Remedies
	}
	first := current.Remedies[0]
	changesCPU := current.Code.Has(report.Throttling) && len(first.Steps.Edits()) > 0
	if len(first.Settings) > 0 || changesCPU {
		return current.Remedies
	}
	return slices.Concat(history.Remedies, current.Remedies[1:])
}

// missingFigures returns the Cause row and the bar of a current finding, if the finding that replaces it has none.
func missingFigures(current, replacement check.Finding) []report.Figure {
	isBar := func(f report.Figure) bool { return f.Share != nil }
	hasCause := report.Figures(replacement.Figures).Has(report.FigureCause)
	hasBar := slices.ContainsFunc(replacement.Figures, isBar)
	return slices.DeleteFunc(slices.Clone(current.Figures), func(f report.Figure) bool {
		missingCause := f.Kind == report.FigureCause && !hasCause && !current.Undetermined // the history has measured more
		missingBar := isBar(f) && !hasBar
		return !missingCause && !missingBar
	})
}

// withTimelines returns the timeline figures of history, followed by as many of the other figures as fit in an answer.
func withTimelines(history, others []report.Figure) []report.Figure {
	timelines := slices.DeleteFunc(slices.Clone(history), func(f report.Figure) bool { return f.Marks == "" })
	others = slices.DeleteFunc(slices.Clone(others), func(f report.Figure) bool {
		return slices.Contains(timelines, f) || (len(timelines) > 0 && f.Kind == report.FigureKilled) // a timeline shows when
	})
	return append(timelines, report.Figures(others).Top(report.MaxFigures-len(timelines))...)
}

// FindingsOfDeleted returns the findings of a deleted pod from its history, for one container or with "" for all.
func (p *Pod) FindingsOfDeleted(container string) []check.Finding {
	findings := check.FilterByContainer(p.Findings(), container)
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
