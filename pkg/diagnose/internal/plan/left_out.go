package plan

import (
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// protectionsWithoutSaving names the objects, such as PodDisruptionBudgets, that still block scale-down after the plan's steps, but whose
// removal would save nothing more. It returns nil if the search was cut short or the plan has to wait.
func (r *result) protectionsWithoutSaving(last *forecast) (targets []string) {
	if r.bounded || r.goal.before != r.baseline {
		return nil
	}
	for candidate, waits := range r.candidateFixSets(last).protections {
		if !waits {
			targets = append(targets, candidate.target)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(targets)))
}

// recordOmittedFixes notes for the report which fixes explain node offers but the plan omits: those with small savings, last resorts, and
// fixes for nodes that must first wait for a budget window or a timed annotation.
func (r *result) recordOmittedFixes(last *forecast) {
	const leftOut = "left out"
	sets := r.candidateFixSets(last)
	gaps := r.cluster.Gaps
	savesButTooLittle := func(set *fixSet) bool {
		rejectedSaving := r.failed[attemptKey{last, set.key}]
		return rejectedSaving >= scaledown.MinSaving(r.baseline.initialSize())
	}
	if slices.ContainsFunc(sets.fixSets, savesButTooLittle) {
		gaps.AddText("fixes with small savings", leftOut, "the plan leaves out a fix of explain that saves less than its minimum for a step", "")
	}
	if nodes := r.nodesFreedBy(last, slices.Concat(groupByLevel(sets.fixSets, lastResort)...)); len(nodes) > 0 {
		gaps.AddText("fixes of last resort", leftOut,
			"the plan leaves out fixes that lift a protection which may have a good reason; explain node shows them for "+check.JoinFirstFew(nodes), "")
	}
	if nodes := slices.Sorted(slices.Values(sets.postponed)); len(nodes) > 0 {
		gaps.AddText("fixes of nodes that wait for a time", leftOut,
			"the plan leaves out fixes for nodes that a budget window or a timed annotation protects now; explain node shows them for "+check.JoinFirstFew(nodes), "")
	}
}

// nodesFreedBy simulates each set of fixes separately, and returns the sorted names of the target nodes that the autoscaler then removes.
func (s *search) nodesFreedBy(from *forecast, sets []*fixSet) []string {
	freed := map[string]bool{}
	for _, set := range sets {
		if s.effort.Spent > s.limit {
			break
		}
		if _, f := s.tryFixSet(from, set); f != nil {
			for name := range set.targetNodes {
				freed[name] = freed[name] || f.Removed(name)
			}
		}
	}
	maps.DeleteFunc(freed, func(_ string, removed bool) bool { return !removed })
	return slices.Sorted(maps.Keys(freed))
}
