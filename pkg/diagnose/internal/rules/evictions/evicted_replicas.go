package evictions

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// SizeAfterEvictions adds a sized request to the finding about a workload whose earlier pods were evicted for node pressure.
var SizeAfterEvictions = check.Combiner[*facts.Pod]{Combine: func(c *facts.Pod, findings []check.Finding) []check.Finding {
	i := slices.IndexFunc(findings, func(f check.Finding) bool { return f.OfWorkload && f.Reason == trace.NodePressure })
	if i < 0 || slices.ContainsFunc(findings, func(f check.Finding) bool { return f.Code == report.EvictedNodePressure }) { // which has the request
		return findings
	}
	if t, ok := largestEviction(c); ok {
		findings[i].Remedies = withRequest(c, t, findings[i].Remedies)
	}
	return findings
}}

// largestEviction is the eviction of a replica with the highest usage that this pod's requests do not cover.
func largestEviction(c *facts.Pod) (largest nodepressure.Eviction, ok bool) {
	var most int64
	log := removals.Read(c.Snap, c.At)
	for _, r := range log.PodRemovalsOfWorkload(log.WorkloadOf(c.Object)) {
		if r.Cause != trace.NodePressure || r.Own == nil {
			continue
		}
		t := nodepressure.Eviction{Message: eviction.ParseMessage(r.Own.Event.Message), At: r.At.Time}
		consumer, used, _ := usageToRequest(t)
		k, exists := c.ContainerNamed(consumer.Name)
		if !exists {
			continue
		}
		if request := k.Resources.Requests[corev1.ResourceName(t.Resource)]; used > max(most, request.Value()) {
			largest, most = t, used
		}
	}
	return largest, most > 0
}
