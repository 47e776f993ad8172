package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// LastingFirst changes tiers so that a lasting blocker leads in place of one that only needs a wait.
func LastingFirst(tiersOf func(check.Ranking) []check.Tier) func(check.Ranking) []check.Tier {
	waits := func(f check.Finding) bool { return f.Passing || actionOf(f) == report.ActionWait }
	lasts := func(f check.Finding) bool { return scaledown.BlocksRemoval(f) && !waits(f) }
	return func(ranking check.Ranking) []check.Tier {
		tiers := tiersOf(ranking)
		if !waits(ranking.Findings[check.Lead(ranking.Findings, tiers)]) || !slices.ContainsFunc(ranking.Findings, lasts) {
			return tiers
		}
		for i, f := range ranking.Findings {
			if !lasts(f) {
				tiers[i] = check.TierLast
			}
		}
		return tiers
	}
}

// actionOf returns the action of a finding's first remedy, or "" if it has none.
func actionOf(f check.Finding) report.Action {
	if len(f.Remedies) == 0 {
		return ""
	}
	return f.Remedies[0].Does()
}
