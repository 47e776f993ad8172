package diagnose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// markFinished marks the problems of a serving pod that have stopped: the removals of earlier pods, and OOM kills that are not current.
func markFinished(pod *facts.Pod, findings []check.Finding) []check.Finding {
	if !facts.IsServing(pod.Object) {
		return findings
	}
	wasKilledEarlier := func(container report.Subject) bool {
		return slices.ContainsFunc(findings, func(f check.Finding) bool {
			return f.Subject == container && f.Occurred != nil && !f.Occurred.Last.IsZero() && pod.At.Sub(f.Occurred.Last) > report.CurrentFor
		})
	}
	for i, f := range findings {
		// The finding about the lost processes has no time of its own, and must not outlast the kills that it tells of.
		isAboutKills := f.Occurred != nil || f.Code == report.OOMVictimChild
		if f.OfWorkload || (isAboutKills && wasKilledEarlier(f.Subject)) {
			findings[i].Phase = report.PhaseOver
		}
	}
	return findings
}

// laterByPhase lowers the tier of a problem that is coming or over.
func laterByPhase(tier check.Tier, f check.Finding) check.Tier {
	return max(tier, []check.Tier{tier, check.TierComing, check.TierOver}[f.Phase.Rank()])
}

// weighByPhase returns the weight of a report whose main problem is coming or over: behind any current warning, and ahead of any note.
func weighByPhase(weight []int, lead report.Finding) []int {
	if lead.Severity == report.Info || lead.Phase.Rank() == 0 {
		return weight
	}
	return slices.Concat([]int{report.Warning.Rank(), lead.Phase.Rank()}, weight)
}
