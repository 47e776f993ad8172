package check

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Tier is how well a finding answers a question. The lowest is best.
type Tier int

// Ranking is what the tiers of a question depend on.
type Ranking struct {
	// Findings are in the order of [Order].
	Findings []Finding
	// Tried marks the findings whose fixes [Question.Try] has checked. The others are assumed to work.
	Tried []bool
}

// MapTiers calls tier for each finding, and returns the results in the same order.
func (r Ranking) MapTiers(tier func(Finding) Tier) []Tier {
	out := make([]Tier, len(r.Findings))
	for i, f := range r.Findings {
		out[i] = tier(f)
	}
	return out
}

// Lead returns the index of the main finding of a report: the first with the lowest tier (best priority), or else the root cause of that
// finding. tiers has one entry per finding.
func Lead(findings []Finding, tiers []Tier) int {
	lead := slices.Index(tiers, slices.Min(tiers))
	for range findings { // bounded, in case two findings explain each other
		root := slices.IndexFunc(findings, func(f Finding) bool { return Explains(f, findings[lead]) })
		if root < 0 {
			break
		}
		lead = root
	}
	return lead
}

// RejectsAtRestart reports whether a finding about a node says that a kubelet restart would reject a running pod. Nothing has failed
// yet, so the finding is only informational, but the screen must name it.
func RejectsAtRestart(f report.Finding) bool { return f.Code == report.WouldBeRefusedNow }
