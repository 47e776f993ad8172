package plan

import (
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// protectionsWithoutSaving names the objects, such as PodDisruptionBudgets, that still block scale-down after the plan's steps, but whose
// removal would save nothing more. It returns nil if the search was cut short or the plan has to wait.
func (r *result) protectionsWithoutSaving(last *outcome) (targets []string) {
	if r.bounded || r.goal.start != r.start {
		return nil
	}
	for proposal, waits := range r.candidateMoves(last).protections {
		if !waits {
			targets = append(targets, proposal.target)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(targets)))
}

// recordOmittedFixes notes for the report which fixes explain node offers but the plan omits: those with small savings, last resorts, and
// fixes for nodes that must first wait for a timer or budget window.
func (r *result) recordOmittedFixes(last *outcome) {
	const leftOut = "left out"
	moves := r.candidateMoves(last)
	gaps := r.facts.Gaps
	if slices.ContainsFunc(moves.moves, func(m *move) bool {
		return r.failed[attemptKey{last, m.key}] >= scaledown.MinSaving(r.start.initialSize())
	}) {
		gaps.AddText("fixes with small savings", leftOut, "the plan leaves out a fix of explain that saves less than its minimum for a step", "")
	}
	if nodes := r.nodesFreedBy(last, slices.Concat(groupByLevel(moves.moves, lastResort)...)); len(nodes) > 0 {
		gaps.AddText("fixes of last resort", leftOut,
			"the plan leaves out fixes that only shorten a timer, or that lift a protection which may have a good reason; explain node shows them for "+scaledown.JoinFirstFew(nodes), "")
	}
	if nodes := slices.Sorted(slices.Values(moves.postponed)); len(nodes) > 0 {
		gaps.AddText("fixes of nodes that wait for a time", leftOut,
			"the plan leaves out fixes for nodes that a budget window, a timer or a timed annotation protects now; explain node shows them for "+scaledown.JoinFirstFew(nodes), "")
	}
}

// nodesFreedBy simulates each set of fixes separately, and returns the sorted names of the target nodes that the autoscaler then removes.
func (s *search) nodesFreedBy(from *outcome, moves []*move) []string {
	freed := map[string]bool{}
	for _, m := range moves {
		if s.effort.Spent > s.limit {
			break
		}
		if _, o := s.tryMove(from, m); o != nil {
			for name := range m.nodes {
				freed[name] = freed[name] || o.Removed(name)
			}
		}
	}
	maps.DeleteFunc(freed, func(_ string, removed bool) bool { return !removed })
	return slices.Sorted(maps.Keys(freed))
}
