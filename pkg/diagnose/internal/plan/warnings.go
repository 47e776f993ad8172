package plan

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// minSimilarToMerge is the number of objects from which their similar changes or warnings are merged into one.
const minSimilarToMerge = 3

// mergedWarnings returns the warnings of the fixes without duplicates. If the same action gives similar warnings for three or more objects,
// they are merged into one warning that names the other objects.
func mergedWarnings(fixes []*candidateFix) (out report.Cautions) {
	groups := groupSimilarWarnings(fixes)
	for i, group := range groups {
		if len(group.cautions) < minSimilarToMerge {
			out = append(out, slices.DeleteFunc(group.cautions, func(c report.Caution) bool { return slices.Contains(out, c) })...)
			continue
		}
		caution := group.cautions[0]
		// The other objects are named only once, in the last harmful warning about them.
		isHarmfulForSameTargets := func(later *similarWarnings) bool {
			return slices.Equal(later.targets, group.targets) && len(later.cautions.Harmful()) > 0
		}
		if len(group.cautions.Harmful()) > 0 && !slices.ContainsFunc(groups[i+1:], isHarmfulForSameTargets) {
			caution.Text += " Similar warnings apply to " + joinTargets(group.targets[1:]) + "."
		}
		out = append(out, caution)
	}
	return out
}

// joinTargets lists objects such as "Deployment shop/web", and names their kind only once if they share it.
func joinTargets(targets []string) string {
	kind, _, _ := strings.Cut(targets[0], " ")
	var names []string
	for _, target := range targets {
		name, sameKind := strings.CutPrefix(target, kind+" ")
		if !sameKind {
			return check.JoinFirstFew(targets)
		}
		names = append(names, name)
	}
	return kind + "s " + check.JoinFirstFew(names)
}

// similarWarnings holds the corresponding warnings of several fixes, and the object that each fix edits.
type similarWarnings struct {
	cautions report.Cautions
	targets  []string
}

// groupSimilarWarnings groups the distinct warnings of the fixes, in the order of their first occurrence. Two warnings are similar if they
// are at the same position in fixes that have the same action and the same kinds of warnings.
func groupSimilarWarnings(fixes []*candidateFix) (groups []*similarWarnings) {
	type groupKey struct {
		action, kinds string
		index         int
	}
	byKey := map[groupKey]*similarWarnings{}
	for _, candidate := range fixes {
		var kinds strings.Builder
		for _, c := range candidate.cautions {
			kinds.WriteString(string(c.Kind) + " ")
		}
		for i, c := range candidate.cautions {
			key := groupKey{candidate.action, kinds.String(), i}
			if byKey[key] == nil {
				byKey[key] = &similarWarnings{}
				groups = append(groups, byKey[key])
			}
			if group := byKey[key]; !slices.Contains(group.cautions, c) {
				group.cautions = append(group.cautions, c)
				group.targets = append(group.targets, candidate.target)
			}
		}
	}
	return groups
}
