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
var SizeAfterEvictions = check.Combiner[*facts.Pod]{Combine: func(pod *facts.Pod, findings []check.Finding) []check.Finding {
	i := slices.IndexFunc(findings, func(f check.Finding) bool { return f.OfWorkload && f.Reason == trace.NodePressure })
	if i < 0 || slices.ContainsFunc(findings, func(f check.Finding) bool { return f.Code == report.EvictedNodePressure }) { // which has the request
		return findings
	}
	if eviction, ok := largestEviction(pod); ok {
		findings[i].Remedies = withRequest(pod, eviction, findings[i].Remedies)
	}
	return findings
}}

// largestEviction is the eviction of a replica with the highest usage that this pod's requests do not cover.
func largestEviction(pod *facts.Pod) (largest nodepressure.Eviction, ok bool) {
	var most int64
	log := removals.Read(pod.Snap, pod.At)
	for _, r := range log.PodRemovalsOfWorkload(log.WorkloadOf(pod.Object)) {
		if r.Cause != trace.NodePressure || r.Own == nil {
			continue
		}
		eviction := nodepressure.Eviction{Message: eviction.ParseMessage(r.Own.Event.Message), At: r.At.Time}
		consumer, used, _ := usageToRequest(eviction)
		container, exists := pod.ContainerNamed(consumer.Name)
		if !exists {
			continue
		}
		if request := container.Resources.Requests[corev1.ResourceName(eviction.Resource)]; used > max(most, request.Value()) {
			largest = eviction
			most = used
		}
	}
	return largest, most > 0
}
