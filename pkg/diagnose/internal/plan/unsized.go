package plan

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// looksIdle reports whether a workload leaves at least half of a request unused, and that would fill half a node.
func (d *demand) looksIdle() bool {
	return d.idleNodes >= 0.5 && 2*d.used[d.mostIdle] <= d.requested[d.mostIdle]
}

// UnsizedAdvice returns the next step for the workloads in the pools that look idle: the review that sizes them.
func (p *Planner) UnsizedAdvice(pools []string) (_ check.Remedy, found bool) {
	searched := p.results[question{pools: strings.Join(pools, "\n"), brief: p.limits.brief}]
	if searched == nil {
		return check.Remedy{}, false
	}
	for _, d := range searched.demands.all {
		if sizing := searched.sizings[d.object]; sizing != nil && sizing.fix != nil && d.looksIdle() {
			return check.Next(d.object.String()+" requests far more than it has used. The review has its sizes.", sizes.ReviewCommand([]string{d.object.Namespace})), true
		}
	}
	return unsizedAdvice(searched.summarizeRequests(searched.steps), searched.cluster.Snap)
}

// unsizedAdvice suggests the review, unless the snapshot shows that it would fail.
func unsizedAdvice(requests *report.PlanRequests, s *snapshot.Snapshot) (_ check.Remedy, found bool) {
	if requests == nil {
		return check.Remedy{}, false
	}
	unsized := slices.DeleteFunc(slices.Clone(requests.Workloads), func(row report.PlanWorkload) bool {
		// More history would not help an unconfirmed workload, which has a gap.
		return !row.LooksIdle || !sizes.LacksHistory(row.Reason) || row.Reason == sizes.Unconfirmed
	})
	if len(unsized) == 0 {
		return check.Remedy{}, false
	}
	var names, namespaces []string
	for _, row := range unsized {
		name := row.Namespace + "/" + row.Name
		if row.HPA != "" {
			name += " (with an HPA)"
		}
		names = append(names, name)
		namespaces = append(namespaces, row.Namespace)
	}
	text := firstAndCount(names) + check.Verb(len(names), " looks idle, but its", " look idle, but their") + " requests can only be sized from history in Prometheus."
	if why := sizes.Unavailable(s); why != "" {
		return check.Next(text+" None could be read: "+why+".", nil), true
	}
	return check.Next(text, sizes.ReviewCommand(namespaces)), true
}
