package plan

import (
	"cmp"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// Step is one step of a scale-down plan, in the form that explain and scan show as a fix.
type Step struct {
	check.Remedy
	Effect scaledown.Effect
	// Resolves are the causes that the step removes, blockers before needs.
	Resolves []scaledown.Cause
	Timing
}

// toStep converts a step of the search into a [Step], with its summary and its effect compared with from.
func (r *result) toStep(from *forecast, st planStep) Step {
	described, _ := r.describeFixes(st.fixes)
	described.Harm = st.verdict.AnyHarm()
	described = withSimulatedResult(described, from, st.forecast)
	out := Step{Steps: st.steps, Risk: described.Risk, Cautions: described.Warnings.And(st.verdict.Cautions),
		Harm: described.Harm, Decision: st.verdict.Decision, Guarded: true, Effect: r.effect(from, st.forecast)}
	out.Timing = r.timingOfStep(st, out.Effect).notBefore(st.cluster.Starts())
	if first := st.fixes[0]; len(described.Changes) > 1 {
		targets := describeByTarget(st.fixes)
		intro := "Make these changes together: "
		if len(targets) == 1 { // one object, or several with the same change
			intro = "Change "
		}
		out.Summary = intro + check.Join(targets) + "."
	} else {
		out.Summary = cmp.Or(first.advice, check.Capitalize(described.Summary)+".")
		out.Short = first.action
	}
	out.Summary = check.Sentences(st.verdict.Summary, out.Summary)
	out.Resolves = causesRemovedBy(st.fixes)
	return out
}

// timingOfStep returns when a step takes effect, apart from a budget window that it opens itself.
func (r *result) timingOfStep(st planStep, effect scaledown.Effect) Timing {
	freed := effect.Frees
	if r.node != "" {
		freed = []string{r.node}
	}
	return r.timingOf(st.cluster, effect, r.node).notBefore(r.goal.wait.at).notBefore(st.cluster.FirstTimerEnd(freed))
}

// causesRemovedBy returns the causes that the fixes remove: first the blockers, then the needs.
func causesRemovedBy(fixes []*candidateFix) []scaledown.Cause {
	var blockers, needs []scaledown.Cause
	for _, candidate := range fixes {
		if candidate.forNeed {
			needs = append(needs, candidate.removes)
		} else {
			blockers = append(blockers, candidate.removes)
		}
	}
	return append(blockers, needs...)
}

// describeByTarget returns "object (change; change)" for each object that the fixes edit. Workloads whose requests are lowered share one
// entry, and so do many objects with the same changes.
func describeByTarget(fixes []*candidateFix) (out []string) {
	var targets, lowered []string
	actions := map[string][]string{}
	for _, candidate := range fixes {
		if candidate.sizing != nil {
			lowered = append(lowered, candidate.target)
			continue
		}
		if actions[candidate.target] == nil {
			targets = append(targets, candidate.target)
		}
		actions[candidate.target] = append(actions[candidate.target], candidate.action)
	}
	out = describeTargetActions(targets, actions)
	switch len(lowered) {
	case 0:
		return out
	case 1:
		return append(out, lowered[0]+" (lower requests)")
	}
	return append(out, check.Plural(len(lowered), "workload")+" (lower requests)")
}

// describeTargetActions returns "target (action; action)" for each target. If at least minSimilarToMerge targets have the same actions,
// they share one entry, at the place of the first.
func describeTargetActions(targets []string, actions map[string][]string) (out []string) {
	targetsByChanges := map[string][]string{}
	for _, target := range targets {
		changes := strings.Join(actions[target], "; ")
		targetsByChanges[changes] = append(targetsByChanges[changes], target)
	}
	for _, target := range targets {
		changes := strings.Join(actions[target], "; ")
		switch same := targetsByChanges[changes]; {
		case len(same) < minSimilarToMerge:
			out = append(out, target+" ("+changes+")")
		case target == same[0]:
			out = append(out, firstAndCount(same)+" ("+changes+")")
		}
	}
	return out
}
