package nodes

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// UnreachableAfterOOM joins two findings about a node: a kubelet that does not respond for no known reason, and memory that ran out there.
var UnreachableAfterOOM = check.Combiner[*facts.Node]{Combine: unreachableAfterOOM}

// unreachableAfterOOM adds a node OOM as the possible cause of an unexplained NodeNotReady finding, unless the two are more than an hour
// apart.
func unreachableAfterOOM(_ *facts.Node, findings []check.Finding) []check.Finding {
	oom := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code == report.NodeOOM && !f.Past })
	notReady := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code == report.NodeNotReady && len(f.Figures) == 0 })
	if oom < 0 || notReady < 0 {
		return findings
	}
	latestEvidenceTime := func(f check.Finding) (at time.Time) {
		for _, e := range f.Because {
			if e.At.After(at) {
				at = e.At.Time
			}
		}
		return at
	}
	if killedAt := latestEvidenceTime(findings[oom]); !killedAt.IsZero() && killedAt.Sub(latestEvidenceTime(findings[notReady])).Abs() > time.Hour {
		return findings
	}
	f := &findings[notReady]
	oomFigures := findings[oom].Figures
	f.Figures = append([]report.Figure{report.FigureCause.Row("possibly the node running out of memory, which can stall the kubelet")}, report.Figures(oomFigures).Top(report.MaxFigures-1)...)
	return findings
}
