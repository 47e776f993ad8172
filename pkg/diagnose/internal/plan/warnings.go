package plan

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// minSimilarToMerge is the number of objects from which their similar changes or warnings are merged into one.
const minSimilarToMerge = 3

// mergedWarnings returns the warnings of the fixes without duplicates. If the same action gives similar warnings for three or more objects,
// they are merged into one warning that names the other objects.
func mergedWarnings(fixes []*candidateFix) (out report.Cautions) {
	type alike struct {
		cautions report.Cautions
		targets  []string
	}
	// form is the place of a caution among those of a change.
	type form struct {
		action, kinds string
		index         int
	}
	var order []*alike
	byForm := map[form]*alike{}
	for _, candidate := range fixes {
		kinds := ""
		for _, c := range candidate.cautions {
			kinds += string(c.Kind) + " "
		}
		for i, c := range candidate.cautions {
			form := form{candidate.action, kinds, i}
			if byForm[form] == nil {
				byForm[form] = &alike{}
				order = append(order, byForm[form])
			}
			if group := byForm[form]; !slices.Contains(group.cautions, c) {
				group.cautions = append(group.cautions, c)
				group.targets = append(group.targets, candidate.target)
			}
		}
	}
	for i, group := range order {
		if len(group.cautions) < minSimilarToMerge {
			out = append(out, slices.DeleteFunc(group.cautions, func(c report.Caution) bool { return slices.Contains(out, c) })...)
			continue
		}
		caution := group.cautions[0]
		isLaterHarm := func(later *alike) bool {
			return slices.Equal(later.targets, group.targets) && len(later.cautions.Harmful()) > 0
		}
		if len(group.cautions.Harmful()) > 0 && !slices.ContainsFunc(order[i+1:], isLaterHarm) {
			caution.Text += " Similar warnings apply to " + scaledown.JoinFirstFew(group.targets[1:]) + "."
		}
		out = append(out, caution)
	}
	return out
}
