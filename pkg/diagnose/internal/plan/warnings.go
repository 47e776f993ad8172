package plan

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// minAlike is the number of workloads from which one warning stands for all.
const minAlike = 3

// warningsOf lists the cautions of the fixes. Those that differ only in the workload that they name are given once.
func warningsOf(fixes []*proposal) (out report.Cautions) {
	type alike struct {
		cautions report.Cautions
		targets  []string
	}
	var order []*alike
	byForm := map[report.Caution]*alike{}
	for _, f := range fixes {
		for _, c := range f.cautions {
			form := report.Caution{Kind: c.Kind, Text: strings.ReplaceAll(c.Text, f.target, "")}
			if byForm[form] == nil {
				byForm[form] = &alike{}
				order = append(order, byForm[form])
			}
			if a := byForm[form]; !slices.Contains(a.cautions, c) {
				a.cautions, a.targets = append(a.cautions, c), append(a.targets, f.target)
			}
		}
	}
	for _, a := range order {
		if len(a.cautions) < minAlike {
			out = append(out, a.cautions...)
			continue
		}
		out = append(out, report.Caution{Kind: a.cautions[0].Kind, Text: a.cautions[0].Text + " The same applies to " + scaledown.Some(a.targets[1:]) + "."})
	}
	return out
}
