package plan

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// WarmUpAdvice says why the requests of an oversized workload in the pools cannot be lowered yet, or returns "".
func (p *Planner) WarmUpAdvice(pools []string) string {
	found := p.results[question{pools: strings.Join(pools, "\n"), brief: p.limits.brief}]
	if found == nil {
		return ""
	}
	return warmUpAdvice(found.summarizeRequests(found.steps))
}

// warmUpAdvice looks for a workload that has just started, and whose unused CPU is a large part of all requests.
func warmUpAdvice(requests *report.PlanRequests) string {
	if requests == nil {
		return ""
	}
	for _, row := range requests.Workloads {
		oversized := row.Requested.CPUs >= marginsForSample.minRatio*row.Used.CPUs && 4*row.Requested.CPUs > requests.Requested.CPUs
		if row.Reason == staysYoung && oversized {
			return fmt.Sprintf("%s %s/%s uses far less than it requests, but has just started. Run this again once its pods are %s old.",
				row.Kind, row.Namespace, row.Name, scaledown.FormatDuration(warmedUp))
		}
	}
	return ""
}
