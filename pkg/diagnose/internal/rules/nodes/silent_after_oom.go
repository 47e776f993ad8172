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

func unreachableAfterOOM(_ *facts.Node, findings []check.Finding) []check.Finding {
	oom := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code == report.NodeOOM && !f.Past })
	silent := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code == report.NodeNotReady && len(f.Figures) == 0 })
	if oom < 0 || silent < 0 {
		return findings
	}
	latest := func(f check.Finding) (at time.Time) {
		for _, e := range f.Because {
			if e.At.After(at) {
				at = e.At.Time
			}
		}
		return at
	}
	if killed := latest(findings[oom]); !killed.IsZero() && killed.Sub(latest(findings[silent])).Abs() > time.Hour {
		return findings
	}
	f := &findings[silent]
	told := findings[oom].Figures
	f.Figures = append([]report.Figure{report.FigureCause.Row("possibly the node running out of memory, which can stall the kubelet")}, report.Figures(told).Top(report.MaxFigures-1)...)
	return findings
}
